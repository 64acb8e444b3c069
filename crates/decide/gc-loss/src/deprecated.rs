//! Released items that [`Volume`] has replaced. They describe the earlier trash, which set volumes to Retain for a while.
#![allow(deprecated, reason = "these items refer to each other")]

use gc_api::ObjectExt;
use gc_api::json::text;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::volume::{Countdown, Reclaim, Volume, keys, legacy_period_s};

/// A volume that has the policy Retain in place of Delete, until some time after its claim has gone.
#[deprecated(note = "use `Volume::fate`")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reprieve {
    /// How long it is kept at most.
    pub period_s: i64,
    /// `None` until gc-daemon has seen it released.
    pub countdown: Option<Countdown>,
}

impl Reprieve {
    /// Its value is `SECONDS,VOLUME-UID`, or [`Reprieve::NEVER`].
    pub const ANNOTATION: &str = keys::LEGACY_PERIOD;
    /// Its value is `TIME,SECONDS,CLAIM-UID`.
    pub const COUNTDOWN_ANNOTATION: &str = keys::LEGACY_COUNTDOWN;
    /// gc-daemon leaves such a volume alone.
    pub const NEVER: &str = "never";
    /// A volume is kept no longer than it has lived, but at least for this time, if the period allows.
    pub const PERIOD_MIN_S: i64 = 600;

    /// `None` unless gc-daemon has retained this very volume, and nobody else is known to want that. `volume` is whole.
    pub fn of(volume: &Value) -> Option<Reprieve> {
        Reprieve::without_protection(volume).filter(|_| !Volume::new(volume).is_protected())
    }

    /// Like [`Reprieve::of`], but ignores the protection label, which can be removed later.
    pub(crate) fn without_protection(volume: &Value) -> Option<Reprieve> {
        Some(Reprieve { period_s: legacy_period_s(volume)?, countdown: countdown(volume) })
    }

    /// The countdown that the volume has, or would get if its claim went at `now_s`.
    pub fn countdown_at(&self, volume: &Value, now_s: i64) -> Countdown {
        let created_s = text(&volume["metadata"]["creationTimestamp"]).parse().map(Timestamp::as_second);
        let lived_s = created_s.ok().map(|created_s| now_s - created_s).filter(|lived_s| 0 <= *lived_s);
        let left_s = lived_s.unwrap_or(i64::MAX).max(Reprieve::PERIOD_MIN_S).min(self.period_s);
        self.countdown.unwrap_or(Countdown { until_s: now_s.saturating_add(left_s), left_s })
    }
}

impl Countdown {
    /// The value of the annotation for a whole volume.
    #[deprecated(note = "use `Volume::patch`")]
    pub fn to_annotation(&self, volume: &Value) -> String {
        format!("{},{},{}", self.until(), self.left_s, text(&volume["spec"]["claimRef"]["uid"]))
    }
}

/// A countdown for an earlier claim is void.
fn countdown(volume: &Value) -> Option<Countdown> {
    let annotation = volume.annotation(Reprieve::COUNTDOWN_ANNOTATION).unwrap_or_default();
    let [until, left, claim] = Vec::from_iter(annotation.split(','))[..] else { return None };
    let countdown =
        Countdown { until_s: until.parse().ok().map(Timestamp::as_second)?, left_s: left.parse().ok()? };
    (volume["spec"]["claimRef"]["uid"] == claim).then_some(countdown)
}

/// The merge patch that keeps a volume and its data when its claim is deleted. It also ends a [`Reprieve`], where the
/// policy alone would change nothing.
#[deprecated(note = "use `Volume::RETAIN_PATCH`")]
pub const RETAIN_PATCH: &str = r#"{"spec":{"persistentVolumeReclaimPolicy":"Retain"},"metadata":{"annotations":{"gc-daemon/keep-for":null}}}"#;

impl Reclaim {
    /// The policy of a whole PersistentVolume. An unknown policy counts as `Delete`, and so does a [`Reprieve`].
    #[deprecated(note = "use the field `policy` of `Volume`")]
    pub fn of(volume: &Value) -> Reclaim {
        match volume["spec"]["persistentVolumeReclaimPolicy"].as_str() {
            Some("Retain") if Reprieve::of(volume).is_none() => Reclaim::Retain,
            Some("Recycle") => Reclaim::Recycle,
            _ => Reclaim::Delete,
        }
    }
}

/// The record that a volume was set to Retain only for the time in which its claim is gone.
#[deprecated(note = "use `Volume`, `Change` and `keys`")]
#[derive(Clone, Copy, Debug)]
pub struct KeptVolume;

impl KeptVolume {
    /// The annotation of the volume. Its value is `POLICY,CLAIM-UID`.
    pub const ANNOTATION: &str = keys::EARLIER_POLICY;

    /// The annotation that lists the commands for which the volume is retained. gc-fence defines its value.
    pub const FENCE_ANNOTATION: &str = keys::COMMANDS;

    /// An annotation in saved files only. The claim or volume was saved as a precaution, and was not expected to go.
    pub const PRECAUTION_ANNOTATION: &str = keys::PRECAUTION;

    /// Whether a whole volume needs [`KeptVolume::retain`] to be kept for good. The protection label is not enough,
    /// because it only suspends a [`Reprieve`].
    pub fn needs_retain(volume: &Value) -> bool {
        Reclaim::of(volume).destroys_data() || Reprieve::without_protection(volume).is_some()
    }

    /// The merge patch that retains exactly this version of a whole volume, and records its policy and its claim.
    pub fn retain(volume: &Value) -> Value {
        let policy = volume["spec"]["persistentVolumeReclaimPolicy"].as_str().unwrap_or_default();
        let claim = volume["spec"]["claimRef"]["uid"].as_str().unwrap_or_default();
        let policy = if Reprieve::without_protection(volume).is_some() { "Delete" } else { policy };
        let mut patch = KeptVolume::patch(volume, "Retain", &format!("{policy},{claim}").into());
        if volume.annotation(Reprieve::ANNOTATION).is_some_and(|it| it != Reprieve::NEVER) {
            patch["metadata"]["annotations"][Reprieve::ANNOTATION] = Value::Null;
        }
        patch
    }

    /// The policy that a volume had, if it was retained for the claim with the UID `claim` and still is.
    pub fn earlier_policy<'a>(volume: &'a Value, claim: &str) -> Option<&'a str> {
        let record = volume.annotation(KeptVolume::ANNOTATION)?;
        let (policy, kept_for) = record.split_once(',')?;
        let is_valid = matches!(policy, "Delete" | "Recycle") && !claim.is_empty() && kept_for == claim;
        (is_valid && Reclaim::of(volume) == Reclaim::Retain).then_some(policy)
    }

    /// The merge patch that gives exactly this version of a volume its earlier policy, and removes the record.
    pub fn revert(volume: &Value, policy: &str) -> Value {
        let mut patch = KeptVolume::patch(volume, policy, &Value::Null);
        if volume.annotation(KeptVolume::FENCE_ANNOTATION).is_some() {
            patch["metadata"]["annotations"][KeptVolume::FENCE_ANNOTATION] = Value::Null;
        }
        patch
    }

    fn patch(volume: &Value, policy: &str, record: &Value) -> Value {
        json!({
            "metadata": {
                "uid": volume["metadata"]["uid"],
                "resourceVersion": volume["metadata"]["resourceVersion"],
                "annotations": {KeptVolume::ANNOTATION: record},
            },
            "spec": {"persistentVolumeReclaimPolicy": policy},
        })
    }
}
