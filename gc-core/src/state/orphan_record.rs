//! The state's interface to the caller that stores the [orphan record](crate::orphan_record).

use std::time::Duration;

use gc_graph::Effect;

use super::State;
use crate::orphan_record::{RecordEvent, RecordRequest, Sweep, View};

impl State {
    /// The read or write that the stored record needs now.
    pub fn record_request(&self) -> Option<RecordRequest> {
        self.orphan_record.request(self.now())
    }

    /// Whether deletions wait until the stored record has been read.
    pub fn is_record_unread(&self) -> bool {
        self.orphan_record.is_unread()
    }

    /// The number of owners in the record.
    pub fn recorded_len(&self) -> usize {
        self.orphan_record.len()
    }

    /// When the next sweep is due. `None` if no owner needs one.
    pub fn next_sweep(&self) -> Option<Duration> {
        self.orphan_record.next_sweep(&self.sweep_view())
    }

    /// The sweep that is due now. Run it only while attempts may start, because it lists the kinds that are known.
    pub fn due_sweep(&self) -> Option<Sweep> {
        self.orphan_record.due_sweep(&self.sweep_view())
    }

    /// Whether no sweep, release or request is due for the record. After [`RecordEvent::Closing`], the caller may then
    /// stop.
    pub fn is_record_settled(&self) -> bool {
        self.next_sweep().is_none_or(|due| self.now() < due)
            && !self.orphan_record.has_missed()
            && self.record_request().is_none()
    }

    /// Applies an event, and queues the owners that have waited for it.
    pub fn apply_record_event(&mut self, event: &RecordEvent, effects: &mut Vec<Effect>) {
        let mut record = std::mem::take(&mut self.orphan_record);
        record.apply(event, &self.sweep_view(), effects);
        self.orphan_record = record;
    }

    fn sweep_view(&self) -> View<'_> {
        View {
            graph: &self.graph,
            watches: &self.watches,
            now: self.now(),
            orphan_wait_limit: self.options.orphan_wait_limit,
        }
    }
}
