//! The limits that the garbage collector's workers share.

use gc_queue::Snapshot;
use gc_telemetry::sources::Scheduler;

use crate::backlog::Backlog;
use crate::scheduler::SharedScheduler;
use crate::searches::WaitingOwners;
use crate::settings::Settings;

/// Limits the requests and the searches of the garbage collector.
#[derive(Debug)]
pub struct Scheduling {
    pub(crate) scheduler: SharedScheduler,
    /// Owners that are deleted with the Orphan policy and wait until their dependents have been listed.
    pub(crate) waiting_owners: WaitingOwners,
    pub(crate) delete_backlog: Backlog,
    pub(crate) orphan_backlog: Backlog,
}

impl Scheduling {
    pub(crate) fn new(settings: &Settings) -> Scheduling {
        Scheduling {
            scheduler: SharedScheduler::new(settings.concurrent_gc_syncs),
            waiting_owners: WaitingOwners::default(),
            delete_backlog: Backlog::default(),
            orphan_backlog: Backlog::default(),
        }
    }
}

impl Scheduler for Scheduling {
    fn owners_waiting_for_search(&self) -> usize {
        self.waiting_owners.len()
    }

    fn unanswering_resources(&self) -> usize {
        self.scheduler.lock().broken_resources(self.scheduler.now())
    }

    fn count_backlogs(&self, to_delete: &mut Snapshot, to_orphan: &mut Snapshot) {
        self.delete_backlog.count_in(to_delete);
        self.orphan_backlog.count_in(to_orphan);
    }
}
