//! The annotations with which `gc-daemon --keep-volumes-for` records that a volume is retained only for a while.

use jiff::Timestamp;
use serde_json::Value;

use crate::appliers::managed_reason;
use crate::facts::text;

/// The field manager of gc-daemon's patches.
const MANAGER: &str = "gc-daemon";

/// A volume that has the policy Retain in place of Delete, until some time after its claim has gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reprieve {
    /// How long it is kept at most.
    pub period_s: i64,
    /// `None` until gc-daemon has seen it released.
    pub countdown: Option<Countdown>,
}

/// When a released volume is freed. Both conditions must be met, so that a clock that jumps frees nothing early.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Countdown {
    /// The API server's clock must have reached this time, in seconds since the Unix epoch.
    pub until_s: i64,
    /// gc-daemon must have waited this long since it first read the annotation.
    pub left_s: i64,
}

impl Reprieve {
    /// Its value is `SECONDS,VOLUME-UID`, or [`Reprieve::NEVER`].
    pub const ANNOTATION: &str = "gc-daemon/keep-for";
    /// Its value is `TIME,SECONDS,CLAIM-UID`.
    pub const COUNTDOWN_ANNOTATION: &str = "gc-daemon/kept-until";
    /// gc-daemon leaves such a volume alone.
    pub const NEVER: &str = "never";
    /// A volume is kept no longer than it has lived, but at least for this time, if the period allows.
    pub const PERIOD_MIN_S: i64 = 600;

    /// `None` unless gc-daemon has retained this very volume, and nobody else is known to want that. `volume` is whole.
    pub fn of(volume: &Value) -> Option<Reprieve> {
        let label = text(&volume["metadata"]["labels"]["gc-daemon/protected"]);
        Reprieve::without_protection(volume).filter(|_| !label.eq_ignore_ascii_case("true"))
    }

    /// Like [`Reprieve::of`], but ignores the protection label, which can be removed later.
    pub(crate) fn without_protection(volume: &Value) -> Option<Reprieve> {
        let metadata = &volume["metadata"];
        let (period, uid) = metadata["annotations"][Reprieve::ANNOTATION].as_str()?.split_once(',')?;
        let is_ours = metadata["uid"] == uid
            && volume["spec"]["persistentVolumeReclaimPolicy"] == "Retain"
            && policy_managers(volume).all(|entry| entry["manager"] == MANAGER)
            && !has_manifest(volume);
        let period_s = period.parse().ok().filter(|period_s| is_ours && 0 < *period_s)?;
        Some(Reprieve { period_s, countdown: countdown(volume) })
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
    /// `until_s` in RFC 3339.
    pub fn until(&self) -> String {
        Timestamp::from_second(self.until_s).unwrap_or(Timestamp::MAX).to_string()
    }

    /// The value of the annotation for a whole volume.
    pub fn to_annotation(&self, volume: &Value) -> String {
        format!("{},{},{}", self.until(), self.left_s, text(&volume["spec"]["claimRef"]["uid"]))
    }
}

/// A countdown for an earlier claim is void.
fn countdown(volume: &Value) -> Option<Countdown> {
    let annotation = text(&volume["metadata"]["annotations"][Reprieve::COUNTDOWN_ANNOTATION]);
    let [until, left, claim] = Vec::from_iter(annotation.split(','))[..] else { return None };
    let countdown =
        Countdown { until_s: until.parse().ok().map(Timestamp::as_second)?, left_s: left.parse().ok()? };
    (volume["spec"]["claimRef"]["uid"] == claim).then_some(countdown)
}

fn policy_managers(volume: &Value) -> impl Iterator<Item = &Value> {
    let entries = volume["metadata"]["managedFields"].as_array().into_iter().flatten();
    entries.filter(|entry| entry["fieldsV1"]["f:spec"]["f:persistentVolumeReclaimPolicy"].is_object())
}

/// Whether a whole volume comes from somebody's manifest, and not only from a provisioner.
pub fn has_manifest(volume: &Value) -> bool {
    let annotations = &volume["metadata"]["annotations"];
    annotations["pv.kubernetes.io/provisioned-by"].is_null()
        || annotations["kubectl.kubernetes.io/last-applied-configuration"].is_string()
        || policy_managers(volume).any(|entry| entry["operation"] == "Apply")
        || managed_reason(volume, &[]).is_some()
}
