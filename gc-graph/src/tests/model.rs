//! A reference model of the graph, built from plain maps. It uses linear searches, so it is slow but easy to verify.

use std::collections::{BTreeMap, BTreeSet};

use crate::fixture::{Change, Object};
use crate::{Coordinate, Effect, InvalidOwnerReference, OwnerReference, SourceId, Uid};

#[derive(Clone, Default)]
pub(super) struct Model {
    nodes: BTreeMap<Uid, ModelNode>,
    /// Absent owners that are named by a reference.
    absent: BTreeMap<Uid, Coordinate>,
    listing: BTreeSet<SourceId>,
    /// Owners that were in foreground deletion before the last change, with the number of references to each.
    waited: BTreeMap<Uid, usize>,
    /// Owners that the last change should queue, but that the graph may defer until more dependents have been removed.
    deferred: BTreeSet<Uid>,
}

/// The graph may defer queueing an owner only if the owner has at least this many references. The model counts the
/// references before a change plus those after it. See `Store::should_queue_owner`.
const REFERENCES_MIN: usize = 8;

#[derive(Clone)]
struct ModelNode {
    coordinate: Coordinate,
    /// `None` for a virtual node.
    observed: Option<Observed>,
}

#[derive(Clone)]
struct Observed {
    object: Object,
    seen: bool,
}

impl ModelNode {
    fn references(&self) -> &[OwnerReference] {
        self.observed.as_ref().map_or(&[], |observed| &observed.object.owner_references)
    }

    fn is_in_foreground_deletion(&self) -> bool {
        self.observed.as_ref().is_some_and(|observed| is_in_foreground_deletion(&observed.object))
    }
}

fn has(object: &Object, finalizer: &str) -> bool {
    object.being_deleted && object.finalizers.iter().any(|held| held == finalizer)
}

fn is_in_foreground_deletion(object: &Object) -> bool {
    has(object, "foregroundDeletion") && !has(object, "orphan")
}

fn group(api_version: &str) -> &str {
    api_version.split_once('/').map_or("", |(group, _)| group)
}

/// Whether `reference`, in a dependent in `namespace`, points to `coordinate`.
fn names(reference: &OwnerReference, namespace: &str, coordinate: &Coordinate) -> bool {
    let seen_from = if coordinate.namespace.is_empty() { "" } else { namespace };
    reference.coordinate_in(seen_from) == *coordinate
}

/// The effects of one change, and the owners that the graph may queue later (see `Model::deferred`).
#[derive(Default)]
struct Effects(Vec<Effect>, BTreeSet<Uid>);

impl Effects {
    fn queue(&mut self, uid: &Uid) {
        let effect = Effect::AttemptToDelete(uid.clone());
        if !self.0.contains(&effect) {
            self.0.push(effect);
        }
    }
}

impl Model {
    pub(super) fn apply(&mut self, change: &Change) -> Vec<Effect> {
        let waiting = self.nodes.iter().filter(|(_, node)| node.is_in_foreground_deletion());
        self.waited = waiting.map(|(uid, _)| (uid.clone(), self.references_to(uid))).collect();
        let mut effects = Effects::default();
        match change {
            Change::Observe(object) if object.coordinate.uid.is_empty() => {}
            Change::Observe(object) => self.observe(object, &mut effects),
            Change::Delete(object) => self.delete(object, &mut effects),
            Change::VirtualDelete(absent) => self.virtual_delete(absent, &mut effects),
            Change::ChooseCoordinate(coordinate) => self.choose_coordinate(coordinate, &mut effects),
            Change::BeginList(source) => {
                self.listing.insert(*source);
                for observed in self.observed_of(*source) {
                    observed.seen = false;
                }
            }
            Change::EndList(source) => self.end_list(*source, &mut effects),
            Change::Unserve(source) => self.unserve(*source, &mut effects),
            Change::ForgetProofsAndVersions => {
                for observed in self.nodes.values_mut().filter_map(|node| node.observed.as_mut()) {
                    observed.object.resource_version = "0".into();
                }
                for (uid, coordinate) in std::mem::take(&mut self.absent) {
                    self.nodes.insert(uid, ModelNode { coordinate, observed: None });
                }
                for node in self.nodes.values() {
                    let is_undecided = node.observed.is_none()
                        || self.is_named_differently(node)
                        || self.has_waiting_owner(node);
                    if is_undecided {
                        effects.queue(&node.coordinate.uid);
                    }
                }
            }
        }
        self.remove_unreferenced();
        let Effects(mut effects, mut deferred) = effects;
        deferred.retain(|uid| !effects.contains(&Effect::AttemptToDelete(uid.clone())));
        effects.extend(deferred.iter().cloned().map(Effect::AttemptToDelete));
        self.deferred = deferred;
        effects
    }

    /// The effects of the last change that the graph may omit, because it may queue these owners later.
    pub(super) fn deferred(&self) -> impl Iterator<Item = Effect> + '_ {
        self.deferred.iter().cloned().map(Effect::AttemptToDelete)
    }

    fn references_to(&self, owner: &Uid) -> usize {
        self.nodes
            .values()
            .flat_map(ModelNode::references)
            .filter(|reference| Uid::new(&reference.uid) == *owner)
            .count()
    }

    /// Queues an owner in foreground deletion after it was updated, or after a dependent was removed or stopped
    /// blocking it. The graph may defer this if the owner has many references and a blocking dependent is not being
    /// deleted yet.
    fn queue_owner(&self, owner: &Uid, effects: &mut Effects) {
        let references = self.waited.get(owner).map(|before| before + self.references_to(owner));
        if self.waits_for_idle(owner) && references.is_some_and(|references| REFERENCES_MIN <= references) {
            effects.1.insert(owner.clone());
        } else {
            effects.queue(owner);
        }
    }

    /// Whether a dependent that is not being deleted blocks this owner.
    fn waits_for_idle(&self, owner: &Uid) -> bool {
        let is_idle = |node: &ModelNode| !node.observed.as_ref().is_some_and(|it| it.object.being_deleted);
        let blocks = |reference: &OwnerReference| Uid::new(&reference.uid) == *owner && reference.blocks();
        self.nodes.values().any(|node| is_idle(node) && node.references().iter().any(blocks))
    }

    fn has_waiting_owner(&self, node: &ModelNode) -> bool {
        let owners = || node.references().iter().filter_map(|r| self.nodes.get(&Uid::new(&r.uid)));
        owners().any(ModelNode::is_in_foreground_deletion)
    }

    fn is_named_differently(&self, node: &ModelNode) -> bool {
        let namespace = &node.coordinate.namespace;
        node.references().iter().filter_map(|r| Some((r, self.nodes.get(&Uid::new(&r.uid))?))).any(
            |(reference, owner)| {
                let at = &owner.coordinate;
                let elsewhere = at.namespace != *namespace;
                let may_be_elsewhere = at.namespace.is_empty() && owner.observed.is_some();
                elsewhere && !may_be_elsewhere
                    || reference.coordinate_in("") != Coordinate { namespace: String::new(), ..at.clone() }
            },
        )
    }

    fn observed_of(&mut self, source: SourceId) -> impl Iterator<Item = &mut Observed> {
        self.nodes
            .values_mut()
            .filter_map(|node| node.observed.as_mut())
            .filter(move |it| it.object.source == source)
    }

    /// The nodes that name this UID as an owner. The owner itself need not be in the graph.
    fn dependents(&self, uid: &Uid) -> Vec<ModelNode> {
        let names =
            |node: &&ModelNode| node.references().iter().any(|reference| Uid::new(&reference.uid) == *uid);
        self.nodes.values().filter(names).cloned().collect()
    }

    fn is_unreferenced(&self, uid: &Uid) -> bool {
        self.nodes.get(uid).is_some_and(|node| node.observed.is_none()) && self.dependents(uid).is_empty()
    }

    fn remove_unreferenced(&mut self) {
        let uids: Vec<Uid> = self.nodes.keys().filter(|uid| self.is_unreferenced(uid)).cloned().collect();
        self.nodes.retain(|uid, _| !uids.contains(uid));
        let unnamed: Vec<Uid> =
            self.absent.keys().filter(|uid| self.dependents(uid).is_empty()).cloned().collect();
        self.absent.retain(|uid, _| !unnamed.contains(uid));
    }

    fn observe(&mut self, object: &Object, effects: &mut Effects) {
        let uid = &object.coordinate.uid;
        let before = self.nodes.get(uid).cloned();
        let mut object = object.clone();
        let known = before.as_ref().and_then(|node| node.observed.as_ref()).map(|observed| &observed.object);
        let was_absent = self.absent.remove(uid).is_some();
        let mut seen = true;
        if let Some(known) = known {
            let (old, new) = (&known.coordinate, &object.coordinate);
            let another_kind = old.kind != new.kind || group(&old.api_version) != group(&new.api_version);
            if known.source != object.source && another_kind {
                // The node stays with the watch that reported it first.
                seen = before.as_ref().and_then(|node| node.observed.as_ref()).is_some_and(|it| it.seen);
                (object.coordinate, object.source) = (known.coordinate.clone(), known.source);
            } else if another_kind || old.name != new.name || old.namespace != new.namespace {
                self.check_dependents(&object.coordinate, effects);
            }
        } else if before.is_some() || was_absent {
            self.check_dependents(&object.coordinate, effects);
        }
        let moved = known.is_some_and(|known| known.coordinate.namespace != object.coordinate.namespace);
        let old_references = known.map_or(Vec::new(), |known| known.owner_references.clone());
        let started = is_in_foreground_deletion(&object) && !known.is_some_and(is_in_foreground_deletion);
        let lives_again = known.is_some_and(|known| known.being_deleted) && !object.being_deleted;
        let is_repaired = known.is_some_and(|known| known.is_malformed) && !object.is_malformed;
        let needs_new_check = (lives_again || is_repaired) && !object.owner_references.is_empty();
        let observed = Some(Observed { object: object.clone(), seen });
        self.nodes.insert(uid.clone(), ModelNode { coordinate: object.coordinate.clone(), observed });
        let mut check = false;
        if moved || old_references != object.owner_references {
            check = self.change_references(&object, &old_references, moved, effects);
        }
        if started {
            self.dependents(uid).iter().for_each(|dependent| effects.queue(&dependent.coordinate.uid));
        }
        if check || needs_new_check || started {
            effects.queue(uid);
        } else if is_in_foreground_deletion(&object) {
            self.queue_owner(uid, effects);
        }
        if has(&object, "orphan") {
            effects.0.push(Effect::AttemptToOrphan(uid.clone()));
        }
    }

    fn change_references(
        &mut self,
        object: &Object,
        old: &[OwnerReference],
        moved: bool,
        effects: &mut Effects,
    ) -> bool {
        let namespace = &object.coordinate.namespace;
        let (mut check, mut reported) = (false, false);
        for reference in object.owner_references.iter().filter(|reference| !reference.uid.is_empty()) {
            let same = |other: &&OwnerReference| other.coordinate_in("") == reference.coordinate_in("");
            let Some(owner) = self.nodes.get(&Uid::new(&reference.uid)) else {
                if old.iter().any(|other| other.uid == reference.uid) {
                    check = true;
                } else {
                    self.absent.remove(&Uid::new(&reference.uid));
                    let node = ModelNode { coordinate: reference.coordinate_in(namespace), observed: None };
                    self.nodes.insert(Uid::new(&reference.uid), node);
                    effects.queue(&Uid::new(&reference.uid));
                }
                continue;
            };
            check |= owner.is_in_foreground_deletion() && owner.coordinate.uid != object.coordinate.uid;
            let is_new = moved || !old.iter().any(|other| same(&other));
            let at = &owner.coordinate;
            if !at.namespace.is_empty() && at.namespace != *namespace {
                if owner.observed.is_some() && is_new && !reported {
                    effects.0.push(invalid(object, reference, &at.namespace));
                    reported = true;
                }
                check = true;
            } else {
                let elsewhere = owner.observed.is_none() && at.namespace != *namespace;
                check |= elsewhere || !names(reference, namespace, at);
            }
        }
        self.remove_unreferenced();
        for freed in old.iter().filter(|reference| reference.blocks()) {
            let blocks = |new: &OwnerReference| new.uid == freed.uid && new.blocks();
            let owner = self.nodes.get(&Uid::new(&freed.uid));
            let owner = owner.filter(|owner| owner.coordinate.uid != object.coordinate.uid);
            if owner.is_some_and(ModelNode::is_in_foreground_deletion)
                && !object.owner_references.iter().any(blocks)
            {
                self.queue_owner(&Uid::new(&freed.uid), effects);
            }
        }
        check
    }

    fn check_dependents(&self, owner: &Coordinate, effects: &mut Effects) {
        for dependent in self.dependents(&owner.uid) {
            // If the object owns itself, `dependent` is its node before this change and has the old namespace. `owner`
            // has the new one.
            let is_owner = dependent.coordinate.uid == owner.uid;
            let namespace = if is_owner { &owner.namespace } else { &dependent.coordinate.namespace };
            let Some(observed) = &dependent.observed else {
                continue;
            };
            let mut references =
                dependent.references().iter().filter(|reference| Uid::new(&reference.uid) == owner.uid);
            if !owner.namespace.is_empty() && owner.namespace != *namespace {
                effects.0.extend(
                    references.next().map(|first| invalid(&observed.object, first, &owner.namespace)),
                );
                effects.queue(&dependent.coordinate.uid);
            } else if references.any(|reference| !names(reference, namespace, owner)) {
                effects.queue(&dependent.coordinate.uid);
            }
        }
    }

    fn delete(&mut self, object: &Object, effects: &mut Effects) {
        let uid = &object.coordinate.uid;
        let Some(node) = self.nodes.get(uid) else {
            return;
        };
        let old = node.coordinate.clone();
        let new = &object.coordinate;
        let another_kind = old.kind != new.kind || group(&old.api_version) != group(&new.api_version);
        match &node.observed {
            None => self.check_dependents(new, effects),
            Some(known) if known.object.source != object.source && another_kind => {}
            Some(_) if another_kind || old.name != new.name || old.namespace != new.namespace => {
                self.check_dependents(new, effects);
            }
            Some(_) => {}
        }
        self.remove_deleted(&[(uid.clone(), new.clone())], effects);
    }

    fn remove_deleted(&mut self, going: &[(Uid, Coordinate)], effects: &mut Effects) {
        let mut owners = Vec::new();
        for (uid, _) in going {
            let node = self.nodes.remove(uid);
            owners.extend(
                node.iter().flat_map(|node| node.references()).map(|reference| Uid::new(&reference.uid)),
            );
        }
        for (uid, coordinate) in going {
            let dependents = self.dependents(uid);
            if !dependents.is_empty() {
                effects.0.push(Effect::Absent(Box::new(coordinate.clone())));
                self.absent.insert(uid.clone(), coordinate.clone());
            }
            dependents.iter().for_each(|dependent| effects.queue(&dependent.coordinate.uid));
        }
        self.queue_waiting(&owners, effects);
    }

    fn queue_waiting(&self, owners: &[Uid], effects: &mut Effects) {
        for owner in owners {
            if self.nodes.get(owner).is_some_and(ModelNode::is_in_foreground_deletion) {
                self.queue_owner(owner, effects);
            }
        }
    }

    fn end_list(&mut self, source: SourceId, effects: &mut Effects) {
        if !self.listing.remove(&source) {
            return;
        }
        let is_gone = |node: &&ModelNode| {
            node.observed.as_ref().is_some_and(|observed| observed.object.source == source && !observed.seen)
        };
        let going: Vec<_> = self.nodes.values().filter(is_gone).map(|node| node.coordinate.clone()).collect();
        let going: Vec<_> =
            going.into_iter().map(|coordinate| (coordinate.uid.clone(), coordinate)).collect();
        self.remove_deleted(&going, effects);
        for observed in self.observed_of(source) {
            observed.seen = true;
        }
    }

    fn unserve(&mut self, source: SourceId, effects: &mut Effects) {
        self.listing.remove(&source);
        let is_of = |node: &&ModelNode| node.observed.as_ref().is_some_and(|it| it.object.source == source);
        let going: Vec<ModelNode> = self.nodes.values().filter(is_of).cloned().collect();
        let mut owners = Vec::new();
        for node in &going {
            owners.extend(node.references().iter().map(|reference| Uid::new(&reference.uid)));
            let node = ModelNode { observed: None, ..node.clone() };
            self.nodes.insert(node.coordinate.uid.clone(), node);
        }
        for ModelNode { coordinate, .. } in &going {
            if !self.dependents(&coordinate.uid).is_empty() {
                effects.queue(&coordinate.uid);
            }
        }
        self.queue_waiting(&owners, effects);
    }

    fn virtual_delete(&mut self, absent: &Coordinate, effects: &mut Effects) {
        let Some(node) = self.nodes.get(&absent.uid).cloned() else {
            return;
        };
        let dependents = self.dependents(&absent.uid);
        let mut matching = Vec::new();
        let mut all_match = true;
        for dependent in &dependents {
            for reference in dependent.references().iter().filter(|it| Uid::new(&it.uid) == absent.uid) {
                if names(reference, &dependent.coordinate.namespace, absent) {
                    matching.push(dependent);
                } else {
                    all_match = false;
                }
            }
        }
        let is_gone = if node.observed.is_some() { node.coordinate == *absent } else { all_match };
        if is_gone {
            self.remove_deleted(&[(absent.uid.clone(), absent.clone())], effects);
            return;
        }
        if !matching.is_empty() {
            effects.0.push(Effect::Absent(Box::new(absent.clone())));
        }
        matching.iter().for_each(|dependent| effects.queue(&dependent.coordinate.uid));
    }

    fn choose_coordinate(&mut self, coordinate: &Coordinate, effects: &mut Effects) {
        let node = self.nodes.get_mut(&coordinate.uid).filter(|node| node.observed.is_none());
        if let Some(node) = node {
            node.coordinate = coordinate.clone();
            effects.0.push(Effect::AttemptToDeleteRateLimited(coordinate.uid.clone()));
        }
    }

    /// Prints the nodes in the format of `fixture::print`, so that tests can compare the model with the graph.
    pub(super) fn print(&self) -> String {
        self.nodes.values().map(|node| self.print_node(node) + "\n").collect()
    }

    fn print_node(&self, node: &ModelNode) -> String {
        let mut line = node.coordinate.to_string();
        let Some(Observed { object, .. }) = &node.observed else {
            return line + " virtual";
        };
        line += &format!(" rv={}", object.resource_version);
        line += if object.being_deleted { " being-deleted" } else { "" };
        line += if is_in_foreground_deletion(object) { " deleting-dependents" } else { "" };
        line += if has(object, "orphan") { " orphaning" } else { "" };
        let is_ours = |finalizer: &str| ["orphan", "foregroundDeletion"].contains(&finalizer);
        let has_policy_finalizer =
            !object.being_deleted && object.finalizers.iter().any(|held| is_ours(held));
        line += if has_policy_finalizer { " names-policy" } else { "" };
        line += if object.is_malformed { " malformed" } else { "" };
        let namespace = &node.coordinate.namespace;
        let print = |reference: &OwnerReference| {
            let mut text = reference.uid.clone();
            text += if reference.controller == Some(true) { "*" } else { "" };
            text += if reference.blocks() { "!" } else { "" };
            if let Some(owner) = self.nodes.get(&Uid::new(&reference.uid)) {
                if reference.coordinate_in(&owner.coordinate.namespace) != owner.coordinate {
                    text += &format!(" as {}.{} {}", reference.kind, reference.api_version, reference.name);
                }
                return text;
            }
            let absent =
                self.absent.get(&Uid::new(&reference.uid)).is_some_and(|at| names(reference, namespace, at));
            text + if absent { " absent" } else { " unknown" }
        };
        let owners: Vec<String> = object.owner_references.iter().map(print).collect();
        if owners.is_empty() { line } else { format!("{line} owners=[{}]", owners.join(", ")) }
    }
}

fn invalid(object: &Object, reference: &OwnerReference, owner_namespace: &str) -> Effect {
    Effect::InvalidOwnerReference(Box::new(InvalidOwnerReference {
        dependent: object.coordinate.clone(),
        reference: reference.clone(),
        owner_namespace: owner_namespace.to_owned(),
    }))
}
