//! Changes to the graph, and the effects that they return.

use hashbrown::HashSet;

use crate::change::{
    Coordinate, Effect, InvalidOwnerReference, Observation, OwnerReferenceRef, SourceId, group_of,
};
use crate::node::Node;
use crate::slab::NONE;
use crate::store::{
    ABSENT, BEING_DELETED, BLOCKS, CONTROLLER, Edge, HAS_POLICY_FINALIZER, IN_FOREGROUND_DELETION, MALFORMED,
    NEVER_OBSERVED, OBSERVED, ORPHANING, PARITY, Store, TWO_KINDS, VIRTUAL,
};
use crate::uid::{Uid, UidRef};

/// The ownership graph. The crate's documentation describes its behaviour.
///
/// Cloning copies the whole graph, so it is expensive.
#[derive(Clone, Debug, Default)]
pub struct Graph {
    pub(crate) store: Store,
    pub(crate) sources: Vec<Source>,
    refused: u64,
    pub(crate) proof_time: u32,
    /// Nodes that the current change has added to the attempt-to-delete queue. Each is added once per change.
    queued: HashSet<u32>,
}

/// The maximum length of the apiVersion, kind and name in the report of an invalid owner reference. Longer strings are
/// truncated. Few objects have longer names.
const REPORTED_CHARS_MAX: usize = 253;

/// If an owner has more incoming references than this and enters foreground deletion a second time, its dependents are
/// not queued again. This limits the load from a tenant that changes the propagation policy hundreds of times a second
/// (F2).
const REQUEUED_REFERENCES_MAX: u32 = 1_000;

/// If [`Graph::queued`] has capacity for more nodes than this, its memory is freed after the change.
const QUEUED_KEPT_MAX: usize = 4_096;

/// The state of one watch.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Source {
    /// Number of nodes that belong to this watch.
    pub(crate) nodes: u32,
    /// Number of the watch's nodes that were *seen*: observed since the current list began. Equals `nodes` if no list
    /// is in progress.
    pub(crate) seen: u32,
    /// The value of the flag [`PARITY`] in the nodes that were seen. Each new list flips it, which marks all nodes as
    /// not seen at once.
    pub(crate) parity: u16,
    pub(crate) listing: bool,
    /// Whether a list has ended. Until then, the order of observations says nothing about the order of changes.
    pub(crate) was_listed: bool,
}

/// Changes to the graph.
impl Graph {
    /// An empty graph.
    pub fn new() -> Graph {
        Graph::default()
    }

    /// Adds or updates an object that a list or watch has reported.
    ///
    /// Only a [collector](crate::collector) needs the effects. They have this order:
    ///
    /// 1. the dependents whose owner references do not match the object; a dependent in a wrong namespace is reported
    ///    before it is queued
    /// 2. the new virtual owners, and at most one report of an invalid reference, in the order of the references
    /// 3. the owners that the object no longer blocks
    /// 4. the dependents, if the object enters foreground deletion
    /// 5. the object itself
    ///
    /// An object without a UID, or for which the graph has no room, is refused: the graph does not change, and
    /// [`Graph::refused`] counts the object. It is never stored partially, because decisions are based on its owner
    /// references.
    pub fn observe(&mut self, seen: &Observation<'_>, effects: &mut Vec<Effect>) {
        let uid = UidRef::new(seen.uid);
        let found = self.store.find(uid);
        if let Some(index) = found {
            // Mark the object as seen even if it is refused below. Otherwise `end_list` would treat it as deleted.
            self.mark_seen(index, seen.source);
        }
        if seen.uid.is_empty() || !self.store.fits(seen) {
            self.refused += 1;
            return;
        }
        let (index, moved) = match found {
            Some(index) => {
                let namespace = self.store.node(index).namespace;
                self.update_observed(index, seen, effects);
                (index, namespace != self.store.node(index).namespace)
            }
            None => (self.add_observed(uid, seen), false),
        };
        self.store.set_version(index, seen.resource_version);
        let is_changed = moved || !self.has_references(index, seen.owner_references);
        let check = is_changed && self.replace_references(index, seen.owner_references, moved, effects);
        // Other references of a waiting owner can close a blocking cycle, or stop blocking the owner itself.
        let goes_on_waiting = self.store.flags(index) & flags_of(seen) & IN_FOREGROUND_DELETION != 0;
        let check_wait = is_changed && goes_on_waiting && self.store.should_queue_owner(index);
        self.set_deletion(index, seen, check || check_wait, effects);
        self.end_change();
    }

    /// Applies a deletion event from a watch. The object's dependents are added to the attempt-to-delete queue,
    /// then its owners that are in foreground deletion. Does nothing if the UID is not in the graph.
    pub fn delete(&mut self, seen: &Observation<'_>, effects: &mut Vec<Effect>) {
        let Some(index) = self.find_present(UidRef::new(seen.uid)) else {
            return;
        };
        // The deletion proves only that the object is absent at the event's coordinate, so store that coordinate. If
        // the graph is full, the node keeps its old coordinate.
        if self.store.fits(seen) {
            self.update_observed(index, seen, effects);
            self.move_to(index, seen);
        }
        self.remove(&[index], true, effects);
        self.end_change();
    }

    /// Records that a read found no object at the coordinate `absent`. A virtual node stays while dependents
    /// refer to it by other coordinates ([`Node::coordinates`]). The caller then chooses the next coordinate to check.
    pub fn virtual_delete(&mut self, absent: &Coordinate, effects: &mut Vec<Effect>) {
        let Some(index) = self.find_present(absent.uid.as_ref()) else {
            return;
        };
        let is_gone = if self.store.is(index, VIRTUAL) {
            self.store.references_to(index).all(|edge| self.points_to(edge, absent))
        } else {
            self.store.is_at(index, absent.typed_name(), &absent.namespace)
        };
        if is_gone {
            self.store.set_coordinate(index, absent.typed_name(), &absent.namespace);
            self.remove(&[index], true, effects);
        } else {
            self.report_absent(index, absent, effects);
        }
        self.end_change();
    }

    /// Sets the coordinate at which a collector looks for a virtual node next, and requeues the node with rate limiting.
    /// `coordinate` is one of those that the dependents use in their owner references.
    pub fn choose_coordinate(&mut self, coordinate: &Coordinate, effects: &mut Vec<Effect>) {
        if let Some(index) = self.store.find_with(&coordinate.uid, VIRTUAL) {
            self.store.set_coordinate(index, coordinate.typed_name(), &coordinate.namespace);
            self.store.set_ambiguous(index);
            effects.push(Effect::AttemptToDeleteRateLimited(coordinate.uid.clone()));
        }
    }

    /// Treats a virtual node as deleted. Call this when the object was found absent at every coordinate by which
    /// dependents refer to it.
    pub fn virtual_delete_all(&mut self, uid: &Uid, effects: &mut Vec<Effect>) {
        if let Some(index) = self.store.find_with(uid, VIRTUAL) {
            self.remove(&[index], true, effects);
            self.end_change();
        }
    }

    /// Discards the proofs of absence after the server was restored from a backup, because deleted objects may exist
    /// again. Absent owners become virtual. Observed nodes lose their resourceVersion, because the server may
    /// reuse that number. If `group` is given, only the nodes of that API group change.
    ///
    /// Then, in all groups, requeues the nodes whose last attempt to delete depended on a read from the server: virtual
    /// nodes, objects whose owner references do not match the graph, and dependents of owners in foreground deletion.
    /// The restore may have undone a write before any watch reported it. The relist then returns the object unchanged,
    /// so no event would lead to a new decision.
    pub fn forget_proofs_and_versions(&mut self, group: Option<&str>, effects: &mut Vec<Effect>) {
        let indexes: Vec<u32> = self.store.indexes().collect();
        for &index in &indexes {
            let is_in_group = group.is_none_or(|it| group_of(&self.store.kind(index).api_version) == it);
            if is_in_group && self.store.is(index, VIRTUAL | ABSENT) {
                self.store.set_proof_time(index, 0);
                self.store.change_flags(index, ABSENT, VIRTUAL);
            } else if is_in_group {
                self.store.clear_version(index);
            }
        }
        for index in indexes {
            let needs_read = |edge| {
                let owner = self.store.edge(edge).owner;
                owner != NONE
                    && (self.store.is_mismatched(edge) || self.store.is(owner, IN_FOREGROUND_DELETION))
            };
            if self.store.is(index, VIRTUAL) || self.store.references(index).any(needs_read) {
                self.queue(index, effects);
            }
        }
        self.end_change();
    }

    /// Number of observations that were refused; see [`Graph::observe`].
    pub fn refused(&self) -> u64 {
        self.refused
    }

    pub(crate) fn end_change(&mut self) {
        self.queued.clear();
        if self.queued.capacity() > QUEUED_KEPT_MAX {
            self.queued = HashSet::new();
        }
        self.store.shrink_if_sparse();
    }
}

/// Updates of the nodes of observed objects.
impl Graph {
    fn add_observed(&mut self, uid: UidRef<'_>, seen: &Observation<'_>) -> u32 {
        let namespace = self.store.intern_namespace(seen.namespace);
        let index = self.store.insert_node(uid, seen.typed_name(), namespace);
        self.store.namespaces.release(namespace);
        self.join(index, seen.source);
        index
    }

    /// Updates the coordinate and the source of a node that is already in the graph. They can change at its first
    /// observation (G5), or when the served version of its kind has changed (G5b).
    ///
    /// Some servers serve the same object as two kinds (in OpenShift, a Namespace is also a Project). Its node keeps
    /// the kind that was observed first. Otherwise each event of the two watches would change the coordinate.
    fn update_observed(&mut self, index: u32, seen: &Observation<'_>, effects: &mut Vec<Effect>) {
        let is_at_seen = |store: &Store| store.is_at(index, seen.typed_name(), seen.namespace);
        if self.store.is(index, VIRTUAL | ABSENT) {
            let check = !is_at_seen(&self.store) || self.store.is_ambiguous(index);
            self.store.change_flags(index, VIRTUAL | ABSENT | NEVER_OBSERVED, 0);
            self.store.clear_version(index);
            self.join(index, seen.source);
            self.store.set_coordinate(index, seen.typed_name(), seen.namespace);
            if check {
                self.check_dependents(index, effects);
            }
            return;
        }
        let another_watch = self.store.node(index).source != seen.source.0;
        if !another_watch && is_at_seen(&self.store) {
            return;
        }
        let kind = self.store.kind(index);
        let another_kind =
            *kind.kind != *seen.kind || group_of(&kind.api_version) != group_of(seen.api_version);
        if another_watch && another_kind {
            self.store.change_flags(index, 0, TWO_KINDS);
            return;
        }
        let node = Node::new(&self.store, index);
        let another_object = another_kind || node.name() != seen.name || node.namespace() != seen.namespace;
        self.move_to(index, seen);
        if another_object {
            self.check_dependents(index, effects);
        }
    }

    fn move_to(&mut self, index: u32, seen: &Observation<'_>) {
        self.leave_source(index);
        self.join(index, seen.source);
        self.store.set_coordinate(index, seen.typed_name(), seen.namespace);
    }

    /// Adds the dependents whose references do not match their observed owner to the attempt-to-delete queue.
    fn check_dependents(&mut self, index: u32, effects: &mut Vec<Effect>) {
        for first in self.store.dependents(index).collect::<Vec<u32>>() {
            let dependent = self.store.edge(first).dependent;
            if self.store.is_in_wrong_namespace(index, dependent) {
                self.report_invalid_reference(first, effects);
                self.queue(dependent, effects);
            } else if self.store.group(first).any(|edge| !self.store.edge(edge).matches_owner()) {
                self.queue(dependent, effects);
            }
        }
    }

    fn report_invalid_reference(&self, edge: u32, effects: &mut Vec<Effect>) {
        let Edge { owner, dependent, .. } = *self.store.edge(edge);
        let mut reference = self.store.owner_reference(edge);
        for text in [&mut reference.api_version, &mut reference.kind, &mut reference.name] {
            // Truncate to bound memory use: thousands of references may be reported at once, each with a 1 MB name.
            *text = text.chars().take(REPORTED_CHARS_MAX).collect();
        }
        effects.push(Effect::InvalidOwnerReference(Box::new(InvalidOwnerReference {
            dependent: Node::new(&self.store, dependent).coordinate(),
            reference,
            owner_namespace: self.store.namespace(owner).to_owned(),
        })));
    }

    /// Sets the node's `METADATA_FLAGS` from `seen`, regardless of earlier observations (G7). Then queues the
    /// attempts that these flags require. If `check` is true, the node is always added to the attempt-to-delete queue.
    fn set_deletion(&mut self, index: u32, seen: &Observation<'_>, check: bool, effects: &mut Vec<Effect>) {
        let (before, flags) = (self.store.flags(index), flags_of(seen));
        if (flags ^ before) & BEING_DELETED != 0 {
            self.store.update_owner_counts(index, seen.being_deleted);
        }
        let is_large = flags & BEING_DELETED != 0
            && self.store.reference_counts(index).is_some_and(|it| REQUEUED_REFERENCES_MAX < it.references);
        if flags & IN_FOREGROUND_DELETION == 0 && !is_large {
            self.store.stop_counting(index);
        }
        self.store.change_flags(index, METADATA_FLAGS, flags);
        let enters_foreground = flags & !before & IN_FOREGROUND_DELETION != 0;
        if enters_foreground && is_large {
            // The owner enters foreground deletion again, and has too many dependents to queue them all. The attempt
            // for the owner queues the blocking dependents. The other dependents are queued when the owner is gone.
            return effects.push(Effect::AttemptToDeleteRateLimited(self.store.to_uid(index)));
        }
        if enters_foreground {
            self.store.start_counting(index);
            self.queue_dependents(index, effects);
        }
        let needs_attempt = enters_foreground
            || flags & IN_FOREGROUND_DELETION != 0 && self.should_queue_updated_owner(index, seen.source);
        // If an object loses its deletion timestamp, it was restored from a backup, and may have to be deleted again
        // (S7). A malformed object is never deleted, so it needs a new check once it has been repaired.
        let needs_new_check = before & !flags & (BEING_DELETED | MALFORMED) != 0
            && self.store.node(index).first_reference != NONE;
        if check || needs_new_check || needs_attempt {
            self.queue(index, effects);
        }
        // An operator can write the status of an orphaning owner at any rate, which must not end the owner's back-off.
        // A list can hide the start of a second deletion with Orphan.
        let is_changed = flags != before & METADATA_FLAGS;
        if flags & ORPHANING != 0 && (is_changed || self.source_mut(seen.source).listing) {
            effects.push(Effect::AttemptToOrphan(self.store.to_uid(index)));
        }
    }

    /// Whether another observation of an owner in foreground deletion queues it. Its attempt deletes the blocking
    /// dependents, so a status update must not cause one while late dependents are at work (G7).
    fn should_queue_updated_owner(&mut self, index: u32, source: SourceId) -> bool {
        let Source { listing, was_listed, .. } = *self.source_mut(source);
        if !was_listed {
            return listing || self.store.should_queue_owner(index);
        }
        let Some(counts) = self.store.reference_counts(index) else { return true };
        // A relist can hide the start of a second foreground deletion. It needs an attempt, unless that would delete
        // idle dependents while the end of another one queues the owner anyway.
        let spares_dependents = 0 < counts.idle && counts.idle < counts.blocking;
        counts.blocking == 0 || listing && !spares_dependents
    }

    fn queue(&mut self, index: u32, effects: &mut Vec<Effect>) {
        if self.queued.insert(index) {
            effects.push(Effect::AttemptToDelete(self.store.to_uid(index)));
        }
    }

    fn queue_dependents(&mut self, index: u32, effects: &mut Vec<Effect>) {
        for first in self.store.dependents(index).collect::<Vec<u32>>() {
            self.queue(self.store.edge(first).dependent, effects);
        }
    }

    pub(crate) fn find_present(&self, uid: UidRef<'_>) -> Option<u32> {
        self.store.find(uid).filter(|&index| !self.store.is(index, ABSENT))
    }
}

/// The flags that [`flags_of`] can return.
const METADATA_FLAGS: u16 =
    BEING_DELETED | IN_FOREGROUND_DELETION | ORPHANING | HAS_POLICY_FINALIZER | MALFORMED;

/// The flags that follow from an object's metadata.
fn flags_of(seen: &Observation<'_>) -> u16 {
    let deletion = match (seen.being_deleted, seen.has_orphan_finalizer, seen.has_foreground_finalizer) {
        (true, true, _) => BEING_DELETED | ORPHANING,
        (true, false, true) => BEING_DELETED | IN_FOREGROUND_DELETION,
        (true, false, false) => BEING_DELETED,
        (false, false, false) => 0,
        (false, _, _) => HAS_POLICY_FINALIZER,
    };
    if seen.is_malformed { deletion | MALFORMED } else { deletion }
}

/// Updates and checks of owner references.
impl Graph {
    fn has_references(&self, index: u32, references: &[OwnerReferenceRef<'_>]) -> bool {
        let mut edges = self.store.references(index);
        references.iter().all(|reference| edges.next().is_some_and(|edge| self.is_reference(edge, reference)))
            && edges.next().is_none()
    }

    fn is_reference(&self, edge: u32, reference: &OwnerReferenceRef<'_>) -> bool {
        let slot = self.store.edge(edge);
        let same_owner = match slot.owner {
            NONE => reference.uid.is_empty(),
            owner => self.store.has_uid(owner, UidRef::new(reference.uid)),
        };
        same_owner
            && self.store.owner_in_reference(edge) == reference.typed_name()
            && slot.has(BLOCKS) == reference.blocks()
            && slot.has(CONTROLLER) == (reference.controller == Some(true))
    }

    /// Replaces the owner references of a node (G3, G4, G6). Returns whether the node must be added to the
    /// attempt-to-delete queue. If `moved` is true, the namespace has changed, and all references are checked again.
    /// Kubernetes never moves an object, but the graph must recover from a faulty observation.
    fn replace_references(
        &mut self,
        index: u32,
        references: &[OwnerReferenceRef<'_>],
        moved: bool,
        effects: &mut Vec<Effect>,
    ) -> bool {
        let old: Vec<u32> = self.store.references(index).collect();
        let mut before = OldReferences::default();
        for &edge in &old {
            let Edge { owner, .. } = *self.store.edge(edge);
            before.owners.insert(owner);
            if !moved {
                before.references.insert((owner, self.store.edge(edge).alias()));
            }
            if owner == NONE {
                continue;
            }
            if !moved && !self.store.is(owner, VIRTUAL | ABSENT) && !self.store.is_mismatched(edge) {
                before.matched_owners.insert(owner);
            }
            self.store.unlink(edge);
        }
        self.store.node_mut(index).first_reference = NONE;
        let mut check = self.add_references(index, references, &before, effects);
        if self.has_waiting_owner(index) {
            check |= moved || !self.is_late(index, &before);
            self.store.count_late_references(index);
        }
        if !old.is_empty() {
            self.remove_old_references(index, &old, effects);
        }
        check
    }

    /// Whether another node that is in foreground deletion owns the node `index`.
    fn has_waiting_owner(&self, index: u32) -> bool {
        let mut owners = self.store.references(index).map(|edge| self.store.edge(edge).owner);
        owners.any(|owner| owner != NONE && owner != index && self.store.is(owner, IN_FOREGROUND_DELETION))
    }

    /// Whether a dependent of an owner in foreground deletion is left alone for now (G7). An operator may have created
    /// it to clean up, and would create it again after each deletion.
    fn is_late(&self, index: u32, before: &OldReferences) -> bool {
        let edges = self.store.references(index).map(|edge| self.store.edge(edge));
        let references: HashSet<(u32, u32)> = edges.map(|edge| (edge.owner, edge.alias())).collect();
        // A lost reference may be the one that has kept the object from being deleted.
        self.sources[usize::from(self.store.node(index).source)].was_listed
            && before.references.is_subset(&references)
    }

    /// Removes the old references of a node, and queues the owners that the node no longer blocks.
    fn remove_old_references(&mut self, index: u32, old: &[u32], effects: &mut Vec<Effect>) {
        let blocking =
            self.store.references(index).map(|edge| self.store.edge(edge)).filter(|edge| edge.has(BLOCKS));
        let blocked: HashSet<u32> = blocking.map(|edge| edge.owner).collect();
        let mut touched = Vec::new();
        for &edge in old {
            let Edge { owner, .. } = *self.store.edge(edge);
            let freed = self.store.edge(edge).has(BLOCKS) && !blocked.contains(&owner);
            self.store.remove_edge(edge);
            if owner == NONE {
                continue;
            }
            touched.push(owner);
            // If the node is its own owner, `set_deletion` decides later whether to queue it.
            if freed && owner != index {
                self.queue_if_waiting(owner, effects);
            }
        }
        self.remove_unreferenced(&touched);
    }

    /// Adds `references` to the node `index`, in order. Returns whether the node must be added to the attempt-to-delete
    /// queue, for example because an owner is absent, or does not match the reference.
    fn add_references(
        &mut self,
        index: u32,
        references: &[OwnerReferenceRef<'_>],
        before: &OldReferences,
        effects: &mut Vec<Effect>,
    ) -> bool {
        let (mut check, mut reported, mut previous) = (false, false, NONE);
        for reference in references {
            let (owner, is_new) = self.owner_of(index, reference, before);
            let edge = self.store.insert_edge(index, previous, owner, reference);
            previous = edge;
            if owner == NONE {
                continue;
            }
            if is_new {
                self.queue(owner, effects);
            } else if self.store.is(owner, ABSENT) {
                // The owner is already known to be absent. Check the object again, because this update may have removed
                // its last existing owner.
                check = true;
            } else if before.references.contains(&(owner, self.store.edge(edge).alias())) {
                // The reference is unchanged, but needs another check if it does not match its owner. The last
                // attempt may never have checked it, because an attempt can stop at an earlier reference in the
                // list. This update may have removed that earlier reference.
                check |= self.store.is_mismatched(edge);
            } else if !before.matched_owners.contains(&owner) {
                // A correct reference that gets another name or kind is not checked (G4). Its owner still exists,
                // and the operator that has changed it would create the object again.
                check |= self.needs_check(edge, &mut reported, effects);
            }
        }
        check
    }

    /// Returns the owner that a reference points to, and whether this call made the owner a virtual node (G3). An owner
    /// becomes virtual if it is not in the graph yet. An absent owner becomes virtual if the dependent `index` did not
    /// refer to it before.
    ///
    /// A reference without a UID has no owner. No object has an empty UID, and a shared node for all such references
    /// would connect unrelated objects.
    fn owner_of(
        &mut self,
        index: u32,
        reference: &OwnerReferenceRef<'_>,
        before: &OldReferences,
    ) -> (u32, bool) {
        if reference.uid.is_empty() {
            return (NONE, false);
        }
        let uid = UidRef::new(reference.uid);
        let namespace = self.store.node(index).namespace;
        match self.store.find(uid) {
            Some(owner) if self.store.is(owner, ABSENT) && !before.owners.contains(&owner) => {
                let namespace = self.store.namespaces.get(namespace).clone();
                self.store.set_coordinate(owner, reference.typed_name(), &namespace);
                // Unless its coordinate has changed, the node keeps its proof of absence. If the owner's kind is no
                // longer served, the owner cannot be read again, and its other dependents need this proof.
                self.store.change_flags(owner, ABSENT, VIRTUAL);
                (owner, true)
            }
            Some(owner) => (owner, false),
            None => {
                let owner = self.store.insert_node(uid, reference.typed_name(), namespace);
                self.store.change_flags(owner, 0, VIRTUAL | NEVER_OBSERVED);
                (owner, true)
            }
        }
    }

    /// Whether a worker must check a reference because it does not match its owner (G4). If so, a virtual owner is
    /// marked as ambiguous. If an observed owner is in another namespace, the reference is reported as invalid;
    /// `reported` limits this to one report per dependent.
    fn needs_check(&mut self, edge: u32, reported: &mut bool, effects: &mut Vec<Effect>) -> bool {
        if !self.store.is_mismatched(edge) {
            return false;
        }
        let Edge { owner, dependent, .. } = *self.store.edge(edge);
        if self.store.is(owner, VIRTUAL) {
            self.store.set_ambiguous(owner);
        } else if self.store.is_in_wrong_namespace(owner, dependent) && !*reported {
            self.report_invalid_reference(edge, effects);
            *reported = true;
        }
        true
    }

    /// Removes the virtual and absent nodes in `indexes` that have no dependents. Duplicates and nodes that were
    /// already removed are skipped, because a free slot has no flags.
    fn remove_unreferenced(&mut self, indexes: &[u32]) {
        for &index in indexes {
            if self.store.is(index, VIRTUAL | ABSENT) && self.store.node(index).first_dependent == NONE {
                self.store.remove_node(index);
            }
        }
    }
}

/// Removal of objects that were deleted, found absent, or are no longer served.
impl Graph {
    /// Removes the nodes `indexes`. `is_proved` is true if the objects were deleted, and false if their resource
    /// is no longer served. A node with dependents outside `indexes` stays: it becomes absent if `is_proved` is
    /// true, and virtual otherwise.
    pub(crate) fn remove(&mut self, indexes: &[u32], is_proved: bool, effects: &mut Vec<Effect>) {
        let owners = self.remove_references(indexes);
        for &index in indexes {
            self.leave_source(index);
            if self.store.node(index).first_dependent == NONE {
                self.store.remove_node(index);
                continue;
            }
            if is_proved {
                effects.push(Effect::Absent(Box::new(Node::new(&self.store, index).coordinate())));
                self.queue_dependents(index, effects);
            }
            self.store.clear_version(index);
            self.store.set_ambiguous(index);
            self.store.set_proof_time(index, if is_proved { self.proof_time } else { 0 });
            self.store.stop_counting(index);
            self.store.change_flags(index, VIRTUAL | OBSERVED, if is_proved { ABSENT } else { VIRTUAL });
            if !is_proved {
                self.queue(index, effects);
            }
        }
        owners.iter().for_each(|&owner| self.queue_if_waiting(owner, effects));
        self.remove_unreferenced(&owners);
    }

    /// Removes the owner references of the nodes `indexes`. Returns the owners in order, including duplicates.
    fn remove_references(&mut self, indexes: &[u32]) -> Vec<u32> {
        let mut owners = Vec::new();
        for &index in indexes {
            let mut edge = std::mem::replace(&mut self.store.node_mut(index).first_reference, NONE);
            while edge != NONE {
                let Edge { owner, next_reference, .. } = *self.store.edge(edge);
                if owner != NONE {
                    self.store.unlink(edge);
                    owners.push(owner);
                }
                self.store.remove_edge(edge);
                edge = next_reference;
            }
        }
        owners
    }

    /// Call this after a dependent of `owner` was removed or has stopped blocking it. Queues an owner in foreground
    /// deletion, unless `Store::should_queue_owner` defers that until more changes have arrived.
    fn queue_if_waiting(&mut self, owner: u32, effects: &mut Vec<Effect>) {
        if self.store.is(owner, IN_FOREGROUND_DELETION) && self.store.should_queue_owner(owner) {
            self.queue(owner, effects);
        }
    }

    /// Whether the owner reference `edge` points to the coordinate `absent`.
    fn points_to(&self, edge: u32, absent: &Coordinate) -> bool {
        let namespace = self.store.namespace(self.store.edge(edge).dependent);
        let is_in_reach = absent.namespace.is_empty() || absent.namespace == namespace;
        is_in_reach && self.store.owner_in_reference(edge) == absent.typed_name()
    }

    /// Reports that no object exists at the coordinate `absent`, and queues the dependents whose references use this
    /// coordinate. The node `index` stays in the graph.
    fn report_absent(&mut self, index: u32, absent: &Coordinate, effects: &mut Vec<Effect>) {
        let points_to_absent =
            |first: &u32| self.store.group(*first).any(|edge| self.points_to(edge, absent));
        let matching: Vec<u32> = self.store.dependents(index).filter(points_to_absent).collect();
        if !matching.is_empty() {
            effects.push(Effect::Absent(Box::new(absent.clone())));
        }
        for first in matching {
            self.queue(self.store.edge(first).dependent, effects);
        }
    }
}

/// The owner references that a node had before a change.
#[derive(Default)]
struct OldReferences {
    owners: HashSet<u32>,
    /// The owner's index and the alias ID of each reference.
    references: HashSet<(u32, u32)>,
    /// The observed owners that a reference has named correctly.
    matched_owners: HashSet<u32>,
}

/// Tracks which source reported each node, to find the objects that are missing from a new list.
impl Graph {
    /// The sources whose list has begun, but not ended.
    pub fn listing_sources(&self) -> impl Iterator<Item = SourceId> {
        (0..=u16::MAX).zip(&self.sources).filter(|(_, state)| state.listing).map(|(id, _)| SourceId(id))
    }

    /// Begins a list or relist of a source. Its objects that are not observed again before [`Graph::end_list`]
    /// count as deleted. If the previous list has not ended, the new list replaces it.
    pub fn begin_list(&mut self, source: SourceId) {
        let state = self.source_mut(source);
        state.seen = 0;
        state.parity ^= PARITY;
        let unseen = state.parity ^ PARITY;
        // If the previous list was interrupted, some nodes are marked as seen and some are not, so flipping the parity
        // is not enough. Only this case needs a scan of all nodes.
        if std::mem::replace(&mut state.listing, true) {
            for index in self.nodes_of(source) {
                self.store.change_flags(index, PARITY, unseen);
            }
        }
    }

    /// Ends the list of `source`. Every node of the source that was not observed since [`Graph::begin_list`] is treated
    /// as deleted, in a single change and in storage order. Does nothing if no list is in progress.
    pub fn end_list(&mut self, source: SourceId, effects: &mut Vec<Effect>) {
        self.remove_unlisted(source, |_| true, effects);
        self.source_mut(source).listing = false;
    }

    /// Treats the nodes that the list has not shown as deleted, in the namespaces for which `is_complete` returns true.
    pub(crate) fn remove_unlisted(
        &mut self,
        source: SourceId,
        is_complete: impl Fn(&str) -> bool,
        effects: &mut Vec<Effect>,
    ) {
        let state = self.source_mut(source);
        state.was_listed |= state.listing;
        if !state.listing || state.seen == state.nodes {
            return;
        }
        let mut gone = self.nodes_of(source);
        gone.retain(|&index| !self.is_seen(index) && is_complete(self.store.namespace(index)));
        self.remove(&gone, true, effects);
        self.end_change();
    }

    /// Handles a resource that is no longer served. This does not prove that its objects are deleted, so no node
    /// becomes absent.
    ///
    /// A node of this resource becomes virtual if it owns an object of another resource. It loses its owner references
    /// and is added to the attempt-to-delete queue, as after a restart. The resource's other nodes are removed. In both
    /// cases, owners in foreground deletion are queued as after a deletion.
    pub fn unserve(&mut self, source: SourceId, effects: &mut Vec<Effect>) {
        let nodes = self.nodes_of(source);
        self.remove(&nodes, false, effects);
        let state = self.source_mut(source);
        state.listing = false;
        state.was_listed = false;
        self.end_change();
    }

    pub(crate) fn nodes_of(&self, source: SourceId) -> Vec<u32> {
        self.store.indexes().filter(|&index| self.is_of(index, source)).collect()
    }

    /// Whether an observed node was seen since the latest list of its source began.
    pub(crate) fn is_seen(&self, index: u32) -> bool {
        self.store.flags(index) & PARITY == self.sources[usize::from(self.store.node(index).source)].parity
    }

    fn is_of(&self, index: u32, source: SourceId) -> bool {
        !self.store.is(index, VIRTUAL | ABSENT) && self.store.node(index).source == source.0
    }

    fn source_mut(&mut self, source: SourceId) -> &mut Source {
        let at = usize::from(source.0);
        if self.sources.len() <= at {
            self.sources.resize(at + 1, Source::default());
        }
        &mut self.sources[at]
    }

    /// Assigns an observed node to a source. The node counts as seen by the current list.
    fn join(&mut self, index: u32, source: SourceId) {
        let state = self.source_mut(source);
        state.nodes += 1;
        state.seen += 1;
        let parity = state.parity;
        self.store.node_mut(index).source = source.0;
        self.store.change_flags(index, PARITY, parity);
    }

    fn leave_source(&mut self, index: u32) {
        if !self.store.is(index, VIRTUAL | ABSENT) {
            let was_seen = self.is_seen(index);
            let state = self.source_mut(SourceId(self.store.node(index).source));
            state.nodes -= 1;
            state.seen -= u32::from(was_seen);
        }
    }

    fn mark_seen(&mut self, index: u32, source: SourceId) {
        if self.is_of(index, source) && !self.is_seen(index) {
            let state = &mut self.sources[usize::from(source.0)];
            state.seen += 1;
            self.store.change_flags(index, PARITY, state.parity);
        }
    }
}
