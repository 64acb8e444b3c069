//! What the dry run has decided about objects, and what has become of them.

use std::collections::BTreeMap;
use std::time::Duration;

use gc_core::State;
use gc_graph::{Graph, Node, Uid};
use hashbrown::HashMap;

/// The time that another collector gets to delete an object. The built-in one needs up to 30 s to discover a new kind.
pub(crate) const PATIENCE: Duration = Duration::from_secs(60);
/// A collector that needs longer than this for an object has a backlog.
const PROMPT: Duration = Duration::from_secs(10);
/// A smaller map is pruned only when it is read.
const PRUNE_LEN_MIN: usize = 1024;

/// What gc-daemon would do with an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    Delete,
    /// It would leave the object, although the built-in collector may delete it.
    Leave,
    /// The last attempt has failed, for this reason.
    Failed(String),
    /// The last attempt was postponed, for this reason.
    Postponed(String),
}

/// The decisions about objects that still exist. Of the garbage that is gone, only the number is kept.
#[derive(Debug, Default)]
pub(crate) struct Decisions {
    /// Each decision with the time at which it was first made.
    objects: HashMap<Uid, (Duration, Decision)>,
    len_after_pruning: usize,
    gone: usize,
    /// The number of objects that gc-daemon would have deleted, by resource.
    pub resources: BTreeMap<String, usize>,
    /// When others last deleted an object that had waited for longer than [`PROMPT`].
    backlog_seen_at: Duration,
}

/// What has become of the objects of [`Decisions`].
#[derive(Debug, Default)]
pub(crate) struct Fates<'a> {
    /// The garbage that is gone.
    pub gone: usize,
    /// The garbage that somebody else has deleted, and that waits for a finalizer or its grace period.
    pub terminating: usize,
    /// The objects that nobody has deleted, the oldest first.
    pub remaining: Vec<Remaining<'a>>,
}

/// An object that nobody has deleted.
#[derive(Debug)]
pub(crate) struct Remaining<'a> {
    pub node: Node<'a>,
    pub since: Duration,
    pub decision: &'a Decision,
    /// Whether an owner that exists keeps the object now, or it has no owner references any more.
    pub is_kept: bool,
    /// Until then, another collector may still be about to delete it.
    pub due: Duration,
}

impl Decisions {
    pub(crate) fn get(&self, uid: &Uid) -> Option<&Decision> {
        self.objects.get(uid).map(|(_, decision)| decision)
    }

    /// Records the outcome of an attempt; `None` if there is nothing to compare. A DELETE cannot be taken back, so
    /// nothing replaces [`Decision::Delete`].
    pub(crate) fn set(&mut self, now: Duration, graph: &Graph, uid: &Uid, decision: Option<Decision>) {
        let before = self.get(uid);
        if before == Some(&Decision::Delete) || before == decision.as_ref() {
            return;
        }
        match decision {
            Some(decision) => self.objects.insert(uid.clone(), (now, decision)),
            None => self.objects.remove(uid),
        };
        // Even if nobody reads it, the map stays within twice the size of the graph.
        if PRUNE_LEN_MIN.max(2 * self.len_after_pruning) <= self.objects.len() {
            self.prune(graph);
        }
    }

    /// Records that somebody has begun to delete an object.
    pub(crate) fn note_deletion(&mut self, now: Duration, uid: &Uid) {
        if let Some((since, Decision::Delete | Decision::Leave)) = self.objects.get(uid)
            && *since + PROMPT < now
        {
            self.backlog_seen_at = now;
        }
    }

    /// Forgets the objects that are gone.
    pub(crate) fn prune(&mut self, graph: &Graph) {
        self.objects.retain(|uid, (_, decision)| {
            // Of a virtual node, only the references of its dependents are left. Attempts also read such owners.
            let is_attempted = matches!(decision, Decision::Failed(_) | Decision::Postponed(_));
            let exists = graph.get(uid).is_some_and(|node| is_attempted || !node.is_virtual());
            self.gone += usize::from(!exists && *decision == Decision::Delete);
            exists
        });
        self.objects.shrink_to_fit();
        self.len_after_pruning = self.objects.len();
    }

    /// Until when another collector may still be about to do what the dry run has decided at `since`.
    pub(crate) fn due(&self, since: Duration) -> Duration {
        self.backlog_seen_at.max(since) + PATIENCE
    }

    /// Call [`Decisions::prune`] first.
    pub(crate) fn fates<'a>(&'a self, state: &'a State) -> Fates<'a> {
        let mut fates = Fates { gone: self.gone, ..Fates::default() };
        for (uid, (since, decision)) in &self.objects {
            let Some(node) = state.graph().get(uid) else { continue };
            if node.is_being_deleted() {
                fates.terminating += usize::from(*decision == Decision::Delete);
                continue;
            }
            // The attempt has found a virtual owner absent, which the graph may not know yet.
            let has_keeper = state.graph().kept_by(uid).iter().any(|owner| !owner.is_virtual());
            fates.remaining.push(Remaining {
                node,
                since: *since,
                decision,
                is_kept: has_keeper || node.named_owners().next().is_none(),
                due: self.due(*since),
            });
        }
        fates.remaining.sort_unstable_by_key(|it| (it.since, it.node.namespace(), it.node.name()));
        fates
    }
}
