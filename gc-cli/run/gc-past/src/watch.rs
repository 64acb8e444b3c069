//! Replays the events that the server's watch cache still has. No event marks the end of the past, so a watch proves
//! only what it has sent.

use std::time::Duration;

use gc_api::{ApiResource, Error, ListQuery};
use gc_read::{Event, Reader};
use gc_threads::Instant;
use gc_undo::{Clock, Records, version_of};
use serde_json::Value;

/// The shortest watch that the server allows.
const WATCH_S: u32 = 1;
/// A loaded server can end a short watch before its first event. The next one lasts this long.
const LONG_WATCH_S: u32 = 3;
/// A watch that was silent for less than this before its end may have been cut off.
const SILENCE_MIN: Duration = Duration::from_millis(400);
/// A server that ends a watch later than this is overloaded, and its silence means nothing.
const DELAY_MAX: Duration = Duration::from_millis(1_500);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(15);
/// How often a watch starts again because a busy cache has moved on, or a new one is not ready.
const RESTARTS_MAX: u32 = 8;
const PAUSE: Duration = Duration::from_millis(300);

/// The watch of some objects.
#[derive(Clone, Copy)]
pub(crate) struct Watch<'a> {
    pub(crate) reader: &'a dyn Reader,
    pub(crate) resource: &'a ApiResource,
    pub(crate) query: ListQuery<'a>,
    /// Through how many connections a refused version is tried. Each API server has a cache of its own.
    /// It is called only after a refusal, because finding the number takes requests.
    pub(crate) tries: &'a dyn Fn() -> usize,
    /// If this is set, a watch counts as complete after so much silence, although the server may only be slow.
    pub(crate) quiet: Option<Duration>,
}

/// The versions that a replay is about.
#[derive(Clone, Copy)]
pub(crate) struct Span<'a> {
    /// No earlier event is needed.
    pub(crate) from: u64,
    /// The oldest version that can be listed. It is asked only for a server without a cache, because it takes requests.
    pub(crate) oldest: &'a dyn Fn() -> u64,
    /// A version at which a list has shown a write. A watch that begins earlier has to get this far.
    pub(crate) written: u64,
    /// The version after which no event is needed. This is usually the present one.
    pub(crate) now: u64,
}

/// What the watch of a place has shown.
#[derive(Clone)]
pub(crate) struct Replayed {
    pub(crate) records: Records,
    pub(crate) clock: Clock,
    /// `None` if the watch has failed.
    pub(crate) start: Option<u64>,
    pub(crate) is_silent: bool,
    /// The number of objects at that time.
    pub(crate) count: usize,
    /// The version of the newest of them.
    pub(crate) written: u64,
}

/// How one request has ended.
enum End {
    /// There is nothing more up to the present.
    Complete,
    /// The time was over, after this long without an event.
    Timeout(Duration),
    /// The cache no longer has the version. A server without a cache does not say which is its oldest.
    Expired(Option<u64>),
    NotReady,
}

impl Watch<'_> {
    /// Passes the type and the object of each event to `sink`. Returns the version after which no event is known to be
    /// missing, or `None` if the watch has failed.
    pub(crate) fn replay(&self, span: Span<'_>, sink: &mut dyn FnMut(&str, Value)) -> Option<u64> {
        let mut start = span.from;
        let mut seen = start;
        let mut timeout_s = WATCH_S;
        let mut restarts = 0;
        while seen < span.now {
            let before = seen;
            let sent_at = Instant::now();
            let end = self.read_any_cache(&mut seen, span.now, timeout_s, sink).ok()?;
            let is_late = Duration::from_secs(timeout_s.into()) + DELAY_MAX < sent_at.elapsed();
            match end {
                End::Complete => break,
                End::Timeout(silence) if span.written <= seen && before < seen && SILENCE_MIN <= silence => {
                    break;
                }
                End::Timeout(_) if span.written <= seen && before == seen && !is_late => break,
                End::Timeout(_) if before < seen => {}
                End::Timeout(_) if timeout_s == WATCH_S => timeout_s = LONG_WATCH_S,
                End::Timeout(_) => return None,
                End::Expired(_) | End::NotReady if restarts == RESTARTS_MAX => return None,
                End::NotReady => {
                    restarts += 1;
                    gc_threads::sleep(PAUSE);
                }
                End::Expired(oldest) => {
                    // Without a cache, a watch reaches as far back as a list. A busy cache needs a head start.
                    let oldest = oldest.unwrap_or_else(span.oldest).max(seen);
                    let lead = if seen == span.from { 0 } else { span.now.saturating_sub(oldest) / 8 };
                    start = oldest + lead;
                    seen = start;
                    restarts += 1;
                }
            }
        }
        Some(start)
    }

    /// Passes the events of one short watch to `sink`, from the beginning of whichever cache answers.
    pub(crate) fn replay_once(&self, sink: &mut dyn FnMut(&str, Value)) {
        if let Ok(End::Expired(Some(mut oldest))) = self.read(&mut 1, &|_| false, WATCH_S, sink) {
            let _ = self.read(&mut oldest, &|_| false, WATCH_S, sink);
        }
    }

    /// Passes the events after the version `from` to `sink`, until `is_done`, an error, or a watch without an event.
    pub(crate) fn replay_until(
        &self,
        from: u64,
        is_done: &dyn Fn() -> bool,
        sink: &mut dyn FnMut(&str, Value),
    ) {
        let mut seen = from;
        for _ in 0..RESTARTS_MAX {
            let before = seen;
            let end = self.read(&mut seen, &|_| is_done(), LONG_WATCH_S, sink);
            if !matches!(end, Ok(End::Timeout(_))) || seen == before {
                return;
            }
        }
    }

    /// The oldest version of the cache that answers. `None` if it has all, or does not say.
    pub(crate) fn oldest_cached(&self) -> Option<u64> {
        match self.read(&mut 1, &|_| true, WATCH_S, &mut |_, _| ()) {
            Ok(End::Expired(oldest)) => oldest,
            _ => None,
        }
    }

    /// Like [`Watch::read`]. If all tries are refused, the result has the lowest version that a cache has named.
    fn read_any_cache(
        &self,
        seen: &mut u64,
        now: u64,
        timeout_s: u32,
        sink: &mut dyn FnMut(&str, Value),
    ) -> Result<End, Error> {
        let mut named = Vec::new();
        loop {
            match self.read(seen, &|seen| now <= seen, timeout_s, sink)? {
                End::Expired(oldest) => named.push(oldest),
                end => return Ok(end),
            }
            if (self.tries)() <= named.len() {
                return Ok(End::Expired(named.into_iter().flatten().min()));
            }
        }
    }

    /// Reads one watch, and advances `seen`. After each event, `is_complete` is asked with that version.
    fn read(
        &self,
        seen: &mut u64,
        is_complete: &dyn Fn(u64) -> bool,
        timeout_s: u32,
        sink: &mut dyn FnMut(&str, Value),
    ) -> Result<End, Error> {
        let silence_max = self.quiet.unwrap_or(RESPONSE_TIMEOUT);
        let query = ListQuery { version: Some(*seen), ..self.query };
        let mut events = match self.reader.watch(self.resource, query, timeout_s.into(), silence_max) {
            Ok(events) => events,
            Err(error) => return refusal(error),
        };
        let mut last_event = Instant::now();
        loop {
            let Event { kind, object } = match events.next() {
                None => return Ok(End::Timeout(last_event.elapsed())),
                Some(Ok(event)) => event,
                Some(Err(error @ Error::Status(_))) => {
                    // A connection is used again only if its response was read to the end. Another try needs a new one.
                    if (self.tries)() == 1 {
                        events.map_while(Result::ok).for_each(drop);
                    }
                    return refusal(error);
                }
                Some(Err(_)) if self.quiet.is_some() => return Ok(End::Complete),
                Some(Err(error)) => return Err(error),
            };
            *seen = version_of(&object).max(*seen);
            if matches!(&*kind, "ADDED" | "MODIFIED" | "DELETED") {
                sink(&kind, object);
            }
            if is_complete(*seen) {
                return Ok(End::Complete);
            }
            last_event = Instant::now();
        }
    }
}

fn refusal(error: Error) -> Result<End, Error> {
    match error {
        Error::Status(status) if status.code == 410 => Ok(End::Expired(status.oldest_version())),
        Error::Status(status) if status.code == 429 => Ok(End::NotReady),
        error => Err(error),
    }
}
