//! Predicts the cascade that deleting an object would cause.

use std::collections::VecDeque;

use gc_api::{Kinds, Propagation, policy_of_finalizers};
use gc_core::{Class, Facts, Verdict, verdict};
use gc_explain::blockers::is_namespace;
use gc_graph::{Node, OwnerReference, OwnerState, Uid};
use hashbrown::{HashMap, HashSet};

use crate::Inventory;

/// The predicted result of a deletion, assuming that all controllers remove their finalizers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Preview {
    /// The deleted objects, starting with the targets. Every other object comes after the object that causes
    /// its deletion.
    pub deleted: Vec<Uid>,
    /// The dependents that stay and lose an owner reference.
    pub released: Vec<Uid>,
    /// The dependents for which the result is unknown, because an owner could not be read or the owner's kind is not
    /// served.
    pub unknown: Vec<Uid>,
    /// The objects that get stuck in foreground deletion, because they wait for a dependent that the garbage collector
    /// will not delete.
    pub blocked: Vec<Uid>,
}

impl Inventory {
    /// Predicts the result of deleting `targets`, by applying the garbage collector's rules until nothing changes.
    /// `kinds` must contain every kind that the cluster serves. If an owner was not listed, its existence is unknown,
    /// unless [`Inventory::record_absent`] was called for it.
    pub fn preview(&self, kinds: &Kinds, targets: &[Uid], policy: Propagation) -> Preview {
        self.predict(
            kinds,
            targets.iter().map(|target| Action::Delete(target.clone(), policy)).collect(),
            &[],
        )
    }

    /// Like [`Inventory::preview`], but each target has its own policy.
    pub fn preview_each(&self, kinds: &Kinds, targets: &[(Uid, Propagation)]) -> Preview {
        self.preview_except(kinds, targets, &[])
    }

    /// Like [`Inventory::preview_each`], but the API server refuses every request to delete one of the `protected`
    /// objects.
    pub fn preview_except(
        &self,
        kinds: &Kinds,
        targets: &[(Uid, Propagation)],
        protected: &[Uid],
    ) -> Preview {
        let deletes = targets.iter().map(|(uid, policy)| Action::Delete(uid.clone(), *policy));
        self.predict(kinds, deletes.collect(), protected)
    }

    /// The objects that go away although nobody sends another DELETE: those that are terminating or are garbage, with
    /// their dependents and contents. A terminating object for which `is_skipped` is true is assumed to stay.
    pub fn leaving(&self, kinds: &Kinds, is_skipped: impl Fn(&Uid) -> bool) -> Vec<Uid> {
        let nodes = self.graph().nodes().filter(|node| !node.is_virtual() && !is_skipped(&node.uid()));
        let (terminating, others): (Vec<_>, Vec<_>) = nodes.partition(|node| node.is_being_deleted());
        let deletes = terminating.into_iter().map(|it| Action::Delete(it.uid(), self.policy_of(&it.uid())));
        let owned = others.into_iter().filter(|node| node.named_owners().next().is_some());
        self.predict(kinds, deletes.chain(owned.map(|it| Action::Check(it.uid()))).collect(), &[]).deleted
    }

    /// The default propagation policy of an object, which depends on its finalizers.
    pub fn policy_of(&self, uid: &Uid) -> Propagation {
        policy_of_finalizers(|finalizer| self.finalizers(uid).iter().any(|it| it == finalizer))
    }

    fn predict(&self, kinds: &Kinds, to_do: VecDeque<Action>, protected: &[Uid]) -> Preview {
        let mut cascade = Cascade {
            inventory: self,
            kinds,
            stages: HashMap::new(),
            to_do,
            unchecked: HashSet::new(),
            protected: protected.iter().cloned().collect(),
            waiting: Vec::new(),
            unblocking: HashSet::new(),
            released: HashSet::new(),
            preview: Preview::default(),
        };
        cascade.run();
        cascade.into_preview()
    }
}

/// The progress of an object's deletion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// The object is in foreground deletion.
    Waiting,
    /// The object is gone, and its dependents have lost their references to it.
    Orphaned,
    Gone,
}

enum Action {
    Delete(Uid, Propagation),
    /// An owner of this object has changed.
    Check(Uid),
}

struct Cascade<'a> {
    inventory: &'a Inventory,
    kinds: &'a Kinds,
    stages: HashMap<Uid, Stage>,
    to_do: VecDeque<Action>,
    /// The objects that have an [`Action::Check`] in `to_do`. One with a thousand owners needs only one.
    unchecked: HashSet<Uid>,
    protected: HashSet<Uid>,
    /// The objects in foreground deletion, owners first.
    waiting: Vec<Uid>,
    /// Objects whose owner references were made non-blocking to break an ownership cycle.
    unblocking: HashSet<Uid>,
    released: HashSet<Uid>,
    preview: Preview,
}

impl<'a> Cascade<'a> {
    fn run(&mut self) {
        loop {
            while let Some(action) = self.to_do.pop_front() {
                match action {
                    Action::Delete(uid, policy) => self.delete(&uid, policy),
                    Action::Check(uid) => self.check(&uid),
                }
            }
            if !self.finish_waiting() {
                return;
            }
        }
    }

    fn into_preview(mut self) -> Preview {
        let released = std::mem::take(&mut self.preview.released).into_iter();
        // Leave out dependents that were deleted later in the cascade, or were already terminating.
        let is_staying = |uid: &Uid| {
            !self.stages.contains_key(uid) && self.node(uid).is_some_and(|node| !node.is_being_deleted())
        };
        let staying = released.filter(is_staying);
        (self.preview.unknown, self.preview.released) = staying.partition(|uid| self.is_unknown(uid));
        let Cascade { waiting, mut preview, .. } = self;
        preview.blocked = {
            // Leave out objects that were already in foreground deletion.
            let deleted: HashSet<&Uid> = preview.deleted.iter().collect();
            waiting.into_iter().filter(|uid| deleted.contains(uid)).collect()
        };
        preview
    }

    /// Whether this object's survival depends on an owner whose existence is unknown.
    fn is_unknown(&self, uid: &Uid) -> bool {
        let Some(item) = self.node(uid).filter(|item| !item.is_malformed()) else { return false };
        // Orphaning keeps the object, whatever its other owners are (O1).
        if item.owners().any(|owner| self.orphans(owner, item)) {
            return false;
        }
        let mut is_unknown = false;
        for (reference, owner) in self.remaining_owners(item) {
            let is_served = self.kinds.resolve(&reference.api_version, &reference.kind).is_some();
            match self.class(item, &reference, owner) {
                Some(Class::Solid) if matches!(owner, OwnerState::Observed(_)) => return false,
                // The reference is unresolvable, so the garbage collector never deletes the object (D6).
                None if is_served => return false,
                Some(Class::Solid) | None => is_unknown = true,
                Some(_) => {}
            }
        }
        is_unknown
    }

    /// The item's owner references that remain after orphaning. Orphaning removes a reference by UID, even if the
    /// reference cannot be resolved.
    fn remaining_owners(&self, item: Node<'a>) -> impl Iterator<Item = (OwnerReference, OwnerState<'a>)> {
        let is_orphan = item.owners().any(|owner| self.orphans(owner, item));
        item.owner_states().filter(move |(reference, state)| {
            let uid = Uid::new(&reference.uid);
            // The patch that orphans the item also removes the references that were dangling or waiting before the
            // deletion (O1).
            let was_waiting =
                matches!(state, OwnerState::Observed(owner) if owner.is_in_foreground_deletion());
            let was_dangling = || {
                !self.stages.contains_key(&uid)
                    && self.class(item, reference, *state) == Some(Class::Dangling)
            };
            !(is_orphan
                && (self.node(&uid).is_some_and(|owner| self.orphans(owner, item))
                    || was_waiting
                    || was_dangling()))
        })
    }

    /// Whether `owner` is deleted with the Orphan policy, and is cluster-scoped or in the namespace of `dependent`.
    fn orphans(&self, owner: Node<'_>, dependent: Node<'_>) -> bool {
        self.stages.get(&owner.uid()) == Some(&Stage::Orphaned)
            && ["", dependent.namespace()].contains(&owner.namespace())
    }

    fn delete(&mut self, uid: &Uid, policy: Propagation) {
        if self.stages.contains_key(uid) || self.protected.contains(uid) {
            return;
        }
        self.preview.deleted.push(uid.clone());
        let Some(node) = self.node(uid) else { return };
        for (content, _) in self.inventory.contents(node) {
            let policy =
                if is_namespace(node) { Propagation::Background } else { self.inventory.policy_of(&content) };
            self.to_do.push_back(Action::Delete(content, policy));
        }
        match policy {
            Propagation::Background => self.remove(node, Stage::Gone),
            Propagation::Orphan => self.remove(node, Stage::Orphaned),
            Propagation::Foreground => {
                self.stages.insert(uid.clone(), Stage::Waiting);
                self.waiting.push(uid.clone());
                self.check_dependents_later(node);
            }
        }
    }

    fn remove(&mut self, node: Node<'a>, stage: Stage) {
        self.stages.insert(node.uid(), stage);
        for dependent in node.dependents() {
            if self.orphans(node, dependent) {
                self.release(dependent.uid());
            }
        }
        self.check_dependents_later(node);
        // An owner that was already in foreground deletion may be unblocked now. Let `finish_waiting` check it.
        let owners = node.owners().filter(|it| it.is_in_foreground_deletion());
        for owner in owners {
            if !self.stages.contains_key(&owner.uid()) {
                self.stages.insert(owner.uid(), Stage::Waiting);
                self.waiting.push(owner.uid());
            }
        }
    }

    fn check_dependents_later(&mut self, owner: Node<'a>) {
        for dependent in owner.dependents() {
            if self.unchecked.insert(dependent.uid()) {
                self.to_do.push_back(Action::Check(dependent.uid()));
            }
        }
    }

    fn release(&mut self, uid: Uid) {
        if self.released.insert(uid.clone()) {
            self.preview.released.push(uid);
        }
    }

    fn check(&mut self, uid: &Uid) {
        self.unchecked.remove(uid);
        let Some(node) = self.node(uid).filter(|_| !self.stages.contains_key(uid)) else { return };
        match self.verdict(node) {
            Verdict::Keep if !self.is_unknown(uid) => {}
            Verdict::Keep | Verdict::RemoveReferences(_) => self.release(uid.clone()),
            Verdict::Delete { policy, unblock } => {
                if unblock {
                    self.unblocking.insert(uid.clone());
                }
                self.to_do.push_back(Action::Delete(uid.clone(), policy));
            }
        }
    }

    /// Removes the objects in foreground deletion that nothing blocks any more. Returns whether there were any.
    fn finish_waiting(&mut self) -> bool {
        let mut blocked = Vec::new();
        let waiting = std::mem::take(&mut self.waiting);
        let count = waiting.len();
        // Iterate in reverse, so that dependents are removed before their owners. Then one pass is usually enough.
        let inventory = self.inventory;
        for node in waiting.iter().rev().filter_map(|uid| inventory.graph().get(uid)) {
            if node.blocking_dependents().any(|dependent| self.blocks(dependent, node)) {
                blocked.push(node);
            } else {
                self.remove(node, Stage::Gone);
            }
        }
        if blocked.len() == count {
            // No progress: each object is blocked by a cycle or by an object that is never deleted. The garbage
            // collector breaks cycles, so remove the objects that are blocked only by a cycle.
            let staying = self.blocked_by_others(&blocked);
            blocked.retain(|node| {
                let is_staying = staying.contains(&node.uid());
                if !is_staying {
                    self.remove(*node, Stage::Gone);
                }
                is_staying
            });
        }
        let is_changed = blocked.len() < count;
        // Prepend instead of assigning, because `remove` may have added objects to `self.waiting`.
        self.waiting.splice(0..0, blocked.into_iter().rev().map(Node::uid));
        is_changed
    }

    fn blocks(&self, dependent: Node<'a>, owner: Node<'a>) -> bool {
        let uid = dependent.uid();
        let keeps_reference =
            || self.remaining_owners(dependent).any(|(it, _)| Uid::new(&it.uid) == owner.uid());
        match self.stages.get(&uid) {
            Some(Stage::Gone | Stage::Orphaned) => false,
            Some(Stage::Waiting) => !self.unblocking.contains(&uid),
            // Another owner orphans the dependent, and that patch also removes the reference to `owner` (O1).
            None if !dependent.is_malformed() && !keeps_reference() => false,
            None => !matches!(self.verdict(dependent), Verdict::RemoveReferences(_)),
        }
    }

    /// The objects in `blocked` that wait, directly or transitively, for an object that is never deleted.
    fn blocked_by_others(&self, blocked: &[Node<'a>]) -> HashSet<Uid> {
        let mut found: HashSet<Uid> = HashSet::new();
        loop {
            let count = found.len();
            for node in blocked {
                let mut blocking =
                    node.blocking_dependents().filter(|it| self.blocks(*it, *node)).map(Node::uid);
                if blocking.any(|it| !self.stages.contains_key(&it) || found.contains(&it)) {
                    found.insert(node.uid());
                }
            }
            if found.len() == count {
                return found;
            }
        }
    }

    fn node(&self, uid: &Uid) -> Option<Node<'a>> {
        self.inventory.graph().get(uid)
    }

    fn verdict(&self, item: Node<'a>) -> Verdict {
        let owners = self.remaining_owners(item);
        let classes: Option<Vec<Class>> =
            owners.map(|(reference, owner)| self.class(item, &reference, owner)).collect();
        // The garbage collector does not touch an object that is malformed (S9) or has an unresolvable owner (D6, D7).
        let Some(classes) = classes.filter(|_| !item.is_malformed()) else { return Verdict::Keep };
        let is_waiting = |it: Node<'_>| self.stages.get(&it.uid()) == Some(&Stage::Waiting);
        verdict(&Facts {
            classes: &classes,
            has_dependents: item.local_dependents().next().is_some(),
            has_dependent_in_foreground_deletion: item
                .dependents()
                .filter(|it| it.namespace() == item.namespace())
                .any(is_waiting),
            finalizer_policy: self.inventory.policy_of(&item.uid()),
        })
    }

    /// Classifies an owner. An owner that was neither listed nor recorded as absent counts as existing. `None` if the
    /// garbage collector cannot resolve the reference.
    fn class(&self, item: Node<'_>, reference: &OwnerReference, owner: OwnerState<'_>) -> Option<Class> {
        let coordinate = reference.coordinate_in(item.namespace());
        // The garbage collector finds an observed owner even if the version in the reference is not served (D7).
        let OwnerReference { api_version, kind, name, .. } = reference;
        let is_found = |owner: Node<'_>| owner.is_found_by([api_version, kind, name], item.namespace());
        if !matches!(owner, OwnerState::Observed(owner) if is_found(owner)) {
            self.kinds.resource_at(&coordinate)?;
        }
        let owner = match owner {
            _ if self.inventory.is_absent(&coordinate) => return Some(Class::Dangling),
            OwnerState::Observed(owner) => owner,
            OwnerState::Virtual(_) | OwnerState::Absent | OwnerState::Unknown => return Some(Class::Solid),
        };
        // A reference with the right UID but a wrong kind, name or namespace is dangling.
        Some(match self.stages.get(&owner.uid()) {
            _ if !is_found(owner) => Class::Dangling,
            Some(Stage::Gone | Stage::Orphaned) => Class::Dangling,
            Some(Stage::Waiting) => Class::Waiting,
            None if owner.is_in_foreground_deletion() => Class::Waiting,
            None => Class::Solid,
        })
    }
}
