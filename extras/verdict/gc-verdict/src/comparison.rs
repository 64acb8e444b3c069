//! The inputs of the comparison: the decisions of attempts, and the events of watches (R4b).

use std::time::Duration;

use gc_api::{ApiResource, MetaBatch, MetaRef, WatchEvent};
use gc_core::{Reason, State};
use gc_fair::Ending;
use gc_fair::memory::shorten;
use gc_graph::{Node, SourceId, Uid};

use crate::decisions::{Decision, Decisions};
use crate::deletions::{Deletions, Seen};
use crate::patches::Patches;

/// What a dry run has decided, and what others have deleted meanwhile. All times have the same arbitrary origin.
#[derive(Debug, Default)]
pub struct Comparison {
    pub(crate) decisions: Decisions,
    pub(crate) deletions: Deletions,
    pub(crate) patches: Patches,
    /// The number of dependents whose deletion only a relist has shown. Their last owner references are unknown.
    pub(crate) unwatched: usize,
}

impl Comparison {
    /// Records that an attempt has decided to delete an object.
    pub fn would_delete(&mut self, now: Duration, state: &State, resource: &ApiResource, uid: &Uid) {
        if self.decisions.get(uid) != Some(&Decision::Delete) {
            *self.decisions.resources.entry(resource.to_string()).or_default() += 1;
        }
        self.decisions.set(now, state.graph(), uid, Some(Decision::Delete));
        self.deletions.forget(uid);
    }

    /// Records that an attempt has decided to patch an object.
    pub fn would_patch(&mut self, now: Duration, uid: &Uid, reason: Reason<'_>) {
        self.patches.add(now, uid, reason);
    }

    /// Records how an attempt to delete an object has ended.
    pub fn attempt_ended(&mut self, now: Duration, state: &State, uid: &Uid, ending: &Ending) {
        let is_orphaned = |node: Node<'_>| {
            node.owner_references().any(|it| state.is_uid_orphaned(&Uid::new(&it.uid), node.namespace()))
        };
        let is_protected =
            |node: Node<'_>| node.is_malformed() || is_orphaned(node) || state.hold_of(uid).is_some();
        let decision = match ending {
            _ if state.graph().get(uid).is_some_and(is_protected) => Some(Decision::Leave),
            Ending::Finished(_) | Ending::Polled(_) => None,
            Ending::Postponed(_, reason) | Ending::Blocked(_, reason) => {
                Some(Decision::Postponed(shorten(reason).into()))
            }
            Ending::Failed(failure) => Some(Decision::Failed(shorten(&failure.reason).into())),
        };
        self.decisions.set(now, state.graph(), uid, decision);
    }

    /// Records the deletions in a watch event. Call this before the event is applied to the state.
    pub fn observe(&mut self, now: Duration, state: &State, source: SourceId, event: &WatchEvent<MetaBatch>) {
        let Some(resource) = state.watches().resource(source) else { return };
        let graph = state.graph();
        let living = |meta: &MetaRef<'_>| graph.get_by_text(meta.uid).filter(|node| is_living(*node));
        match event {
            WatchEvent::Applied(objects) | WatchEvent::Deleted(objects) => objects.for_each(|meta| {
                let seen = Seen { resource, meta: &meta, is_gone: matches!(event, WatchEvent::Deleted(_)) };
                if !seen.is_gone && !meta.being_deleted {
                    return;
                }
                self.deletions.observe_departure(now, &seen);
                if let Some(node) = living(&meta) {
                    self.decisions.note_deletion(now, &node.uid());
                    self.deletions.begin(now, state, node, &seen, self.decisions.get(&node.uid()));
                }
            }),
            WatchEvent::Listed(objects) => objects.for_each(|meta| {
                if meta.being_deleted {
                    // The deletion began at an unknown earlier version.
                    let meta = &MetaRef { resource_version: "0", ..meta };
                    self.deletions.observe_departure(now, &Seen { resource, meta, is_gone: false });
                    living(meta).into_iter().for_each(|node| self.note_unwatched(now, node));
                }
            }),
            WatchEvent::ListDone(_) => {
                let missing = graph.unlisted(source).filter(|node| is_living(*node));
                missing.for_each(|node| self.note_unwatched(now, node));
            }
            _ => {}
        }
    }

    fn note_unwatched(&mut self, now: Duration, node: Node<'_>) {
        let uid = node.uid();
        self.decisions.note_deletion(now, &uid);
        if node.named_owners().next().is_some() && self.decisions.get(&uid) != Some(&Decision::Delete) {
            self.unwatched += 1;
        }
    }

    /// Call this about once per second.
    pub fn tick(&mut self, now: Duration, state: &State) {
        self.deletions.tick(now, state);
        self.patches.prune(state.graph());
    }

    /// The number of objects that the dry run would have deleted, and that are still garbage.
    pub fn garbage_len(&mut self, state: &State) -> usize {
        self.decisions.prune(state.graph());
        let remaining = self.decisions.fates(state).remaining;
        remaining.iter().filter(|it| *it.decision == Decision::Delete && !it.is_kept).count()
    }
}

fn is_living(node: Node<'_>) -> bool {
    !node.is_virtual() && !node.is_being_deleted()
}
