//! The reader threads. Each reader lists and watches one resource, and sends the events to the event loop.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Instant;

use crossbeam_channel::{Receiver, Sender, bounded};
use gc_api::MetaBatch;
use gc_client::{ApiResource, Client, Fields, MetaRef, ReflectorOptions, WatchEvent};
use gc_core::watches::MonitorId;
use gc_loss::scratch::Exemptions;
use gc_telemetry::sources::GraphChanges;
use hashbrown::HashMap;

use crate::error::Error;
use crate::open_files;
use crate::watch::Watch;

/// The capacity of the channel for watch events. If the event loop cannot keep up, the channel fills and the readers
/// block (S5). A larger channel would only use more memory.
const EVENTS_MAX: usize = 128;
/// The maximum number of queued events that are larger than [`LARGE_BYTES`]. Each can take several megabytes.
const LARGE_EVENTS_MAX: usize = 4;
/// The maximum number of listed objects in a batch. Waking the event loop for each object would cost more than decoding
/// the object. Larger batches need more memory and are not faster.
const BATCH_OBJECTS_MAX: usize = 128;
/// A batch is sent once it reaches this size, even if it has few objects. A single object can have megabytes of owner
/// references.
const BATCH_BYTES: usize = 64 << 10;
/// A batch above this size counts as large. Only a batch with an unusually large object can reach it.
const LARGE_BYTES: usize = 2 * BATCH_BYTES;
/// The maximum number of empty batches that are pooled for reuse, because allocating a batch costs more than filling
/// it. A list in progress uses two or three batches at a time.
const SPARE_BATCHES_MAX: usize = 4;

/// An event on its way from a watch to the event loop.
#[derive(Debug)]
pub(crate) struct Received {
    /// When the reader decoded the event. A batch has the time of its first object. This is safe: the other objects
    /// look older than they are, so they only count as stale sooner (S7).
    pub at: Instant,
    /// The watch that produced the event.
    pub monitor: MonitorId,
    /// The event.
    pub event: WatchEvent<MetaBatch>,
}

impl Received {
    /// The number of objects. An event without objects counts as one.
    pub(crate) fn count(&self) -> usize {
        self.event.objects().map_or(1, MetaBatch::len)
    }

    /// Whether the event counts towards the limit of large events; see `EventSender::large`.
    pub(crate) fn is_large(&self) -> bool {
        self.event.objects().is_some_and(|objects| LARGE_BYTES < objects.bytes())
    }
}

/// The threads of all watches. The event loop owns them.
#[derive(Debug)]
pub(crate) struct Readers {
    client: Client,
    sender: EventSender,
    /// The receiving end of [`EventSender::large`]. Dropping it wakes the readers that wait to send a large event.
    large_events: Receiver<()>,
    /// The stop channel of each reader, by source ID, or `None` if the reader could not be started. Dropping the sender
    /// stops the reader.
    stops: HashMap<u16, Option<Sender<()>>>,
    /// The resource of each running reader, and whether its watch cache is stalled, by source ID.
    stalls: HashMap<u16, (String, Arc<AtomicBool>)>,
    threads: Vec<JoinHandle<()>>,
    /// The maximum number of readers that the limit on open files allows.
    max: usize,
    last_start_error: String,
    /// A pool of empty batches, implemented as a channel.
    spares: (Sender<MetaBatch>, Receiver<MetaBatch>),
}

impl Readers {
    /// Creates an empty set of readers, which can grow to `max`. Also returns the channel with their events.
    pub(crate) fn new(
        client: Client,
        changes: Arc<GraphChanges>,
        max: usize,
    ) -> (Readers, Receiver<Received>) {
        let (sender, events) = bounded(EVENTS_MAX);
        let (large, large_events) = bounded(LARGE_EVENTS_MAX);
        let sender = EventSender { sender, large, changes };
        let (stops, stalls, threads, last_start_error) = Default::default();
        let spares = bounded(SPARE_BATCHES_MAX);
        (
            Readers { client, sender, large_events, stops, stalls, threads, max, last_start_error, spares },
            events,
        )
    }

    /// Starts a reader for `resource`, and stops the previous reader of that resource. Returns whether the new reader
    /// could be started.
    pub(crate) fn start(&mut self, id: MonitorId, resource: &ApiResource, exemptions: Exemptions) -> bool {
        self.threads.retain(|thread| !thread.is_finished());
        self.end(id);
        let stop = self
            .spawn(resource, id, exemptions)
            .map_err(|error| self.last_start_error = error.to_string())
            .ok();
        let is_started = stop.is_some();
        self.stops.insert(id.source.0, stop);
        is_started
    }

    /// Returns a message if some kinds have no reader for lack of threads or file descriptors. `served` is the total
    /// number of served kinds. The event loop tries to start the missing readers again after each discovery.
    pub(crate) fn shortage(&self, served: usize) -> Option<String> {
        let count = self.stops.values().filter(|stop| stop.is_none()).count();
        (0 < count).then(|| format!("{count} of {served} kinds are not watched: {}", self.last_start_error))
    }

    /// Tells the reader for `id` to stop.
    pub(crate) fn end(&mut self, id: MonitorId) {
        self.stops.remove(&id.source.0);
        self.stalls.remove(&id.source.0);
    }

    /// The resources for which the API server's watch cache is stalled.
    pub(crate) fn stalled(&self) -> impl Iterator<Item = &str> {
        self.stalls
            .values()
            .filter(|(_, it)| it.load(Ordering::Relaxed))
            .map(|(resource, _)| resource.as_str())
    }

    /// Allows the readers to send another large event. Call this after a large event has been applied.
    pub(crate) fn release_large_event(&self) {
        _ = self.large_events.try_recv();
    }

    /// Returns the batch of an event to the pool, so that the next list can reuse its memory.
    pub(crate) fn reuse(&self, event: WatchEvent<MetaBatch>) {
        let (WatchEvent::Listed(mut objects) | WatchEvent::Applied(mut objects)) = event else { return };
        // Single-object batches are too small to be useful, and large batches would waste memory.
        if 1 < objects.len() && objects.bytes() <= LARGE_BYTES {
            objects.clear();
            _ = self.spares.0.try_send(objects);
        }
    }

    /// Drops the stop channels of all readers, and returns their threads. A thread exits at its next event, or when the
    /// client is shut down.
    pub(crate) fn stop(self) -> Vec<JoinHandle<()>> {
        self.threads
    }

    /// Starts the thread of a reader, and returns its stop channel.
    fn spawn(
        &mut self,
        resource: &ApiResource,
        id: MonitorId,
        exemptions: Exemptions,
    ) -> Result<Sender<()>, Error> {
        // A reader that was told to stop keeps its connection open until the next event arrives. It therefore counts
        // towards the limit until its thread exits.
        if self.max <= self.threads.len() {
            return Err(Error::NoFileForWatch { limit: open_files::limit() });
        }
        let (sender, spares) = (self.sender.clone(), self.spares.1.clone());
        let batch = MetaBatch::default();
        let options = ReflectorOptions {
            fields: Fields::labels(exemptions.label_keys()).ok(),
            ..ReflectorOptions::default()
        };
        let mut batcher = Batcher { sender, spares, monitor: id, at: Instant::now(), batch, exemptions };
        let watch = Watch::start(&self.client, resource, options, move |event| batcher.handle(event))?;
        self.threads.push(watch.thread);
        self.stalls.insert(id.source.0, (resource.to_string(), watch.is_stalled));
        Ok(watch.stop)
    }
}

/// Sends events to the event loop.
#[derive(Clone, Debug)]
struct EventSender {
    /// The bounded channel to the event loop. It fills up if events arrive faster than they are applied to the graph.
    sender: Sender<Received>,
    /// A semaphore that holds one message per queued large event. An object may have megabytes of metadata, so a limit
    /// on the total number of events would not be enough (F3).
    large: Sender<()>,
    changes: Arc<GraphChanges>,
}

impl EventSender {
    /// Sends an event, and blocks while too many events or too many large events are queued. This applies backpressure
    /// to watches that are faster than the event loop (S5).
    fn send(&self, received: Received) -> ControlFlow<()> {
        self.changes.sent.fetch_add(received.count() as u64, Ordering::Relaxed);
        let is_stopping =
            (received.is_large() && self.large.send(()).is_err()) || self.sender.send(received).is_err();
        if is_stopping { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }
}

/// Combines the listed objects of one watch into batches. All other events are sent at once.
#[derive(Debug)]
struct Batcher {
    sender: EventSender,
    spares: Receiver<MetaBatch>,
    monitor: MonitorId,
    /// When the first object of the batch was decoded.
    at: Instant,
    batch: MetaBatch,
    /// As of the start of the watch, which reads their labels.
    exemptions: Exemptions,
}

impl Batcher {
    fn handle(&mut self, event: WatchEvent<MetaRef<'_>>) -> ControlFlow<()> {
        let WatchEvent::Listed(meta) = &event else {
            // Take the timestamp before flushing the pending batch. The flush may block, and a later timestamp would
            // make the event look newer than it is.
            let at = Instant::now();
            self.flush(MetaBatch::default())?;
            let event =
                event.map(|meta| MetaBatch::with_label(&meta, self.exemptions.find_label(meta.fields)));
            return self.sender.send(Received { at, monitor: self.monitor, event });
        };
        if self.batch.is_empty() {
            self.at = Instant::now();
        }
        self.batch.push_with_label(meta, self.exemptions.find_label(meta.fields));
        if self.batch.len() < BATCH_OBJECTS_MAX && self.batch.bytes() < BATCH_BYTES {
            return ControlFlow::Continue(());
        }
        self.flush(self.spares.try_recv().unwrap_or_default())
    }

    /// Sends the current batch unless it is empty, and replaces it with `next`.
    fn flush(&mut self, next: MetaBatch) -> ControlFlow<()> {
        let batch = std::mem::replace(&mut self.batch, next);
        if batch.is_empty() {
            return ControlFlow::Continue(());
        }
        self.sender.send(Received { at: self.at, monitor: self.monitor, event: WatchEvent::Listed(batch) })
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// Builds the ID from JSON, because its field `run` is private to gc-core.
    fn monitor() -> MonitorId {
        serde_json::from_str(r#"{"source": 0, "run": 0}"#).unwrap()
    }

    fn wait_until(what: &str, is_done: impl Fn() -> bool) {
        let deadline = Instant::now() + Duration::from_secs(30);
        while !is_done() {
            assert!(Instant::now() < deadline, "{what}");
            std::thread::yield_now();
        }
    }

    /// An event must be timestamped when it arrives, even if the reader then blocks because the event loop is busy.
    #[test]
    fn s7_events_have_their_arrival_time() {
        let (sender, receiver) = bounded(0);
        let changes = Arc::<GraphChanges>::default();
        let (large, _large) = bounded(1);
        let sender = EventSender { sender, large, changes: changes.clone() };
        let (_, spares) = bounded(0);
        let (at, batch) = (Instant::now(), MetaBatch::default());
        let mut batcher =
            Batcher { sender, spares, monitor: monitor(), at, batch, exemptions: Exemptions::default() };
        let meta = MetaRef { name: "listed", ..MetaRef::default() };
        assert!(batcher.handle(WatchEvent::Listed(meta)).is_continue());
        let listed = gc_threads::spawn("reader", move || {
            assert!(batcher.handle(WatchEvent::ListDone("7".into())).is_continue());
        });
        // Wait until the reader is about to block: it increments `sent` just before it sends the batch.
        wait_until("the batch is sent first", || 0 < changes.sent.load(Ordering::Relaxed));
        let resumed_at = Instant::now();
        let received = [(); 2].map(|()| receiver.recv().unwrap());
        assert!(matches!(received[0].event, WatchEvent::Listed(_)));
        assert!(matches!(received[1].event, WatchEvent::ListDone(_)));
        assert!(received.iter().all(|received| received.at <= resumed_at));
        listed.unwrap().join().unwrap();
    }

    /// Readers must block once a few large events are queued. Otherwise, objects with a megabyte of finalizers each
    /// could exhaust the memory while the event loop is busy.
    #[test]
    fn f3_number_of_queued_large_objects_is_limited() {
        const LARGE_MAX: usize = 3;
        let ((sender, receiver), (large, taken)) = (bounded(100), bounded(LARGE_MAX));
        let events = EventSender { sender, large, changes: Arc::default() };
        let monitor = monitor();
        let send = |name: &str| {
            let objects = MetaBatch::from(&MetaRef { name, ..MetaRef::default() });
            let received = Received { at: Instant::now(), monitor, event: WatchEvent::Applied(objects) };
            (received.is_large(), events.send(received))
        };
        let large_name = "n".repeat(1 << 20);
        std::thread::scope(|scope| {
            let readers: Vec<_> = (0..10).map(|_| scope.spawn(|| send(&large_name))).collect();
            wait_until("some are sent", || LARGE_MAX <= receiver.len());
            assert_eq!(send("small"), (false, ControlFlow::Continue(())), "small events do not wait");
            let waiting = readers.iter().filter(|reader| !reader.is_finished()).count();
            assert!(10 - LARGE_MAX <= waiting && receiver.len() == LARGE_MAX + 1);
            for _ in 0..11 {
                if receiver.recv().unwrap().is_large() {
                    taken.recv().unwrap();
                }
            }
            assert!(readers.into_iter().all(|it| it.join().unwrap() == (true, ControlFlow::Continue(()))));
            drop(taken);
            assert_eq!(send(&large_name), (true, ControlFlow::Break(())), "the program stops");
        });
    }
}
