//! Decides whether and when an object expires, as a pure function of its metadata and fields (T1 to T3).

use gc_api::{Field, MetaRef};
use serde_json::Value;

use crate::Profile;
use crate::error::FieldError;
use crate::spec::End;

/// The path prefixes under which a TTL may be a string, because the values of annotations and labels are always
/// strings.
const TEXT_FIELDS: [&str; 2] = ["metadata.annotations.", "metadata.labels."];

/// The decision about an object. Only [`Verdict::DueAt`] can lead to a deletion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The object is already being deleted. Another request would not help.
    BeingDeleted,
    /// The object has not finished.
    NotFinished,
    /// The object has the annotation that the profile names in `protectAnnotation`.
    Protected,
    /// The object has no TTL, so it stays.
    NoTtl,
    /// The object's TTL or status is invalid, so the object is kept. Contains the message for the user.
    Invalid(String),
    /// The object has finished, but has no valid finish time. Contains the error message.
    NoFinishTime(String),
    /// The object expires at `due_ms`.
    DueAt {
        /// The finish time plus the TTL, or plus the profile's minimum if that is longer, in Unix milliseconds.
        due_ms: i64,
        /// When it finished, in Unix milliseconds.
        finished_ms: i64,
    },
}

/// How and when an object finished.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finished {
    /// Whether it succeeded.
    pub end: End,
    /// When it finished, in Unix milliseconds, or why this is unknown.
    pub at_ms: Result<i64, String>,
    /// The condition type or phase that marks the object as finished. For display.
    pub because: String,
}

/// Decisions about an object. [`MetaRef::fields`] must contain the values of [`Profile::paths`] in the same order.
impl Profile {
    /// Decides whether and when an object expires. The result does not depend on the current time or on changes of the
    /// clock.
    ///
    /// ```
    /// use gc_api::{Field, MetaRef};
    /// use gc_ttl::{Profile, Verdict};
    ///
    /// let profile = Profile::volcano_job();
    /// let (phase, time) = (Field::Value("Terminated".into()), Field::Value("2026-01-01T12:00:00Z".into()));
    /// let verdict = |ttl| profile.verdict(&MetaRef { fields: &[phase.clone(), time.clone(), ttl], ..MetaRef::default() });
    /// assert_eq!(verdict(Field::Absent), Verdict::NoTtl);
    /// let finished_ms = 1_767_268_800_000;
    /// assert_eq!(verdict(Field::Value(10.into())), Verdict::DueAt { due_ms: finished_ms + 10_000, finished_ms });
    /// ```
    pub fn verdict(&self, meta: &MetaRef<'_>) -> Verdict {
        if meta.being_deleted {
            return Verdict::BeingDeleted;
        }
        let Finished { end, at_ms, .. } = match self.finished(meta) {
            Ok(Some(finished)) => finished,
            Ok(None) => return Verdict::NotFinished,
            Err(why) => return Verdict::Invalid(why),
        };
        if self.is_protected(meta) {
            return Verdict::Protected;
        }
        let own_ttl = match self.spec.ttl.seconds {
            Some(seconds) => Ok(seconds.after(end)),
            None => self.ttl(meta),
        };
        let seconds = match own_ttl {
            Ok(seconds) => seconds.or_else(|| self.default_seconds(meta, end)),
            Err(why) => return Verdict::Invalid(why),
        };
        let Some(seconds) = seconds else { return Verdict::NoTtl };
        match at_ms {
            Err(why) => Verdict::NoFinishTime(why),
            Ok(finished_ms) => {
                let stay_ms = seconds.max(self.spec.min.after(end).unwrap_or(0)).saturating_mul(1_000);
                Verdict::DueAt { due_ms: finished_ms.saturating_add(stay_ms), finished_ms }
            }
        }
    }

    /// How an object has finished, or `None` if it has not.
    ///
    /// # Errors
    ///
    /// The conditions or the phase are too large, or were not read.
    pub fn finished(&self, meta: &MetaRef<'_>) -> Result<Option<Finished>, String> {
        let Some(signal) = field(meta, 0).map_err(|error| self.describe(0, error))? else { return Ok(None) };
        let found = match self.spec.finished.phase {
            Some(_) => signal.as_str().and_then(|phase| Some((self.end(phase)?, phase, None))),
            None => self.finished_condition(signal),
        };
        let Some((end, because, condition_time)) = found else { return Ok(None) };
        let at_ms = match self.time_field {
            Some(index) => {
                field(meta, index).and_then(finish_time).map_err(|error| self.describe(index, error))
            }
            None => finish_time(condition_time)
                .map_err(|error| format!("lastTransitionTime of the condition {because} {error}")),
        };
        Ok(Some(Finished { end, at_ms, because: because.into() }))
    }

    /// The TTL in the object's own TTL field, in seconds. It is never negative.
    ///
    /// # Errors
    ///
    /// Why the value is invalid.
    pub fn ttl(&self, meta: &MetaRef<'_>) -> Result<Option<i64>, String> {
        let Some(index) = self.ttl_field else { return Ok(None) };
        self.seconds(meta, index).map_err(|error| self.describe(index, error))
    }

    fn seconds<'a>(&self, meta: &MetaRef<'a>, index: usize) -> Result<Option<i64>, FieldError<'a>> {
        let Some(value) = field(meta, index)? else { return Ok(None) };
        let path = self.path_text(index);
        let seconds = match value {
            Value::String(text) if TEXT_FIELDS.iter().any(|it| path.starts_with(it)) => {
                text.trim().parse().ok()
            }
            // Integers above `i64::MAX` saturate, so the object never expires.
            Value::Number(number) => number.as_i64().or(number.as_u64().map(|_| i64::MAX)),
            _ => None,
        };
        match seconds {
            Some(seconds) if seconds < 0 => Err(FieldError::NegativeTtl(seconds)),
            Some(seconds) => Ok(Some(seconds)),
            None => Err(FieldError::NotSeconds(value)),
        }
    }

    /// The message for an error in the field with this index.
    fn describe(&self, index: usize, error: FieldError<'_>) -> String {
        format!("{} {error}", self.path_text(index))
    }

    /// The first success or failure condition with the status `True`, as in kube-controller-manager.
    fn finished_condition<'a>(&self, conditions: &'a Value) -> Option<(End, &'a str, Option<&'a Value>)> {
        conditions.as_array()?.iter().find_map(|condition| {
            let kind = condition.get("type")?.as_str()?;
            let end = self.end(kind)?;
            let is_true = condition.get("status")?.as_str()? == "True";
            is_true.then(|| (end, kind, condition.get("lastTransitionTime")))
        })
    }

    fn end(&self, text: &str) -> Option<End> {
        let is_one_of = |ends: &[String]| ends.iter().any(|end| end == text);
        if is_one_of(&self.spec.finished.success) {
            Some(End::Success)
        } else {
            is_one_of(&self.spec.finished.failure).then_some(End::Failure)
        }
    }

    /// The profile's `protectAnnotation` protects the object unless its value is `false`. A value that could not be
    /// read protects it too.
    fn is_protected(&self, meta: &MetaRef<'_>) -> bool {
        let Some(index) = self.protection_field else { return false };
        field(meta, index).map_or(true, |value| value.is_some_and(|value| value != "false"))
    }

    /// The TTL of an object that does not set one.
    fn default_seconds(&self, meta: &MetaRef<'_>, end: End) -> Option<i64> {
        let in_namespace =
            |wanted: Option<&str>| self.spec.defaults.iter().find(|d| d.namespace.as_deref() == wanted);
        let default = in_namespace(Some(meta.namespace)).or_else(|| in_namespace(None))?;
        let is_controlled = meta.owner_references.iter().any(|owner| owner.controller == Some(true));
        if is_controlled && !default.also_controlled {
            return None;
        }
        default.seconds.after(end)
    }
}

fn field<'a>(meta: &MetaRef<'a>, index: usize) -> Result<Option<&'a Value>, FieldError<'a>> {
    match meta.fields.get(index) {
        Some(Field::Value(value)) => Ok(Some(value)),
        Some(Field::Absent) => Ok(None),
        Some(Field::TooLarge) => Err(FieldError::TooLarge),
        None => Err(FieldError::NotRead),
    }
}

/// Parses a finish time. Times at or before the Unix epoch are invalid, because some programming languages serialize an
/// unset time that way.
fn finish_time(value: Option<&Value>) -> Result<i64, FieldError<'_>> {
    let text = match value {
        None | Some(Value::Null) => return Err(FieldError::Missing),
        Some(value) => value.as_str().ok_or(FieldError::NotText)?,
    };
    match text.parse::<jiff::Timestamp>().map(jiff::Timestamp::as_millisecond) {
        Ok(ms) if 0 < ms => Ok(ms),
        Ok(_) => Err(FieldError::NeverSet),
        Err(_) => Err(FieldError::NotTime(text)),
    }
}
