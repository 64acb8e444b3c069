//! Applies watch events to the graph, in batches.

use std::time::{Duration, Instant};

use crossbeam_channel::Receiver;
use gc_core::watches::Input;
use gc_queue::Snapshot;
use gc_telemetry::observer::Event;
use gc_threads::lock;

use super::Loop;
use super::readers::Received;

/// The event loop releases the state lock after it has applied this many objects, so that workers are not starved.
const OBJECTS_AT_ONCE: usize = 128;
/// Once this many effects are buffered, they are flushed to the queues before the next event (F3). A single event can
/// produce an effect for every dependent of its object.
const EFFECTS_AT_ONCE: usize = 4_096;

impl Loop<'_> {
    /// Applies `first` and a limited number of queued watch events, and takes the state lock only once for all of them.
    pub(super) fn handle_events(&mut self, first: Received, events: &Receiver<Received>) {
        let mut state = self.shared.state();
        let mut received_metrics = lock(&self.shared.changes.received);
        let mut last = Instant::now();
        let (mut next, mut objects) = (Some(first), 0);
        while let Some(received) = next {
            let (count, is_large) = (received.count(), received.is_large());
            let Received { at, monitor, event } = received;
            let waited = last.saturating_duration_since(at);
            self.context.metrics.watch_lag.observe(&event, last);
            if Some(monitor) == self.lease_monitor && !self.is_leader {
                self.election.iter().for_each(|election| election.handle_event(&event));
            }
            if Some(monitor) == self.lease_monitor
                && let Some(record) = &self.orphan_record
            {
                record.handle_event(&event);
            }
            // Observers get no events of a stopped watch: another resource may have reused its source ID.
            if self.builder.monitors().get(monitor).is_some() {
                self.context.observers.notify(&Event::Watch {
                    state: &state,
                    source: monitor.source,
                    event: &event,
                });
            }
            let received_at = at.saturating_duration_since(self.shared.start);
            let input = Input::Watch { monitor, received_at, event };
            state.apply_input(&mut self.builder, &input, &mut self.output);
            let began = std::mem::replace(&mut last, Instant::now());
            record_metrics(&mut received_metrics, count, waited, last.saturating_duration_since(began));
            self.shared.report_applied(&state, &input);
            if let Input::Watch { event, .. } = input {
                self.readers.reuse(event);
            }
            if is_large {
                self.readers.release_large_event();
            }
            objects += count;
            let is_full = OBJECTS_AT_ONCE <= objects || EFFECTS_AT_ONCE <= self.output.effects.len();
            next = if is_full { None } else { events.try_recv().ok() };
        }
        drop(received_metrics);
        if !self.builder.is_collecting() {
            // Pause before unlocking the state, so that no worker decides on stale data (S7).
            self.shared.pause.begin();
        }
        drop(state);
        self.apply_output();
    }
}

/// Updates the queue metrics for a watch event with `count` objects.
fn record_metrics(received: &mut Snapshot, count: usize, waited: Duration, worked: Duration) {
    let each = worked / u32::try_from(count).unwrap_or(u32::MAX).max(1);
    received.queue_duration_seconds.observe(waited, count as u64);
    received.work_duration_seconds.observe(each, count as u64);
    received.adds_total += count as u64;
}
