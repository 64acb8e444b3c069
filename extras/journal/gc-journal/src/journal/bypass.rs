//! Recognizes deletions that no garbage collector has made, although the owners of the object were gone.

use std::time::Duration;

use gc_core::State;
use gc_graph::Uid;

use super::moment::PROVEN_LAG_MAX;
use super::{Entry, Journal};

impl Journal {
    /// Says whether this instance is the cluster's garbage collector from `now` on. A standby and a dry run are not:
    /// they cannot tell the collector's deletions from those of other clients.
    pub fn set_collecting(&mut self, now: Duration, is_collecting: bool) {
        self.collecting_since = is_collecting.then(|| self.collecting_since.unwrap_or(now));
    }

    /// Whether another client has deleted an object while this instance was the garbage collector, other than with its
    /// namespace or its CRD.
    pub fn has_bypassed_collector(&self, uid: &Uid) -> bool {
        self.deletion_entry(uid).is_some_and(|entry| entry.is_bypass && self.container_of(entry).is_none())
    }

    /// The value of [`Entry::is_bypass`] for a deletion that this instance has not requested.
    pub(super) fn judge_bypass(&mut self, state: &State, entry: &Entry) -> bool {
        let Some(since) = self.collecting_since.filter(|_| !entry.owners.is_empty()) else { return false };
        if state.hold_of(&entry.uid).is_some() {
            return true;
        }
        if entry.is_late {
            return false;
        }
        if self.container_of(entry).is_some() {
            return true;
        }
        let deleted_at = |uid: &Uid| self.deleted_at(uid).map(|(moment, _)| moment.at);
        let times: Option<Vec<Duration>> = entry.owners.iter().map(|it| deleted_at(&it.uid)).collect();
        let Some(garbage_since) = times.into_iter().flatten().max() else { return false };
        // For a while, the deletion may be that of a second collector, of the previous leader, or of a request whose
        // entry was evicted. A second collector that works through a large cascade prolongs this time.
        let doubt = garbage_since.max(since).max(self.complete_since()).max(self.last_race);
        let is_bypass = doubt + PROVEN_LAG_MAX < entry.at;
        if !is_bypass {
            self.last_race = entry.at;
        }
        is_bypass
    }
}
