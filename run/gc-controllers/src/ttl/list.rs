//! `--ttl-list`: prints every job with its phase, its finish time, its TTL and the time when it is due for deletion. It
//! changes nothing in the cluster.

use std::io::{self, Write};
use std::ops::ControlFlow;

use gc_api::printable;
use gc_client::{Client, Error, Fields, MetaRef};
use gc_core::ttl::{Profile, Verdict};
use jiff::Timestamp;

use crate::discovery;
use crate::ttl::now_ms;

/// Why the jobs cannot be printed. The message is one line.
#[derive(Debug, thiserror::Error)]
pub enum ListError {
    /// The output cannot be written.
    #[error("{0}")]
    Write(io::Error),
    /// A field of the profile with this name cannot be requested, for this reason.
    #[error("{0}: {1}")]
    Fields(String, String),
    /// The objects of the profile with this name cannot be listed.
    #[error("{0}: {1}{hint}", hint = discovery::hint(.1))]
    List(String, Error),
}

/// Prints a line for each object that one of the profiles covers.
///
/// # Errors
///
/// A list fails, or the output cannot be written.
pub fn list_ttls(client: &Client, profiles: &[Profile], out: &mut dyn Write) -> Result<(), ListError> {
    let mut write = |rows: &str| match out.write_all(rows.as_bytes()).and_then(|()| out.flush()) {
        // A closed pipe is not an error: the reader may have exited early, as in `--ttl-list | head`.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        written => written.map_err(ListError::Write),
    };
    write(&(HEAD.join("\t") + "\n"))?;
    for profile in profiles {
        write(&list_one(client, profile)?)?;
    }
    Ok(())
}

const HEAD: [&str; 7] = ["PROFILE", "NAMESPACE", "NAME", "PHASE", "FINISHED", "TTL", "DUE"];

/// Returns a line for each object of a profile.
fn list_one(client: &Client, profile: &Profile) -> Result<String, ListError> {
    let fields =
        Fields::new(profile.paths()).map_err(|why| ListError::Fields(profile.name().to_owned(), why))?;
    let mut rows = String::new();
    let listed = client.list_fields(profile.resource(), "", Some(&fields), &mut |meta: MetaRef<'_>| {
        rows += &(row(profile, &meta, now_ms()).join("\t") + "\n");
        ControlFlow::Continue(())
    });
    match listed {
        // The resource is not served, so there is nothing to print.
        Err(Error::Status(status)) if status.code == 404 => {}
        listed => listed.map_err(|error| ListError::List(profile.name().to_owned(), error))?,
    }
    Ok(rows)
}

fn row(profile: &Profile, meta: &MetaRef<'_>, now_ms: i64) -> [String; 7] {
    let (phase, finished) = match profile.finished(meta) {
        Ok(None) => ("-".to_owned(), "-".to_owned()),
        Ok(Some(finished)) => (finished.because, finished.at_ms.map_or("?".to_owned(), time)),
        Err(why) => (format!("? ({why})"), "-".to_owned()),
    };
    let verdict = profile.verdict(meta);
    let ttl = match (profile.ttl(meta), &verdict) {
        (_, Verdict::DueAt { due_ms, finished_ms }) if *due_ms < i64::MAX => {
            format!("{}s", due_ms.saturating_sub(*finished_ms) / 1_000)
        }
        (Ok(Some(seconds)), _) => format!("{seconds}s"),
        (Ok(None), _) => "-".to_owned(),
        (Err(_), _) => "?".to_owned(),
    };
    let due = match verdict {
        Verdict::DueAt { due_ms, .. } if Timestamp::from_millisecond(due_ms).is_err() => {
            "never: the TTL is too long".to_owned()
        }
        Verdict::DueAt { due_ms, .. } => {
            let left_s = due_ms.saturating_sub(now_ms) / 1_000;
            let when = if due_ms <= now_ms { "now".to_owned() } else { format!("in {}", span(left_s)) };
            format!("{} ({when})", time(due_ms))
        }
        Verdict::BeingDeleted => "is being deleted".to_owned(),
        Verdict::NotFinished => "not finished".to_owned(),
        Verdict::NoTtl => "no TTL".to_owned(),
        Verdict::Protected => "never: protected".to_owned(),
        Verdict::NoFinishTime(why) | Verdict::Invalid(why) => format!("never: {why}"),
    };
    let namespace = if meta.namespace.is_empty() { "-" } else { meta.namespace };
    [profile.name().to_owned(), namespace.to_owned(), meta.name.to_owned(), phase, finished, ttl, due]
        .map(|text| printable(&text))
}

fn time(ms: i64) -> String {
    Timestamp::from_millisecond(ms).map_or_else(|_| "?".to_owned(), |time| format!("{time:.0}"))
}

/// Formats a duration with its two largest units.
fn span(seconds: i64) -> String {
    let (days, hours, minutes) = (seconds / 86_400, seconds / 3_600 % 24, seconds / 60 % 60);
    match (days, hours, minutes) {
        (0, 0, 0) => format!("{seconds}s"),
        (0, 0, _) => format!("{minutes}m{}s", seconds % 60),
        (0, _, _) => format!("{hours}h{minutes}m"),
        _ => format!("{days}d{hours}h"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect;
    use gc_client::Field;
    use serde_json::{Value, json};

    #[test]
    fn t1_ttl_list_shows_when_jobs_are_due() {
        let profile = Profile::batch_job();
        let now_ms = 1_767_268_800_000;
        let complete =
            json!([{"type": "Complete", "status": "True", "lastTransitionTime": "2026-01-01T12:00:00Z"}]);
        let timeless = json!([{"type": "Failed", "status": "True"}]);
        let line = |name: &str, conditions: &Value, ttl: &Value| {
            let fields = [conditions, ttl].map(|value| match value {
                Value::Null => Field::Absent,
                value => Field::Value(value.clone()),
            });
            let meta = MetaRef { namespace: "ns", name, fields: &fields, ..MetaRef::default() };
            row(&profile, &meta, now_ms).join(" | ") + "\n"
        };
        let none = Value::Null;
        let lines = [
            line("runs", &none, &json!(5)),
            line("at-once", &complete, &json!(0)),
            line("soon", &complete, &json!(100)),
            line("later", &complete, &json!(100_000)),
            line("for-ever", &complete, &json!(i64::MAX)),
            line("no-ttl", &complete, &none),
            line("odd\u{1b}", &complete, &json!(-1)),
            line("timeless", &timeless, &json!(5)),
        ]
        .concat();
        expect![[r#"
            jobs.batch | ns | runs | - | - | 5s | not finished
            jobs.batch | ns | at-once | Complete | 2026-01-01T12:00:00Z | 0s | 2026-01-01T12:00:00Z (now)
            jobs.batch | ns | soon | Complete | 2026-01-01T12:00:00Z | 100s | 2026-01-01T12:01:40Z (in 1m40s)
            jobs.batch | ns | later | Complete | 2026-01-01T12:00:00Z | 100000s | 2026-01-02T15:46:40Z (in 1d3h)
            jobs.batch | ns | for-ever | Complete | 2026-01-01T12:00:00Z | 9223372036854775807s | never: the TTL is too long
            jobs.batch | ns | no-ttl | Complete | 2026-01-01T12:00:00Z | - | no TTL
            jobs.batch | ns | odd\u{1b} | Complete | 2026-01-01T12:00:00Z | ? | never: spec.ttlSecondsAfterFinished is -1, and a TTL cannot be negative
            jobs.batch | ns | timeless | Failed | ? | 5s | never: lastTransitionTime of the condition Failed is missing
        "#]]
        .assert_eq(&lines);
    }
}
