//! Keeps the metrics and the log of an instance true, whether it leads, stands by or only observes.

use super::Loop;
use crate::workers::drop_all_items;

impl Loop<'_> {
    /// Call this at each tick, after the check of the leadership.
    pub(super) fn update_reports(&self) {
        self.health.set_stalled_kinds(self.readers.stalled());
        self.health.set_standby(!self.is_leader);
        if !self.is_leader {
            drop_all_items(self.shared);
        }
    }
}
