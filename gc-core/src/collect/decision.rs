//! What an attempt knows about one object and each of its owners.

use std::time::Duration;

use gc_api::{MANY_OWNERS_THRESHOLD, ObjectMeta, OwnerReference, Propagation, Target, policy_of_finalizers};
use gc_graph::{Coordinate, Node, Uid};

use super::classify::Known;
use crate::{Class, FactSource, Facts, OwnerFact, Reason, State, Verdict, verdict};

/// How long an attempt may spend on further reads after it has found an owner in foreground deletion. If it takes
/// longer, it removes the item's references to absent owners instead of deleting the item (D9). The next attempt then
/// has fewer owners to read.
const WAITING_DELAY_MAX: Duration = Duration::from_secs(2);

/// The node as it was when the attempt began.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Item {
    pub coordinate: Coordinate,
    pub target: Target,
    pub is_virtual: bool,
}

/// An object, and what the attempt has decided about it so far.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Decision {
    pub item: Item,
    pub live: ObjectMeta,
    pub source: Source,
    /// The classes of the owner references that were classified so far, in order.
    pub classes: Vec<Class>,
    /// The source and time of each entry in `classes`.
    pub facts: Vec<OwnerFact>,
    /// [`Verdict::Keep`] until all references are classified.
    pub verdict: Verdict,
    /// True if a read found an owner that the graph has only as a virtual node at a wrong coordinate. That coordinate
    /// comes from another dependent's reference. The graph could miss this owner's deletion, so the item must be
    /// retried.
    pub has_untracked_owner: bool,
    /// Whether an owner was orphaning the object, or had orphaned it, when the decision began.
    pub is_orphaned: bool,
    /// Whether an owner counts as existing only because it cannot be read.
    pub has_unreadable_owner: bool,
    /// True after a read contradicted the graph about an existing owner. The remaining owners are then read too, until
    /// one is found that keeps the item alive.
    pub is_graph_stale: bool,
}

/// Where an object's metadata comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Source {
    /// The graph, which may be stale. This is sufficient for a delete, which the server refuses if the object has
    /// changed (D15), but not for other writes.
    Graph,
    /// A read by this attempt.
    Read,
}

impl Decision {
    pub(super) fn new(state: &State, item: Item, live: ObjectMeta, source: Source) -> Decision {
        Decision {
            is_orphaned: live.owner_references.iter().any(|it| state.is_orphaned(it, &item.target.namespace)),
            item,
            live,
            source,
            classes: Vec::new(),
            facts: Vec::new(),
            verdict: Verdict::Keep,
            has_untracked_owner: false,
            has_unreadable_owner: false,
            is_graph_stale: false,
        }
    }

    pub(super) fn namespace(&self) -> &str {
        &self.item.target.namespace
    }

    /// The owner references that were classified so far.
    fn classified(&self) -> impl Iterator<Item = (&OwnerReference, Class, &OwnerFact)> {
        let classified = self.live.owner_references.iter().zip(&self.classes).zip(&self.facts);
        classified.map(|((reference, class), fact)| (reference, *class, fact))
    }

    /// What is known about the owner in a reference without another request.
    pub(super) fn classify_reference(&self, state: &State, reference: &OwnerReference) -> Known {
        let (namespace, references) = (self.namespace(), &self.live.owner_references);
        let checked = if references.len() <= MANY_OWNERS_THRESHOLD { &references[..] } else { &[] };
        // Orphaning removes every reference with the owner's UID, even one with a wrong name or kind. So classify all
        // references with that UID as orphaned. Otherwise the attempt could rely on a wrong reference to keep the item
        // alive, although orphaning is about to remove that reference.
        if checked.iter().any(|it| it.uid == reference.uid && state.is_orphaned(it, namespace)) {
            return Known::Class(Class::Orphaned);
        }
        match state.classify(reference, namespace, self.source == Source::Graph) {
            Known::Class(Class::Solid) if self.is_graph_stale => {
                state.classify_without_graph(reference, namespace)
            }
            // The item is being orphaned, so read this other owner in any version that is served. If the owner is gone,
            // its reference must be removed too. Otherwise the item would be deleted as soon as a watch reported that
            // owner's deletion.
            Known::KindNotServed if self.is_orphaned => {
                state.owner_target(reference, namespace).map_or(Known::KindNotServed, Known::NeedsRead)
            }
            known => known,
        }
    }

    /// Computes the verdict, once all owner references are classified.
    pub(super) fn conclude(&mut self, state: &State) {
        self.keep_orphaned_dependents(state);
        let node = state.graph().get(&self.item.coordinate.uid);
        let finalizer_policy = policy_of_finalizers(|finalizer| self.live.has_finalizer(finalizer));
        // If a resource is only listed by namespace and not watched (S11), its new objects are missing from the graph
        // until the next list. Assume that some of them are dependents of the item. The item is then deleted with the
        // Foreground policy and waits for that list.
        let may_have_unseen_dependents = finalizer_policy != Propagation::Orphan
            && self.classes.contains(&Class::Waiting)
            && state.watches.is_any_listed_by_namespace();
        self.verdict = verdict(&Facts {
            classes: &self.classes,
            has_dependents: node.is_some_and(|it| it.local_dependents().next().is_some())
                || may_have_unseen_dependents,
            has_dependent_in_foreground_deletion: node.is_some_and(may_be_in_a_cycle),
            finalizer_policy,
        });
    }

    /// The reference to the first owner that exists.
    pub(super) fn solid_owner(&self) -> Option<&OwnerReference> {
        self.classified().find(|(_, class, _)| *class == Class::Solid).map(|(reference, ..)| reference)
    }

    /// The facts about the owners, as the reason for a write request.
    pub(super) fn reason(&self) -> Reason<'_> {
        Reason::Owners(&self.live.owner_references, &self.classes, &self.facts)
    }

    /// The index of the existing owner that a read must confirm before a reference to an orphaning or waiting owner is
    /// removed. `None` if an owner is unreadable, because the reference to that owner stays and keeps the item alive.
    ///
    /// If the existing owner were in fact gone, the patch would turn an orphaned item into garbage (O1), or let the
    /// waiting owner be deleted too early (D3).
    pub(super) fn owner_to_confirm(&self) -> Option<usize> {
        let is_at_risk = self.classes.iter().any(|class| matches!(class, Class::Orphaned | Class::Waiting));
        let solid = self.classes.iter().position(|class| *class == Class::Solid);
        solid.filter(|_| is_at_risk && !self.has_unreadable_owner)
    }

    /// Whether an owner was found absent or waiting so far. A restore from a backup can make such a fact wrong (S7).
    pub(super) fn has_expiring_facts(&self) -> bool {
        self.classified().any(|(_, class, fact)| match class {
            Class::Solid => false,
            // If the source is not `Watch`, the owner was found absent or waiting, and then `owner_read` or
            // `keep_orphaned_dependents` classified it as orphaned.
            Class::Orphaned => fact.source != FactSource::Watch,
            Class::Dangling | Class::Waiting => true,
        })
    }

    /// Counts the next owner as existing, although it cannot be read. Its reference stays and keeps the object alive.
    /// This lets another owner finish orphaning the object, instead of being blocked by the unreadable one (O1).
    ///
    /// If the owner was last seen absent or in foreground deletion, its reference goes too. That fact is too old for a
    /// deletion, but the reference would make the orphan garbage as soon as the owner can be read.
    pub(super) fn add_unreadable(&mut self, state: &State) {
        let reference = self.live.owner_references.get(self.classes.len());
        if reference.is_some_and(|it| state.was_last_seen_going(it, self.namespace())) {
            return self.add(Class::Orphaned, FactSource::Watch, state.now());
        }
        self.add(Class::Solid, OwnerFact::UNREADABLE.source, OwnerFact::UNREADABLE.since);
        self.has_unreadable_owner = true;
    }

    /// The indexes of the references to absent owners, if another owner was found in foreground deletion more than
    /// `WAITING_DELAY_MAX` ago. That owner may have changed its policy since then, so the caller removes these
    /// references instead of deleting the item.
    pub(super) fn dangling_after_slow_reads(&self, now: Duration) -> Option<Vec<usize>> {
        let is_old = |fact: &OwnerFact| fact.since + WAITING_DELAY_MAX < now;
        self.classified().find(|(_, class, fact)| *class == Class::Waiting && is_old(fact))?;
        let is_dangling = |i: &usize| self.classes[*i] == Class::Dangling;
        let dangling: Vec<usize> = (0..self.classes.len()).filter(is_dangling).collect();
        (!dangling.is_empty()).then_some(dangling)
    }

    /// Whether an owner was in foreground deletion when it was read, but has another policy now according to the graph.
    /// Reading the remaining owners can take minutes, and a second DELETE can change the policy during that time.
    pub(super) fn has_stopped_waiting(&self, state: &State) -> bool {
        let has_other_policy =
            |it: Node<'_>| !it.is_virtual() && it.is_being_deleted() && !it.is_in_foreground_deletion();
        self.classified().any(|(reference, class, fact)| {
            class == Class::Waiting
                && !state.clock.is_waiting_recent(fact.since)
                && state.graph().get(&Uid::new(&reference.uid)).is_some_and(has_other_policy)
        })
    }

    /// Marks an owner as `Orphaned` if gc-daemon learned, while this attempt was reading, that the owner was deleted
    /// with the Orphan policy. Its dependents must survive even if the owner is gone (kubernetes/kubernetes#131307).
    fn keep_orphaned_dependents(&mut self, state: &State) {
        let namespace = &self.item.target.namespace;
        for (class, reference) in self.classes.iter_mut().zip(&self.live.owner_references) {
            if matches!(class, Class::Dangling | Class::Waiting)
                && (state.is_orphaned(reference, namespace)
                    || state.orphan_record.has(&Uid::new(&reference.uid), namespace))
            {
                *class = Class::Orphaned;
            }
        }
    }

    pub(super) fn add(&mut self, class: Class, source: FactSource, since: Duration) {
        self.is_graph_stale &= class != Class::Solid;
        self.classes.push(class);
        self.facts.push(OwnerFact { source, since });
    }
}

/// Whether `node` has a dependent that is in foreground deletion and could also own `node`, directly or indirectly
/// (D9). Only dependents in the same namespace count, because a namespaced object cannot own a cluster-scoped one.
fn may_be_in_a_cycle(node: Node<'_>) -> bool {
    node.dependents().any(|it| it.is_in_foreground_deletion() && it.namespace() == node.namespace())
}
