//! Remembers the objects that a dry run would have deleted, and finds out what has become of them (R4b).

use std::sync::Mutex;
use std::time::Instant;

use gc_core::State;
use gc_graph::{Node, Uid};
use gc_threads::lock;
use hashbrown::HashMap;

/// A smaller map is pruned only when it is read.
const PRUNE_LEN_MIN: usize = 1024;

/// The garbage that a dry run has found. Its methods lock the state, so their callers must not hold that lock.
#[derive(Debug, Default)]
pub(crate) struct Garbage(Mutex<Found>);

#[derive(Debug, Default)]
struct Found {
    /// When each object would first have been deleted. Of the objects that are gone, only their number is kept.
    since: HashMap<Uid, Instant>,
    gone: usize,
    len_after_pruning: usize,
}

/// What the watches show of an object that the dry run would have deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    Gone,
    /// Somebody else has deleted it, and it waits for a finalizer or its grace period.
    Terminating,
    /// It is still garbage.
    Stays,
    /// It is no garbage any more, because it was released or adopted.
    Kept,
}

/// The fates of all objects that the dry run would have deleted.
#[derive(Debug, Default)]
pub(crate) struct Fates {
    pub gone: usize,
    pub terminating: usize,
    /// The objects that nobody has deleted, in no order.
    pub left: Vec<Left>,
}

/// An object whose fate is [`Fate::Stays`] or [`Fate::Kept`].
#[derive(Debug)]
pub(crate) struct Left {
    pub uid: Uid,
    pub since: Instant,
    pub fate: Fate,
}

impl Garbage {
    pub(crate) fn add(&self, state: &Mutex<State>, uid: &Uid, now: Instant) {
        let mut found = lock(&self.0);
        found.since.entry(uid.clone()).or_insert(now);
        // Even if nobody reads it, the map stays within twice the size of the graph.
        if PRUNE_LEN_MIN.max(2 * found.len_after_pruning) <= found.since.len() {
            found.prune(state);
        }
    }

    pub(crate) fn fates(&self, state: &Mutex<State>) -> Fates {
        lock(&self.0).prune(state)
    }
}

impl Found {
    /// Forgets the objects that are gone.
    fn prune(&mut self, state: &Mutex<State>) -> Fates {
        let mut fates = Fates { gone: self.gone, ..Fates::default() };
        self.since.retain(|uid, &mut since| {
            // The lock is taken for each object, so that a large backlog does not stall the event loop.
            let fate = lock(state).graph().get(uid).map_or(Fate::Gone, fate_of);
            match fate {
                Fate::Gone => fates.gone += 1,
                Fate::Terminating => fates.terminating += 1,
                Fate::Stays | Fate::Kept => fates.left.push(Left { uid: uid.clone(), since, fate }),
            }
            fate != Fate::Gone
        });
        self.since.shrink_to_fit();
        self.gone = fates.gone;
        self.len_after_pruning = self.since.len();
        fates
    }
}

fn fate_of(node: Node<'_>) -> Fate {
    let has_references = node.owner_references().next().is_some();
    if node.is_virtual() {
        // Only the references of its dependents are left.
        Fate::Gone
    } else if node.is_being_deleted() {
        Fate::Terminating
    } else if has_references
        && node.owners().all(|owner| owner.is_virtual() || owner.is_in_foreground_deletion())
    {
        Fate::Stays
    } else {
        Fate::Kept
    }
}
