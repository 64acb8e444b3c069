//! A reference model of the graph, built from plain maps. It uses linear searches, so it is slow but easy to verify.

use std::collections::{BTreeMap, BTreeSet};

use crate::fixture::{Change, Object};
use crate::{Coordinate, Effect, InvalidOwnerReference, OwnerReference, SourceId, Uid};

#[derive(Default)]
pub(super) struct Model {
    nodes: BTreeMap<Uid, ModelNode>,
    /// Absent owners that are named by a reference.
    absent: BTreeMap<Uid, Coordinate>,
    listing: BTreeSet<SourceId>,
    /// The sources of which a list has ended.
    listed: BTreeSet<SourceId>,
    /// Owners that were in foreground deletion before the last change, with the number of references to each.
    waited: BTreeMap<Uid, usize>,
}

/// The graph may defer queueing an owner only if its references before and after a change add up to at least this
/// number. See `Store::should_queue_owner`.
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
    fn object(&self) -> Option<&Object> {
        self.observed.as_ref().map(|observed| &observed.object)
    }

    fn references(&self) -> &[OwnerReference] {
        self.object().map_or(&[], |object| &object.owner_references)
    }

    fn references_to(&self, owner: &Uid) -> impl Iterator<Item = &OwnerReference> {
        self.references().iter().filter(move |reference| Uid::new(&reference.uid) == *owner)
    }

    fn owners(&self) -> impl Iterator<Item = Uid> {
        self.references().iter().map(|reference| Uid::new(&reference.uid))
    }

    fn is_in_foreground_deletion(&self) -> bool {
        self.object().is_some_and(is_in_foreground_deletion)
    }
}

fn has(object: &Object, finalizer: &str) -> bool {
    object.being_deleted && object.finalizers.iter().any(|held| held == finalizer)
}

fn is_in_foreground_deletion(object: &Object) -> bool {
    has(object, "foregroundDeletion") && !has(object, "orphan")
}

fn is_another_kind(one: &Coordinate, other: &Coordinate) -> bool {
    let group = |it: &Coordinate| it.api_version.split_once('/').map(|(group, _)| group.to_owned());
    one.kind != other.kind || group(one) != group(other)
}

fn is_same_object(one: &Coordinate, other: &Coordinate) -> bool {
    !is_another_kind(one, other) && one.namespace == other.namespace && one.name == other.name
}

/// Whether `reference`, in a dependent in `namespace`, points to `coordinate`.
fn names(reference: &OwnerReference, namespace: &str, coordinate: &Coordinate) -> bool {
    let seen_from = if coordinate.namespace.is_empty() { "" } else { namespace };
    reference.coordinate_in(seen_from) == *coordinate
}

/// The effects of one change.
#[derive(Default)]
pub(super) struct Effects {
    pub(super) required: Vec<Effect>,
    /// Owners that the graph may queue now, or only after more dependents have been removed.
    pub(super) deferrable: BTreeSet<Uid>,
}

impl Effects {
    fn queue(&mut self, uid: &Uid) {
        let effect = Effect::AttemptToDelete(uid.clone());
        if !self.required.contains(&effect) {
            self.required.push(effect);
        }
    }
}

impl Model {
    pub(super) fn apply(&mut self, change: &Change) -> Effects {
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
                for observed in self.nodes.values_mut().filter_map(|node| node.observed.as_mut()) {
                    if observed.object.source == *source {
                        observed.seen = false;
                    }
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
                    let is_mismatched = |it| self.is_mismatched(it, &node.coordinate.namespace);
                    if node.observed.is_none()
                        || node.references().iter().any(is_mismatched)
                        || node.owners().any(|owner| self.is_waiting(&owner))
                    {
                        effects.queue(&node.coordinate.uid);
                    }
                }
            }
        }
        self.remove_unreferenced();
        effects
    }

    fn references_to(&self, owner: &Uid) -> usize {
        self.nodes.values().flat_map(|node| node.references_to(owner)).count()
    }

    /// Queues an owner in foreground deletion after it was updated, or after a dependent was removed or stopped
    /// blocking it. The graph may defer this if the owner has many references and a blocking dependent is not being
    /// deleted yet.
    fn queue_if_waiting(&self, owner: &Uid, effects: &mut Effects) {
        if !self.is_waiting(owner) {
            return;
        }
        let references = self.waited.get(owner).map(|before| before + self.references_to(owner));
        if self.waits_for_idle(owner) && references.is_some_and(|references| REFERENCES_MIN <= references) {
            effects.deferrable.insert(owner.clone());
        } else {
            effects.queue(owner);
        }
    }

    /// Whether a dependent that is not being deleted blocks this owner.
    fn waits_for_idle(&self, owner: &Uid) -> bool {
        let mut idle = self.nodes.values().filter(|node| !node.object().is_some_and(|it| it.being_deleted));
        idle.any(|node| node.references_to(owner).any(OwnerReference::blocks))
    }

    fn is_waiting(&self, uid: &Uid) -> bool {
        self.nodes.get(uid).is_some_and(ModelNode::is_in_foreground_deletion)
    }

    /// Whether `reference`, in a dependent in `namespace`, differs from the coordinate of its owner's node.
    fn is_mismatched(&self, reference: &OwnerReference, namespace: &str) -> bool {
        self.nodes.get(&Uid::new(&reference.uid)).is_some_and(|owner| {
            let is_virtual_elsewhere = owner.observed.is_none() && owner.coordinate.namespace != namespace;
            is_virtual_elsewhere || !names(reference, namespace, &owner.coordinate)
        })
    }

    /// The nodes that name this UID as an owner. The owner itself need not be in the graph.
    fn dependents(&self, uid: &Uid) -> Vec<ModelNode> {
        self.nodes.values().filter(|node| node.references_to(uid).next().is_some()).cloned().collect()
    }

    fn remove_unreferenced(&mut self) {
        let owners: BTreeSet<Uid> = self.nodes.values().flat_map(ModelNode::owners).collect();
        self.nodes.retain(|uid, node| node.observed.is_some() || owners.contains(uid));
        self.absent.retain(|uid, _| owners.contains(uid));
    }

    fn observe(&mut self, object: &Object, effects: &mut Effects) {
        let uid = &object.coordinate.uid;
        let before = self.nodes.get(uid).cloned();
        let source = object.source;
        let mut object = object.clone();
        let known = before.as_ref().and_then(ModelNode::object);
        let was_absent = self.absent.remove(uid).is_some();
        let mut seen = true;
        if let Some(known) = known {
            if known.source != object.source && is_another_kind(&known.coordinate, &object.coordinate) {
                // The node stays with the watch that reported it first.
                seen = before.as_ref().and_then(|node| node.observed.as_ref()).is_some_and(|it| it.seen);
                (object.coordinate, object.source) = (known.coordinate.clone(), known.source);
            } else if !is_same_object(&known.coordinate, &object.coordinate) {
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
        let is_changed = moved || old_references != object.owner_references;
        if is_changed {
            check = self.change_references(&object, &old_references, moved, effects);
        }
        if started {
            self.dependents(uid).iter().for_each(|dependent| effects.queue(&dependent.coordinate.uid));
        }
        if check || needs_new_check || started {
            effects.queue(uid);
        } else if !self.listed.contains(&source) {
            self.queue_if_waiting(uid, effects);
        } else if self.is_waiting(uid) && self.needs_attempt(&object.coordinate, source) {
            effects.queue(uid);
        } else if is_changed {
            self.queue_if_waiting(uid, effects);
        }
        let goes_on_orphaning =
            known.is_some_and(|known| has(known, "orphan") && known.is_malformed == object.is_malformed);
        if has(&object, "orphan") && (!goes_on_orphaning || self.listing.contains(&source)) {
            effects.required.push(Effect::AttemptToOrphan(uid.clone()));
        }
    }

    /// Whether an update of an owner in foreground deletion queues it, after the first list of its source.
    fn needs_attempt(&self, owner: &Coordinate, source: SourceId) -> bool {
        let mut blockers = self.dependents(&owner.uid);
        blockers.retain(|it| it.references_to(&owner.uid).any(OwnerReference::blocks));
        if !owner.namespace.is_empty() {
            blockers.retain(|it| ["", &owner.namespace].contains(&it.coordinate.namespace.as_str()));
        }
        let idle = blockers.iter().filter(|it| it.object().is_some_and(|it| !it.being_deleted)).count();
        let is_listing = self.listing.contains(&source);
        blockers.is_empty() || is_listing && (idle == 0 || idle == blockers.len())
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
        let is_kept = |old: &OwnerReference| {
            object.owner_references.iter().any(|new| new.coordinate_in("") == old.coordinate_in(""))
        };
        let is_late = !moved && self.listed.contains(&object.source) && old.iter().all(is_kept);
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
            check |= !is_late
                && owner.is_in_foreground_deletion()
                && owner.coordinate.uid != object.coordinate.uid;
            let is_new = moved || !old.iter().any(|other| same(&other));
            let was_correct =
                |it: &OwnerReference| it.uid == reference.uid && !self.is_mismatched(it, namespace);
            if is_new && !moved && owner.observed.is_some() && old.iter().any(was_correct) {
                continue;
            }
            let at = &owner.coordinate;
            let is_invalid =
                owner.observed.is_some() && !at.namespace.is_empty() && at.namespace != *namespace;
            if is_invalid && is_new && !reported {
                effects.required.push(invalid(&object.coordinate, reference, &at.namespace));
                reported = true;
            }
            check |= self.is_mismatched(reference, namespace);
        }
        self.remove_unreferenced();
        for freed in old.iter().filter(|reference| reference.blocks()) {
            let blocks = |new: &OwnerReference| new.uid == freed.uid && new.blocks();
            let owner = Uid::new(&freed.uid);
            if owner != object.coordinate.uid && !object.owner_references.iter().any(blocks) {
                self.queue_if_waiting(&owner, effects);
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
            let mut references = dependent.references_to(&owner.uid);
            if !owner.namespace.is_empty() && owner.namespace != *namespace {
                let report = |first| invalid(&dependent.coordinate, first, &owner.namespace);
                effects.required.extend(references.next().map(report));
                effects.queue(&dependent.coordinate.uid);
            } else if references.any(|reference| !names(reference, namespace, owner)) {
                effects.queue(&dependent.coordinate.uid);
            }
        }
    }

    fn delete(&mut self, object: &Object, effects: &mut Effects) {
        let new = &object.coordinate;
        let Some(node) = self.nodes.get(&new.uid) else { return };
        let is_known = node.object().is_some_and(|known| {
            let has_two_kinds = known.source != object.source && is_another_kind(&known.coordinate, new);
            has_two_kinds || is_same_object(&known.coordinate, new)
        });
        if !is_known {
            self.check_dependents(new, effects);
        }
        self.remove_deleted(std::slice::from_ref(new), effects);
    }

    fn remove_deleted(&mut self, deleted: &[Coordinate], effects: &mut Effects) {
        let nodes: Vec<ModelNode> = deleted.iter().filter_map(|it| self.nodes.remove(&it.uid)).collect();
        for coordinate in deleted {
            let dependents = self.dependents(&coordinate.uid);
            if !dependents.is_empty() {
                effects.required.push(Effect::Absent(Box::new(coordinate.clone())));
                self.absent.insert(coordinate.uid.clone(), coordinate.clone());
            }
            dependents.iter().for_each(|dependent| effects.queue(&dependent.coordinate.uid));
        }
        nodes.iter().flat_map(ModelNode::owners).for_each(|owner| self.queue_if_waiting(&owner, effects));
    }

    fn end_list(&mut self, source: SourceId, effects: &mut Effects) {
        if self.listing.remove(&source) {
            self.listed.insert(source);
            let observed = self.nodes.values().filter_map(|node| node.observed.as_ref());
            let unseen = observed.filter(|it| it.object.source == source && !it.seen);
            let deleted: Vec<Coordinate> = unseen.map(|it| it.object.coordinate.clone()).collect();
            self.remove_deleted(&deleted, effects);
        }
    }

    fn unserve(&mut self, source: SourceId, effects: &mut Effects) {
        self.listing.remove(&source);
        self.listed.remove(&source);
        let (mut unserved, mut owners) = (Vec::new(), Vec::new());
        for (uid, node) in &mut self.nodes {
            if node.object().is_some_and(|object| object.source == source) {
                unserved.push(uid.clone());
                owners.extend(node.owners());
                node.observed = None;
            }
        }
        unserved.iter().filter(|uid| 0 < self.references_to(uid)).for_each(|uid| effects.queue(uid));
        owners.iter().for_each(|owner| self.queue_if_waiting(owner, effects));
    }

    fn virtual_delete(&mut self, absent: &Coordinate, effects: &mut Effects) {
        let Some(node) = self.nodes.get(&absent.uid) else { return };
        let dependents = self.dependents(&absent.uid);
        let mut matching = Vec::new();
        let mut all_match = true;
        for dependent in &dependents {
            for reference in dependent.references_to(&absent.uid) {
                if names(reference, &dependent.coordinate.namespace, absent) {
                    matching.push(dependent);
                } else {
                    all_match = false;
                }
            }
        }
        let is_gone = if node.observed.is_some() { node.coordinate == *absent } else { all_match };
        if is_gone {
            self.remove_deleted(std::slice::from_ref(absent), effects);
            return;
        }
        if !matching.is_empty() {
            effects.required.push(Effect::Absent(Box::new(absent.clone())));
        }
        matching.iter().for_each(|dependent| effects.queue(&dependent.coordinate.uid));
    }

    fn choose_coordinate(&mut self, coordinate: &Coordinate, effects: &mut Effects) {
        let node = self.nodes.get_mut(&coordinate.uid).filter(|node| node.observed.is_none());
        if let Some(node) = node {
            node.coordinate = coordinate.clone();
            effects.required.push(Effect::AttemptToDeleteRateLimited(coordinate.uid.clone()));
        }
    }

    /// Prints the nodes in the format of `fixture::print`, so that tests can compare the model with the graph.
    pub(super) fn print(&self) -> String {
        self.nodes.values().map(|node| self.print_node(node) + "\n").collect()
    }

    fn print_node(&self, node: &ModelNode) -> String {
        let mut line = node.coordinate.to_string();
        let Some(object) = node.object() else { return line + " virtual" };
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

fn invalid(dependent: &Coordinate, reference: &OwnerReference, owner_namespace: &str) -> Effect {
    Effect::InvalidOwnerReference(Box::new(InvalidOwnerReference {
        dependent: dependent.clone(),
        reference: reference.clone(),
        owner_namespace: owner_namespace.to_owned(),
    }))
}
