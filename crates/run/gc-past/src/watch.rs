//! Replays the events that the server's watch cache still has.

use std::io::BufReader;
use std::ops::Range;
use std::time::{Duration, Instant};

use gc_client::{ApiResource, Client, Error, ListQuery, oldest_version, watch_error};
use gc_undo::version_of;
use serde_json::{Deserializer, Value};

use crate::findings::Gap;

/// No event marks the end of the past, so each watch lasts this long, which is the shortest that the server allows.
const WATCH_S: u32 = 1;
/// A watch that was silent for this long before its end has sent everything. Otherwise another one continues it.
const SILENCE_MIN: Duration = Duration::from_millis(400);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(15);
/// How often a watch starts again because a busy cache has moved on, or a new one is not ready.
const RESTARTS_MAX: u32 = 8;
const PAUSE: Duration = Duration::from_millis(300);

/// Passes the type and the object of each event to `sink`. Returns the version after which no event is missing.
/// `stored` goes from the oldest version that can be listed to the present one.
pub(crate) fn replay(
    client: &Client,
    resource: &ApiResource,
    query: ListQuery<'_>,
    stored: Range<u64>,
    sink: &mut dyn FnMut(&str, Value),
) -> Result<u64, Gap> {
    let (collection, name) = (resource.path(query.namespace, ""), query.name_parameter());
    let (mut start, mut seen, mut restarts) = (1, 1, 0);
    while seen < stored.end {
        let path = format!("{collection}?watch=1&timeoutSeconds={WATCH_S}&resourceVersion={seen}{name}");
        let status = match read(client, &path, &mut seen, stored.end, sink) {
            Ok(true) => break,
            Ok(false) => continue,
            Err(Error::Status(status)) if matches!(status.code, 410 | 429) && restarts < RESTARTS_MAX => {
                status
            }
            Err(error) => return Err(error.into()),
        };
        if status.code == 429 {
            std::thread::sleep(PAUSE);
        } else {
            // Without a cache, the error names no version, and the watch reaches as far back as a list.
            let oldest = oldest_version(&status).unwrap_or(stored.start).max(seen);
            let lead = if seen == 1 { 0 } else { stored.end.saturating_sub(oldest) / 8 };
            (start, seen) = (oldest + lead, oldest + lead);
        }
        restarts += 1;
    }
    Ok(start)
}

/// Reads one watch, and advances `seen`. Returns whether there is nothing more up to the version `end`.
fn read(
    client: &Client,
    path: &str,
    seen: &mut u64,
    end: u64,
    sink: &mut dyn FnMut(&str, Value),
) -> Result<bool, Error> {
    let stream = client.open_watch(path, "application/json", RESPONSE_TIMEOUT)?;
    let (first, mut last_event) = (*seen, Instant::now());
    for event in Deserializer::from_reader(BufReader::new(stream)).into_iter::<Value>() {
        let mut event = event
            .map_err(|cause| Error::Decode { request: format!("GET {path}"), cause: cause.to_string() })?;
        let object = event.get_mut("object").map(Value::take).unwrap_or_default();
        if event["type"] == "ERROR" {
            return Err(watch_error(&object.to_string()));
        }
        *seen = version_of(&object).max(*seen);
        sink(event["type"].as_str().unwrap_or_default(), object);
        if end <= *seen {
            return Ok(true);
        }
        last_event = Instant::now();
    }
    Ok(*seen == first || SILENCE_MIN <= last_event.elapsed())
}
