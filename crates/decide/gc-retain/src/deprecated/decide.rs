//! Decides the next patch of one volume. Each patch names the UID and the resourceVersion that were read, so it fails
//! if a person or a restore has changed the volume since.

use std::time::Duration;

use gc_api::ObjectExt;
use gc_api::json::text;
use gc_loss::{Countdown, Reprieve, bound_claim, has_manifest, placeholder_reason};
use serde_json::{Value, json};

use super::Claim;
use crate::settings::Settings;

/// How often the time that was waited is written to the volume. A restart loses at most this much.
const CHECKPOINT_S: i64 = 900;
/// How soon a volume is looked at again if its claim prevents a change. No watch shows the claim.
const CLAIM_RECHECK_INTERVAL: Duration = Duration::from_secs(60);

/// What was just read.
#[deprecated(note = "use `Reading`")]
pub struct Look<'a> {
    /// The whole volume.
    pub volume: &'a Value,
    /// Its claim, read after it.
    pub claim: Claim,
    /// The API server's time at the read of the volume, in seconds since the Unix epoch.
    pub server_time_s: i64,
    /// The result of [`Timers::observe`](crate::Timers::observe).
    pub waited: Duration,
}

/// What to do with a volume.
#[deprecated(note = "use `Step`")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// Nothing, until it changes.
    Leave,
    /// Look again after this time.
    Wait(Duration),
    /// Send this merge patch.
    Patch(Change, Value),
}

/// What a patch does.
#[deprecated(note = "use `gc_loss::volume::Change`")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// Sets a bound volume to Retain.
    Retain,
    /// Records when a released volume is freed.
    Begin(Countdown),
    /// Changes only annotations.
    Annotate,
    /// Records that somebody else has put Delete back, and leaves the volume alone from now on.
    Yield,
    /// Gives a volume whose claim lives on the policy Delete back.
    PutBack,
    /// Gives a released volume the policy Delete back. **This destroys its data.**
    Free,
}

/// Whether the decision about a whole volume can depend on its claim.
#[deprecated(note = "`next_step` asks for the claim")]
pub fn needs_claim(settings: &Settings, volume: &Value) -> bool {
    match Reprieve::of(volume) {
        Some(_) => settings.period.is_zero() || volume["status"]["phase"] != "Bound",
        None => can_retain(settings, volume),
    }
}

/// Decides from one read of a volume and its claim.
#[deprecated(note = "use `next_step`; this can destroy a disk that a person has tried to retain")]
pub fn decide(settings: &Settings, look: &Look<'_>) -> Decision {
    let volume = look.volume;
    let is_terminating = volume.is_terminating();
    match (Reprieve::of(volume), text(&volume["status"]["phase"])) {
        (None, _) => without_reprieve(settings, look),
        (Some(reprieve), "Bound") if !is_terminating => bound(settings, look, reprieve),
        // Without a UID in its `claimRef`, the volume is reserved for a restore.
        (Some(reprieve), "Released") if !is_terminating && bound_claim(volume).is_some() => {
            released(look, reprieve)
        }
        (Some(_), _) => Decision::Leave,
    }
}

fn can_retain(settings: &Settings, volume: &Value) -> bool {
    is_bound_with_delete(volume)
        && !settings.period.is_zero()
        && volume["metadata"]["annotations"][Reprieve::ANNOTATION].is_null()
        && !has_manifest(volume)
        && placeholder_reason(volume).is_none()
}

fn is_bound_with_delete(volume: &Value) -> bool {
    volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete"
        && volume["status"]["phase"] == "Bound"
        && !volume.is_terminating()
}

fn without_reprieve(settings: &Settings, Look { volume, claim, .. }: &Look<'_>) -> Decision {
    let (annotations, class) = (&volume["metadata"]["annotations"], &volume["spec"]["storageClassName"]);
    let has_class = settings.classes.is_empty() || settings.classes.iter().any(|name| class == name);
    let is_marked = annotations[Reprieve::ANNOTATION].as_str().is_some_and(|mark| mark != Reprieve::NEVER);
    if can_retain(settings, volume) && (*claim == Claim::Precious || has_class && *claim != Claim::Scratch) {
        patch(Change::Retain, volume, Some("Retain"), &marks(settings, volume))
    } else if is_marked && is_bound_with_delete(volume) {
        patch(Change::Yield, volume, None, &json!({Reprieve::ANNOTATION: Reprieve::NEVER}))
    } else if annotations[Reprieve::COUNTDOWN_ANNOTATION].is_string() {
        // If the reprieve applies again, for example without the protection label, its time begins again.
        patch(Change::Annotate, volume, None, &json!({Reprieve::COUNTDOWN_ANNOTATION: null}))
    } else {
        Decision::Leave
    }
}

fn bound(settings: &Settings, Look { volume, claim, .. }: &Look<'_>, reprieve: Reprieve) -> Decision {
    let has_countdown = volume.annotation(Reprieve::COUNTDOWN_ANNOTATION).is_some();
    match (seconds(settings.period), claim) {
        (0, Claim::Live | Claim::Precious | Claim::Scratch) => {
            patch(Change::PutBack, volume, Some("Delete"), &no_marks())
        }
        (0, Claim::Unknown | Claim::Absent | Claim::Unsettled) => Decision::Wait(CLAIM_RECHECK_INTERVAL),
        (period_s, _) if period_s == reprieve.period_s && !has_countdown => Decision::Leave,
        _ => patch(Change::Annotate, volume, None, &marks(settings, volume)),
    }
}

fn released(&Look { volume, claim, server_time_s, waited }: &Look<'_>, reprieve: Reprieve) -> Decision {
    let record = |change, countdown: Countdown| {
        patch(change, volume, None, &json!({Reprieve::COUNTDOWN_ANNOTATION: countdown.to_annotation(volume)}))
    };
    let Some(Countdown { until_s, left_s: recorded_s }) = reprieve.countdown else {
        let countdown = reprieve.countdown_at(volume, server_time_s);
        return record(Change::Begin(countdown), countdown);
    };
    let left_s = recorded_s.saturating_sub(seconds(waited)).max(0);
    match left_s.max(until_s - server_time_s) {
        0 if claim == Claim::Absent => patch(Change::Free, volume, Some("Delete"), &no_marks()),
        0 => Decision::Wait(CLAIM_RECHECK_INTERVAL),
        _ if CHECKPOINT_S <= recorded_s - left_s => record(Change::Annotate, Countdown { until_s, left_s }),
        wait_s => Decision::Wait(Duration::from_secs(wait_s.min(CHECKPOINT_S).unsigned_abs())),
    }
}

fn seconds(duration: Duration) -> i64 {
    i64::try_from(duration.as_secs()).unwrap_or(i64::MAX)
}

fn marks(settings: &Settings, volume: &Value) -> Value {
    let mark = format!("{},{}", seconds(settings.period), volume.uid());
    json!({Reprieve::ANNOTATION: mark, Reprieve::COUNTDOWN_ANNOTATION: null})
}

fn no_marks() -> Value {
    json!({Reprieve::ANNOTATION: null, Reprieve::COUNTDOWN_ANNOTATION: null})
}

fn patch(change: Change, volume: &Value, policy: Option<&str>, annotations: &Value) -> Decision {
    let [uid, version] = ["uid", "resourceVersion"].map(|field| text(&volume["metadata"][field]));
    let mut patch = json!({"metadata": {"uid": uid, "resourceVersion": version, "annotations": annotations}});
    if let Some(policy) = policy {
        patch["spec"] = json!({ "persistentVolumeReclaimPolicy": policy });
    }
    if uid.is_empty() || version.is_empty() { Decision::Leave } else { Decision::Patch(change, patch) }
}
