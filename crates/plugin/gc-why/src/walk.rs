//! Applies the rules to what holds an object, and follows each trail to its end.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::{ObjectExt, ObjectId};
use gc_core::FOREGROUND_FINALIZER;
use gc_core::explain::{DEFINITION_FINALIZER, NAMESPACE_FINALIZER, Outlook};
use serde_json::Value;

use crate::case::{Case, End, Trail, Undeleted};
use crate::controller::find_controller;
use crate::facts::{Answer, Facts, Group, Holders, Missing, Question, Reason};
use crate::finding::{Cause, Evidence, Finding};
use crate::rules::{add_consequences, api, namespace, not_deleted, rules};

/// The number of terminating objects that are followed from one object.
const FOLLOWED_MAX: usize = 10;
/// The number of objects of a group whose trail is followed.
const TRAILS_MAX: usize = 3;
/// The length of a chain at which a trail ends.
const CHAIN_MAX: usize = 10;

pub(crate) struct Walk<'a> {
    facts: &'a Facts,
    pub(crate) findings: Vec<Finding>,
    /// How long ago one of the objects has gone, if that is known.
    pub(crate) last_gone_seconds: Option<u64>,
    /// The UIDs of the objects that are explained already.
    seen: BTreeSet<String>,
    /// Whether an update was refused, by what a webhook can select: the type, the namespace and the labels.
    updated: BTreeMap<[String; 4], bool>,
}

impl<'a> Walk<'a> {
    pub(crate) fn new(facts: &'a Facts) -> Walk<'a> {
        Walk {
            facts,
            findings: Vec::new(),
            last_gone_seconds: None,
            seen: BTreeSet::new(),
            updated: BTreeMap::new(),
        }
    }

    /// Explains terminating objects that hold the chain `above`.
    pub(crate) fn objects(&mut self, objects: &[ObjectId], above: &[ObjectId]) {
        let new: Vec<&ObjectId> = objects.iter().filter(|it| self.seen.insert(it.uid.clone())).collect();
        let mut merged = Holders::default();
        for id in new {
            let Some(Answer::Holders(holders)) = self.facts.ask(Question::Holders(id.clone())) else {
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
                .extend(holders.broken.iter().map(|(name, reason)| api::explain(self.facts, name, reason)));
        }
        self.groups(holders);
    }

    /// Adds the causes that only a namespace or a definition has. Returns the groups that remain to be explained.
    fn container(&mut self, id: &ObjectId, holders: &Holders) -> Vec<Group> {
        let found: Vec<Finding> =
            rules!(Container).flat_map(|check| check(self.facts, id, holders)).collect();
        let is_api = |it: &&Finding| matches!(it.cause, Cause::ApiUnavailable(_) | Cause::Unlistable(_));
        let is_explained = found.iter().filter(is_api).any(|it| it.outlook == Outlook::Stuck);
        let has_hidden = found.iter().any(|it| matches!(it.cause, Cause::Hidden { .. }));
        let is_emptied = namespace::read(self.facts, id).is_some_and(|it| !namespace::waits_for_contents(it));
        let is_replaced = |group: &Group| match &group.reason {
            _ if group.objects != std::slice::from_ref(id) => false,
            Reason::Nothing => !found.is_empty(),
            Reason::Finalizer(it) if it == NAMESPACE_FINALIZER => is_explained || has_hidden || is_emptied,
            Reason::Finalizer(it) => is_explained && it == DEFINITION_FINALIZER,
            _ => false,
        };
        let groups = holders.groups.iter().filter(|it| !is_replaced(it)).cloned().collect();
        self.add(found);
        groups
    }

    fn groups(&mut self, holders: &Holders) {
        let members = holders.groups.iter().flat_map(|it| it.objects.iter().chain(&it.holds));
        self.seen.extend(members.map(|it| it.uid.clone()));
        for group in &holders.groups {
            if group.sampled().any(|it| self.facts.read(it) == Err(Missing::Absent)) {
                self.last_gone_seconds = Some(0);
            }
            self.end(group, holders);
        }
    }

    fn end(&mut self, group: &Group, holders: &Holders) {
        let end = End { facts: self.facts, group, sample: self.facts.sample(group), holders };
        match &group.reason {
            Reason::NotDeleted(it) if it == NAMESPACE_FINALIZER && waits_for_pods(group, holders) => {}
            Reason::NotDeleted(finalizer) => self.add(not_deleted(&end, finalizer)),
            Reason::Finalizer(finalizer) if !namespace::are_emptying(group) => {
                self.finalizer(&end, finalizer);
            }
            Reason::Nothing => {
                self.add([Finding { outlook: Outlook::InProgress, ..end.finding(Cause::Nothing) }]);
                self.add(at_end(&end));
            }
            Reason::Finalizer(_) | Reason::InUse(_) | Reason::Containers => self.add(at_end(&end)),
        }
    }

    fn finalizer(&mut self, end: &End<'_>, finalizer: &str) {
        let is_refused = self.try_updates(end);
        self.add(at_end(end));
        let Some((mut case, mut finding)) = Case::open(end, finalizer, is_refused) else { return };
        let follow = |object: &&Value| {
            let mut trail = Trail::default();
            for check in rules!(Awaited) {
                check(&case, object, &mut trail);
                // What waits for the object is not what the object waits for.
                trail.terminating.retain(|it| !end.group.holds.iter().any(|above| above.uid == it.uid));
            }
            (ObjectId::of(object), trail)
        };
        case.trails = end.sample.iter().map(follow).collect();
        finding.evidence.extend(case.trails.iter().flat_map(|(_, it)| it.notes.clone()));
        let awaited: Vec<ObjectId> = case.trails.iter().flat_map(|(_, it)| it.awaited()).cloned().collect();
        finding.evidence.extend((!awaited.is_empty()).then_some(Evidence::WaitsFor(awaited)));
        let namers: Vec<ObjectId> = case.trails.iter().flat_map(|(_, it)| it.namers.clone()).collect();
        finding.evidence.extend((!namers.is_empty()).then_some(Evidence::NamedBy(namers)));
        let empty = case.trails.iter().map(|(_, it)| it).find(|it| !it.empty.is_empty() && !it.leads_on());
        finding.evidence.extend(empty.map(|it| Evidence::NoneLeft(it.empty.clone())));
        finding.outlook =
            rules!(Finalizer).find_map(|check| check(&case, &mut finding)).unwrap_or(Outlook::Unknown);
        add_consequences(&case, &mut finding);
        let (since_s, holds) = (finding.since_s, &end.group.holds);
        // `holds` is the chain of one of the group's objects. The top of the chain is the same for all.
        let above = if end.group.count == 1 { holds } else { &holds[holds.len().saturating_sub(1)..] };
        let unfollowed = self.shorten(&mut case.trails, above.len() + 1);
        finding.evidence.extend((!unfollowed.is_empty()).then_some(Evidence::Unfollowed(unfollowed)));
        self.add([finding]);
        for (id, trail) in case.trails {
            self.trail(trail, finalizer, &[&[id], above].concat(), since_s);
        }
    }

    /// Applies the limits to trails at the end of a chain of this length. Returns the objects that are left out.
    fn shorten(&self, trails: &mut Vec<(ObjectId, Trail)>, length: usize) -> Vec<ObjectId> {
        let mut unfollowed: Vec<ObjectId> = trails.iter().flat_map(|(_, it)| it.unfollowed.clone()).collect();
        trails.retain_mut(|(_, trail)| {
            trail.terminating.retain(|it| !self.seen.contains(&it.uid));
            trail.leads_on()
        });
        unfollowed.extend(trails.drain(trails.len().min(TRAILS_MAX)..).map(|(id, _)| id));
        let followed = if length < CHAIN_MAX { FOLLOWED_MAX } else { 0 };
        for (_, Trail { terminating, .. }) in trails {
            unfollowed.extend(terminating.drain(terminating.len().min(followed)..));
        }
        unfollowed
    }

    /// Returns whether one of the objects that were read cannot be updated. They include one of each kind.
    fn try_updates(&mut self, end: &End<'_>) -> bool {
        let since_s = end.finding(Cause::UpdateRefused).since_s;
        let mut is_refused = false;
        for object in &end.sample {
            let id = ObjectId::of(object);
            let key = [id.api_version, id.kind, id.namespace, object["metadata"]["labels"].to_string()];
            if !self.updated.contains_key(&key) {
                let found: Vec<Finding> =
                    rules!(Update).filter_map(|check| check(self.facts, object)).collect();
                self.updated.insert(key.clone(), found.iter().any(|it| it.outlook == Outlook::Stuck));
                found.into_iter().for_each(|it| self.add_refusal(Finding { since_s, ..it }));
            }
            is_refused |= self.updated.get(&key) == Some(&true);
        }
        is_refused
    }

    /// One webhook that refuses many objects is one cause.
    fn add_refusal(&mut self, new: Finding) {
        let is_same = |it: &&mut Finding| it.cause == new.cause && it.evidence == new.evidence;
        match self.findings.iter_mut().find(is_same) {
            Some(same) => {
                same.advise_all(&new.steps);
                same.objects.extend(new.objects);
            }
            None => self.add([new]),
        }
    }

    fn trail(&mut self, trail: Trail, finalizer: &str, chain: &[ObjectId], since_s: Option<i64>) {
        self.add(trail.findings.into_iter().map(|it| Finding { holds: chain.to_vec(), since_s, ..it }));
        if !trail.users.is_empty() {
            self.end(
                &Group::new(Reason::InUse(finalizer.into()), trail.users, chain.to_vec()),
                &Holders::default(),
            );
        }
        self.objects(&trail.terminating, chain);
    }

    /// Adds findings, unless another trail has led to them.
    pub(crate) fn add(&mut self, findings: impl IntoIterator<Item = Finding>) {
        for finding in findings {
            let is_same_owner = |it: &&mut Finding| {
                matches!(it.cause, Cause::Recreated(_) | Cause::Late(_)) && it.cause == finding.cause
            };
            if let Some(same) = self.findings.iter_mut().find(is_same_owner) {
                same.objects.retain(|it| !finding.objects.contains(it));
                same.objects.extend(finding.objects);
                continue;
            }
            // A hold is about all objects that it covers, whichever of them the trail has reached.
            let objects = |it: &Finding| match it.cause {
                Cause::Held(_) => BTreeSet::new(),
                _ => it.objects.iter().cloned().collect(),
            };
            if !self.findings.iter().any(|it| it.cause == finding.cause && objects(it) == objects(&finding)) {
                self.findings.push(finding);
            }
        }
    }
}

fn at_end(end: &End<'_>) -> Vec<Finding> {
    rules!(End).flat_map(|check| check(end)).collect()
}

pub(crate) fn obstacles(objects: &Undeleted<'_>) -> Vec<Finding> {
    rules!(Obstacle).flat_map(|check| check(objects)).collect()
}

/// `finalizer` is that of the parent, whose controller has to delete the objects.
fn not_deleted(end: &End<'_>, finalizer: &str) -> Vec<Finding> {
    let End { facts, group, sample, .. } = end;
    let is_garbage = finalizer == FOREGROUND_FINALIZER;
    let mut causes = obstacles(&Undeleted { facts, objects: &group.objects, sample, is_garbage });
    let plain = end.finding(Cause::NotDeleted);
    let Some(parent) = group.holds.first() else { return vec![plain] };
    let controller = find_controller(facts, finalizer, parent);
    if !controller.state().is_down() {
        // A hold for a deleted definition has its own advice.
        let has_obstacle = !causes.is_empty();
        causes.extend(
            at_end(end)
                .into_iter()
                .filter(|it| !(has_obstacle && matches!(it.cause, Cause::UnservedOwner(_)))),
        );
    }
    if causes.is_empty() {
        return vec![not_deleted::unexplained(end, parent, finalizer, &controller)];
    }
    for cause in causes.iter_mut().filter(|it| !matches!(it.cause, Cause::Recreated(_) | Cause::Late(_))) {
        (cause.holds, cause.since_s) = (plain.holds.clone(), plain.since_s);
        if is_garbage && let Some(chain) = own_chain(end, cause) {
            cause.since_s = chain.last().and_then(|top| facts.read(top).ok()?.deleted_s());
            cause.holds = chain;
        }
        if matches!(cause.cause, Cause::Protected { .. }) {
            cause.note(Evidence::DeletedAtOnce);
        }
    }
    // These causes name only objects that were read, and the others may hold other owners.
    if let Some(last) =
        causes.iter_mut().rfind(|it| matches!(it.cause, Cause::NotOrphaned | Cause::LateUser(_)))
    {
        let mut unread = group.objects.clone();
        unread.retain(|id| !sample.iter().any(|it| it.uid() == id.uid));
        if !unread.is_empty() {
            last.note(Evidence::Unfollowed(unread));
        }
    }
    causes.extend(not_deleted::next_obstacle(end));
    causes
}

/// The chain that the objects of `finding` hold, unless it is that of the group. A group has the dependents of all
/// owners in a namespace, but only the chain of its first object.
fn own_chain(End { facts, group, sample, .. }: &End<'_>, finding: &Finding) -> Option<Vec<ObjectId>> {
    if finding.objects.contains(group.objects.first()?) {
        return None;
    }
    let mut object = *sample.iter().find(|it| finding.objects.contains(&ObjectId::of(it)))?;
    let mut chain = Vec::new();
    while chain.len() < CHAIN_MAX {
        let owners = facts.waiting_owners(object);
        if let Some(shared) = group.holds.iter().position(|id| owners.iter().any(|it| it.uid() == id.uid)) {
            chain.extend_from_slice(&group.holds[shared..]);
            return Some(chain);
        }
        let Some(owner) = owners.into_iter().find(|it| !chain.contains(&ObjectId::of(it))) else { break };
        chain.push(ObjectId::of(owner));
        object = owner;
    }
    let namespace =
        group.holds.iter().skip_while(|it| !(it.is("", "Namespace") && it.name == object.namespace()));
    chain.extend(namespace.cloned());
    Some(chain)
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
