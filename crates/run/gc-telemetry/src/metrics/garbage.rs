//! Counts the garbage that a dry run has found, and that no other collector has deleted yet.

use std::fmt;
use std::sync::{Arc, Mutex};

use gc_core::State;
use gc_graph::{Node, Uid};
use gc_threads::lock;
use hashbrown::HashSet;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;

use super::page::Page;

/// A smaller set is pruned only by a scrape.
const PRUNE_LEN_MIN: usize = 1024;

/// Clones refer to the same data.
#[derive(Clone, Debug)]
pub(super) struct Garbage {
    state: Arc<Mutex<State>>,
    found: Arc<Mutex<Found>>,
}

#[derive(Debug, Default)]
struct Found {
    uids: HashSet<Uid>,
    len_after_pruning: usize,
}

impl Garbage {
    pub(super) fn new(state: Arc<Mutex<State>>) -> Garbage {
        Garbage { state, found: Arc::default() }
    }

    pub(super) fn add(&self, uid: &Uid) {
        let mut found = lock(&self.found);
        found.uids.insert(uid.clone());
        // Even if nobody scrapes, the set stays within twice the size of the graph.
        if PRUNE_LEN_MIN.max(2 * found.len_after_pruning) <= found.uids.len() {
            self.prune(&mut found);
        }
    }

    fn prune(&self, found: &mut Found) {
        // The lock is taken for each object, so that a large backlog does not stall the event loop.
        found.uids.retain(|uid| lock(&self.state).graph().get(uid).is_some_and(is_still_garbage));
        found.uids.shrink_to_fit();
        found.len_after_pruning = found.uids.len();
    }
}

/// False once the object was deleted, released or adopted.
fn is_still_garbage(node: Node<'_>) -> bool {
    !node.is_being_deleted()
        && node.owner_references().next().is_some()
        && node.owners().all(|owner| owner.is_virtual() || owner.is_in_foreground_deletion())
}

impl Collector for Garbage {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut found = lock(&self.found);
        self.prune(&mut found);
        let help = "Objects that --dry-run would have deleted, and that nobody else has deleted yet";
        Page(encoder).gauge("gc_dry_run_garbage_objects", help, found.uids.len())
    }
}
