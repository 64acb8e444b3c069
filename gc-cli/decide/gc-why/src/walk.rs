//! Applies the rules to what holds an object, and follows each trail to its end.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::{DEFINITION_FINALIZER, FOREGROUND_FINALIZER, NAMESPACE_FINALIZER, ObjectExt, ObjectId};
use serde_json::Value;

use crate::Outlook;
use crate::case::{Case, End, Trail, Undeleted};
use crate::controller::find_controller;
use crate::facts::{Answer, Facts, Group, Holders, Missing, Question, Reason};
use crate::finding::{Cause, Evidence, Finding, ids};
use crate::rules::{add_consequences, api, hold, namespace, not_deleted, rules};
use crate::split::split;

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
            merged.is_complete = holders.is_complete;
            for mut group in self.container(id, holders) {
                // The chains end at the object that was asked about. A namespace holds its contents directly.
                group.waiting_owners.remove(&id.uid);
                if id.is("", "Namespace") {
                    group.waiting_owners.clear();
                }
                let is_same = |it: &&mut Group| {
                    it.reason == group.reason && it.holds == group.holds && api_group(it) == api_group(&group)
                };
                match merged.groups.iter_mut().find(is_same) {
                    Some(same) => {
                        same.count += group.count;
                        same.objects.extend(group.objects);
                        same.waiting_owners.extend(group.waiting_owners);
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
        // The metadata of a namespace does not show which finalizers are in its spec.
        let mut rest = holders.clone();
        for group in rest.groups.iter_mut().filter(|group| namespace::are_emptying(group)) {
            let namespaces = group.objects.iter().filter_map(|id| namespace::read(self.facts, id));
            let emptied: Vec<&Value> = namespaces.filter(|it| namespace::waits_only_for_others(it)).collect();
            self.add(namespace::foreign_finalizers_of(self.facts, &emptied, holders));
            group.objects.retain(|id| emptied.iter().all(|namespace| namespace.uid() != id.uid));
            group.count = group.count.saturating_sub(emptied.len());
        }
        rest.groups.retain(|group| 0 < group.count);
        self.groups(&rest);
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
        let facts = self.facts;
        let end = End { facts, group, sample: facts.sample(group), holders };
        let split = match &group.reason {
            Reason::Finalizer(_) | Reason::Containers => split(&end, |single| self.diagnose_alone(single)),
            Reason::InUse(_) if api_group(group) == "storage.k8s.io" => split(&end, at_end),
            // The rules for these judge each object themselves.
            Reason::NotDeleted(_) | Reason::InUse(_) | Reason::Nothing => None,
        };
        let Some(split) = split else { return self.explain(&end) };
        for part in &split.parts {
            self.explain(&End { facts, group: part, sample: facts.sample(part), holders });
        }
        self.add(unexamined(&end, split.unexamined));
    }

    /// The findings about one object, without those at the end of its trail.
    fn diagnose_alone(&mut self, end: &End<'_>) -> Vec<Finding> {
        let mut findings = at_end(end);
        if let Reason::Finalizer(finalizer) = &end.group.reason
            && !namespace::are_emptying(end.group)
        {
            let is_refused = self.try_updates(end);
            findings.extend(judge(end, finalizer, is_refused).map(|(_, finding)| finding));
        }
        findings
    }

    fn explain(&mut self, end: &End<'_>) {
        let End { group, holders, .. } = end;
        match &group.reason {
            Reason::NotDeleted(it) if it == NAMESPACE_FINALIZER && waits_for_pods(group, holders) => {}
            Reason::NotDeleted(it) if it == FOREGROUND_FINALIZER => {
                let sample = self.facts.examine(group);
                self.add(not_deleted(&End { sample, ..*end }, it));
            }
            Reason::NotDeleted(finalizer) => self.add(not_deleted(end, finalizer)),
            Reason::Finalizer(finalizer) if !namespace::are_emptying(group) => {
                self.finalizer(end, finalizer);
            }
            Reason::Nothing => {
                self.add([Finding { outlook: Outlook::InProgress, ..end.finding(Cause::Nothing) }]);
                self.add(at_end(end));
            }
            Reason::Finalizer(_) | Reason::InUse(_) | Reason::Containers => self.add(at_end(end)),
        }
    }

    fn finalizer(&mut self, end: &End<'_>, finalizer: &str) {
        let is_refused = self.try_updates(end);
        self.add(at_end(end));
        let Some((mut case, mut finding)) = judge(end, finalizer, is_refused) else { return };
        add_consequences(&case, &mut finding);
        if is_refused || has_tried_dependents(&case) {
            // A dry run has just shown whether the webhook works.
            finding.evidence.retain(|evidence| *evidence != Evidence::WebhookNotRetried);
        }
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

fn has_tried_dependents(case: &Case<'_>) -> bool {
    case.trails.iter().any(|(_, trail)| {
        trail.notes.contains(&Evidence::DependentsAccepted)
            || trail.findings.iter().any(|finding| finding.cause == Cause::NotOrphaned)
    })
}

/// Finds out why the controller has not removed `finalizer`.
fn judge<'a>(end: &'a End<'a>, finalizer: &'a str, is_refused: bool) -> Option<(Case<'a>, Finding)> {
    let (mut case, mut finding) = Case::open(end, finalizer, is_refused)?;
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
    Some((case, finding))
}

/// Says only what metadata shows about objects of a group that were not read.
fn unexamined(end: &End<'_>, objects: Vec<ObjectId>) -> Option<Finding> {
    if objects.is_empty() {
        return None;
    }
    let cause = match &end.group.reason {
        Reason::Finalizer(finalizer) => Cause::Finalizer(finalizer.clone()),
        Reason::Containers => Cause::Containers { have_stopped: false },
        Reason::InUse(_) => Cause::InUse,
        Reason::NotDeleted(_) => Cause::NotDeleted,
        Reason::Nothing => Cause::Nothing,
    };
    let mut finding = Finding::new(cause, objects);
    finding.name_holders(end.group);
    finding.note(Evidence::Unexamined);
    Some(finding)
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
    let Some(parent) = group.holds.first() else { return vec![end.finding(Cause::NotDeleted)] };
    let controller = find_controller(facts, finalizer, parent);
    if !controller.state().is_down() {
        // A hold for a deleted definition has its own advice.
        let mut found = at_end(end);
        found.retain(|finding| {
            let mut objects = finding.objects.iter().flat_map(|id| facts.read(id));
            !matches!(finding.cause, Cause::UnservedOwner(_))
                || !objects.any(|it| has_cause(facts, &causes, it))
        });
        causes.extend(found);
    }
    if causes.is_empty() {
        return vec![not_deleted::unexplained(end, parent, finalizer, &controller)];
    }
    for cause in causes.iter_mut().filter(|it| !matches!(it.cause, Cause::Recreated(_) | Cause::Late(_))) {
        cause.name_holders(group);
        cause.since_s = cause.holds.last().and_then(|top| facts.read(top).ok()?.deleted_s());
        if matches!(cause.cause, Cause::Protected { .. }) {
            cause.note(Evidence::DeletedAtOnce);
        }
    }
    // The collector deletes each dependent by itself, so the cause of one says nothing about the others.
    if is_garbage {
        let mut sample = sample.clone();
        sample.retain(|object| !has_cause(facts, &causes, object));
        if !sample.is_empty() {
            let rest = group.part(ids(&sample));
            causes.push(not_deleted::unexplained(
                &End { group: &rest, sample, ..*end },
                parent,
                finalizer,
                &controller,
            ));
        }
        let named = causes.iter().flat_map(|cause| &cause.objects).map(|id| id.uid.as_str());
        let known: BTreeSet<&str> = named.chain(end.sample.iter().map(|object| object.uid())).collect();
        let mut unread = group.objects.clone();
        unread.retain(|id| !known.contains(id.uid.as_str()));
        causes.extend(unexamined(end, unread));
    }
    causes.extend(not_deleted::next_obstacle(end));
    causes
}

fn has_cause(facts: &Facts, causes: &[Finding], object: &Value) -> bool {
    causes.iter().any(|finding| match finding.cause {
        // A hold does not name all objects that it covers.
        Cause::Held(_) => !hold::of(facts, &[object]).is_empty(),
        _ => finding.objects.iter().any(|id| id.uid == object.uid()),
    })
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
