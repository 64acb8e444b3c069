//! The limits that the garbage collector's workers share.

use std::sync::Mutex;
use std::time::Instant;

use gc_graph::Uid;
use gc_queue::Snapshot;
use gc_telemetry::sources::Scheduler;
use gc_threads::lock;
use gc_workers::Signal;

use crate::backlog::Backlog;
use crate::condition::Condition;
use crate::open_files;
use crate::searches::WaitingOwners;
use crate::settings::Settings;

/// Limits the requests and the searches of the garbage collector.
#[derive(Debug)]
pub struct Scheduling {
    pub(crate) scheduler: Mutex<gc_fair::Scheduler<Uid>>,
    request_changed: Condition,
    write_slot_freed: Condition,
    owner_read: Condition,
    /// The origin of the scheduler's time.
    start: Instant,
    /// Owners that are deleted with the Orphan policy and wait until their dependents have been listed.
    pub(crate) waiting_owners: WaitingOwners,
    pub(crate) delete_backlog: Backlog,
    pub(crate) orphan_backlog: Backlog,
}

impl Scheduling {
    pub(crate) fn new(settings: &Settings, start: Instant) -> Scheduling {
        let workers = settings.concurrent_gc_syncs;
        // Without additional connections, the threads use those that the workers leave.
        let connections = open_files::for_slow_releases(open_files::limit(), workers);
        Scheduling {
            scheduler: Mutex::new(gc_fair::Scheduler::new(workers, connections.max(workers))),
            request_changed: Condition::default(),
            write_slot_freed: Condition::default(),
            owner_read: Condition::default(),
            start,
            waiting_owners: WaitingOwners::default(),
            delete_backlog: Backlog::default(),
            orphan_backlog: Backlog::default(),
        }
    }

    /// Wakes the workers that wait for `signal` with the lock of the scheduler.
    pub(crate) fn condition(&self, signal: Signal) -> &Condition {
        match signal {
            Signal::RequestChanged => &self.request_changed,
            Signal::WriteSlotFreed => &self.write_slot_freed,
            Signal::OwnerRead => &self.owner_read,
        }
    }
}

impl Scheduler for Scheduling {
    fn owners_waiting_for_search(&self) -> usize {
        self.waiting_owners.len()
    }

    fn unanswering_resources(&self) -> usize {
        lock(&self.scheduler).broken_resources(self.start.elapsed())
    }

    fn count_backlogs(&self, to_delete: &mut Snapshot, to_orphan: &mut Snapshot) {
        self.delete_backlog.count_in(to_delete);
        self.orphan_backlog.count_in(to_orphan);
    }
}
