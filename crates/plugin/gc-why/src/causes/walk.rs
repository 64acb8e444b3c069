//! Applies the rules to what holds an object, and follows each trail to its end.

use std::collections::BTreeSet;

use gc_core::explain::{NAMESPACE_FINALIZER, Outlook};
use serde_json::Value;

use super::containers::{has_stopped, is_shut_down, lost_node};
use super::trail::Trail;
use super::{api, containers, finalizer, in_use, namespace, not_deleted, webhook};
use crate::context::{Context, sampled};
use crate::facts::{Answer, Group, Holders, Missing, Question, Reason};
use crate::finding::{Finding, Label};
use crate::object::ObjectId;

/// The number of resources for which an update is tried. Each try can take ten seconds if a webhook does not respond.
const UPDATES_MAX: usize = 5;
/// The number of terminating objects that are followed from one object.
const FOLLOWED_MAX: usize = 10;
/// The length of a chain at which a trail ends.
const CHAIN_MAX: usize = 10;

pub(crate) struct Walk<'a> {
    cx: Context<'a>,
    pub(crate) findings: Vec<Finding>,
    /// How long ago one of the objects has gone, if that is known.
    pub(crate) last_gone_seconds: Option<u64>,
    /// The UIDs of the objects that are explained already.
    seen: BTreeSet<String>,
    /// The kinds for which an update was tried.
    updated: BTreeSet<(String, String)>,
}

impl<'a> Walk<'a> {
    pub(crate) fn new(cx: Context<'a>) -> Walk<'a> {
        Walk {
            cx,
            findings: Vec::new(),
            last_gone_seconds: None,
            seen: BTreeSet::new(),
            updated: BTreeSet::new(),
        }
    }

    /// Explains terminating objects that hold the chain `above`.
    pub(crate) fn objects(&mut self, objects: &[ObjectId], above: &[ObjectId]) {
        let new: Vec<&ObjectId> = objects.iter().filter(|it| self.seen.insert(it.uid.clone())).collect();
        let mut merged = Holders::default();
        for id in new.into_iter().take(FOLLOWED_MAX) {
            let Some(Answer::Holders(holders)) = self.cx.facts.ask(Question::Holders(id.clone())) else {
                continue;
            };
            self.last_gone_seconds =
                self.last_gone_seconds.into_iter().chain(holders.last_gone_seconds).min();
            merged.forbidden.clone_from(&holders.forbidden);
            for group in self.container(id, holders) {
                let is_same = |it: &&mut Group| {
                    it.reason == group.reason && it.holds == group.holds && api_group(it) == api_group(&group)
                };
                match merged.groups.iter_mut().find(is_same) {
                    Some(same) => {
                        same.count += group.count;
                        same.objects.extend(group.objects);
                    }
                    None => merged.groups.push(group),
                }
            }
        }
        merged.groups.iter_mut().for_each(|it| it.holds.extend_from_slice(above));
        self.groups(&merged);
    }

    /// Explains all terminating objects.
    pub(crate) fn everything(&mut self, holders: &Holders) {
        let mut chains = holders.groups.iter().flat_map(|it| it.objects.iter().chain(&it.holds));
        if chains.any(|it| it.is("", "Namespace")) {
            self.findings
                .extend(holders.broken.iter().map(|(name, reason)| api::explain(self.cx, name, reason)));
        }
        self.groups(holders);
    }

    /// Adds the causes that only a namespace or a definition has. Returns the groups that remain to be explained.
    fn container(&mut self, id: &ObjectId, holders: &Holders) -> Vec<Group> {
        let cx = self.cx;
        let namespace = cx.facts.read(id).ok().filter(|_| id.is("", "Namespace"));
        let is_emptying = namespace.is_some_and(namespace::waits_for_contents);
        let broken = holders.broken.iter().filter(|(name, _)| is_emptying || **name == id.name);
        let mut found: Vec<Finding> = broken.map(|(name, reason)| api::explain(cx, name, reason)).collect();
        let is_explained = found.iter().any(|it| it.outlook == Outlook::Stuck);
        let hidden = namespace
            .filter(|_| is_emptying)
            .map(|it| namespace::hidden(cx, it, holders))
            .unwrap_or_default();
        let is_replaced = |group: &Group| match &group.reason {
            _ if group.objects != std::slice::from_ref(id) => false,
            Reason::Nothing => !found.is_empty(),
            Reason::Finalizer(it) if it == NAMESPACE_FINALIZER => {
                is_explained || !hidden.is_empty() || (namespace.is_some() && !is_emptying)
            }
            Reason::Finalizer(it) => is_explained && it == gc_core::explain::DEFINITION_FINALIZER,
            _ => false,
        };
        let groups = holders.groups.iter().filter(|it| !is_replaced(it)).cloned().collect();
        found.extend(
            hidden
                .into_iter()
                .chain(namespace.into_iter().flat_map(|it| namespace::foreign_finalizers(cx, it))),
        );
        self.findings.extend(found);
        groups
    }

    fn groups(&mut self, holders: &Holders) {
        let members = holders.groups.iter().flat_map(|it| it.objects.iter().chain(&it.holds));
        self.seen.extend(members.map(|it| it.uid.clone()));
        for group in &holders.groups {
            if sampled(group).any(|it| self.cx.facts.read(it) == Err(Missing::Absent)) {
                self.last_gone_seconds = Some(0);
            }
            match &group.reason {
                Reason::NotDeleted(it) if it == NAMESPACE_FINALIZER && waits_for_pods(group, holders) => {}
                Reason::NotDeleted(finalizer) => self.add(not_deleted::explain(self.cx, group, finalizer)),
                Reason::InUse(finalizer) => self.add([in_use::explain(self.cx, group, finalizer)]),
                Reason::Finalizer(it) if it == NAMESPACE_FINALIZER && api_group(group).is_empty() => {
                    self.add([namespace::without_contents(self.cx, group, holders)]);
                }
                Reason::Finalizer(finalizer) => self.finalizer(group, finalizer, holders),
                Reason::Containers => self.containers(group),
                Reason::Nothing => {
                    self.add([Finding { outlook: Outlook::InProgress, ..self.cx.finding("Nothing", group) }]);
                }
            }
        }
    }

    fn containers(&mut self, group: &Group) {
        let (cx, sample) = (self.cx, self.cx.sample(group));
        self.add(not_deleted::recreated(cx, group, &sample));
        let mut rest = group.clone();
        for finding in sample.iter().filter_map(|pod| in_use::deadlock(cx, pod)) {
            rest.objects.retain(|it| !finding.objects.contains(it));
            rest.count = rest.count.saturating_sub(1);
            self.add([finding]);
        }
        if !rest.objects.is_empty() {
            self.add(containers::explain(cx, &rest));
        }
    }

    fn finalizer(&mut self, group: &Group, finalizer: &str, holders: &Holders) {
        let (cx, sample) = (self.cx, self.cx.sample(group));
        let (mut finding, trails) = finalizer::explain(cx, group, finalizer, holders);
        if finalizer == gc_core::FOREGROUND_FINALIZER && !holders.forbidden.is_empty() {
            finding.row(Label::Reason, "a dependent that you may not list can hold it");
        }
        for object in &sample {
            let id = ObjectId::of(object);
            if self.updated.len() < UPDATES_MAX && self.updated.insert((id.group().into(), id.kind)) {
                self.add(
                    webhook::refused_update(cx, object).map(|it| Finding { since_s: finding.since_s, ..it }),
                );
            }
        }
        self.add(not_deleted::recreated(cx, group, &sample));
        // Controllers keep their finalizer on a pod until its containers have stopped.
        let is_running = |it: &&&Value| {
            it["kind"] == "Pod" && !has_stopped(it) && !is_shut_down(it) && lost_node(cx, it).is_some()
        };
        let lost: Vec<ObjectId> = sample.iter().filter(is_running).map(|it| ObjectId::of(it)).collect();
        if !lost.is_empty() {
            self.add(containers::explain(cx, &Group::new(Reason::Containers, lost, group.holds.clone())));
        }
        let since_s = finding.since_s;
        self.add([finding]);
        for (id, trail) in trails {
            // `holds` is the chain of one of the group's objects. The top of the chain is the same for all.
            let above = if group.count == 1 {
                &group.holds[..]
            } else {
                &group.holds[group.holds.len().saturating_sub(1)..]
            };
            let chain: Vec<ObjectId> = [id].into_iter().chain(above.iter().cloned()).collect();
            self.trail(trail, finalizer, &chain, since_s);
        }
    }

    fn trail(&mut self, trail: Trail, finalizer: &str, chain: &[ObjectId], since_s: Option<i64>) {
        for mut finding in trail.findings {
            self.cx.add_holds(&mut finding, chain);
            self.add([Finding { since_s, ..finding }]);
        }
        if !trail.users.is_empty() {
            let group = Group::new(Reason::InUse(finalizer.into()), trail.users, chain.to_vec());
            self.add([in_use::explain(self.cx, &group, finalizer)]);
        }
        if chain.len() < CHAIN_MAX {
            self.objects(&trail.terminating, chain);
        }
    }

    /// Adds findings, unless another trail has led to them.
    pub(crate) fn add(&mut self, findings: impl IntoIterator<Item = Finding>) {
        for finding in findings {
            if !self.findings.iter().any(|it| it.title == finding.title) {
                self.findings.push(finding);
            }
        }
    }
}

fn api_group(group: &Group) -> &str {
    group.objects.first().map_or("", ObjectId::group)
}

/// The namespace controller deletes the other objects only after all pods are gone.
fn waits_for_pods(group: &Group, holders: &Holders) -> bool {
    let is_pod = |it: &ObjectId| it.is("", "Pod");
    let terminating =
        holders.groups.iter().filter(|it| matches!(it.reason, Reason::Containers | Reason::Finalizer(_)));
    let namespaces: BTreeSet<&str> = terminating
        .flat_map(|it| &it.objects)
        .filter(|it| is_pod(it))
        .map(|it| it.namespace.as_str())
        .collect();
    group.objects.iter().all(|it| !is_pod(it) && namespaces.contains(it.namespace.as_str()))
}
