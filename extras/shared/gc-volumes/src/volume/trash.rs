//! What the trash writes on a volume, and how long it keeps one.

use gc_api::ObjectExt;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Reclaim, Volume, format_time, keys, parse_time};

/// A volume that is deleted within this time after its claim counts as deleted with it, as by `kubectl delete pvc,pv`.
const SAME_DELETION_S: i64 = 30;

/// What the label [`keys::LABEL`] says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    /// There is no label.
    None,
    /// `true`: the admission policy stops the release of the volume.
    Marked,
    /// `kept`: the same, and gc-daemon has put the volume into the trash.
    Kept,
    /// Any other value: a person does not want the volume kept.
    Exempt,
}

/// When a volume in the trash is freed. Both conditions must be met, so that a clock that jumps frees nothing early.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Countdown {
    /// The API server's clock must have reached this time, in seconds since the Unix epoch.
    pub until_s: i64,
    /// gc-daemon must have waited this long since it first read the annotation.
    pub left_s: i64,
}

/// The annotation [`keys::RECORD`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Record<'a> {
    /// The UID of the deleted claim.
    pub claim_uid: &'a str,
    /// When the volume was put into the trash, in seconds since the Unix epoch.
    pub since_s: i64,
    /// `None` while the volume is protected, or lacks [`Evidence`](super::Evidence). Its time begins again afterwards.
    pub countdown: Option<Countdown>,
}

/// A [`Record`] in JSON.
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
struct Stored<'a> {
    /// A backup copies the annotation to a volume with another UID, whose disk may be in use elsewhere.
    volume_uid: &'a str,
    claim_uid: &'a str,
    since: &'a str,
    until: Option<&'a str>,
    seconds_left: Option<i64>,
}

impl Mark {
    /// Whether the admission policy selects the volume.
    pub fn stops_release(self) -> bool {
        matches!(self, Mark::Marked | Mark::Kept)
    }
}

impl Countdown {
    /// The countdown of a volume that is put into the trash at `now_s`, to be kept for `period_s`.
    pub fn new(period_s: i64, now_s: i64) -> Countdown {
        Countdown { until_s: now_s.saturating_add(period_s), left_s: period_s }
    }

    /// `until_s` in RFC 3339.
    pub fn until(&self) -> String {
        format_time(self.until_s)
    }
}

impl<'a> Record<'a> {
    pub(super) fn of(volume: &'a Value) -> Option<Record<'a>> {
        let stored: Stored<'a> = serde_json::from_str(volume.annotation(keys::RECORD)?).ok()?;
        if volume.uid() != stored.volume_uid || stored.claim_uid.is_empty() {
            return None;
        }
        let countdown = match (stored.until, stored.seconds_left) {
            (Some(until), Some(left_s)) => Some(Countdown { until_s: parse_time(until)?, left_s }),
            _ => None,
        };
        Some(Record { claim_uid: stored.claim_uid, since_s: parse_time(stored.since)?, countdown })
    }

    pub(super) fn to_annotation(self, volume_uid: &str) -> String {
        let since = format_time(self.since_s);
        let until = self.countdown.map(|countdown| countdown.until());
        let stored = Stored {
            volume_uid,
            claim_uid: self.claim_uid,
            since: &since,
            until: until.as_deref(),
            seconds_left: self.countdown.map(|countdown| countdown.left_s),
        };
        serde_json::to_string(&stored).unwrap_or_default()
    }
}

impl Volume<'_> {
    /// What its label says.
    pub fn mark(&self) -> Mark {
        match self.object.label(keys::LABEL) {
            _ if self.has_legacy_exemption() => Mark::Exempt,
            None => Mark::None,
            Some("true") => Mark::Marked,
            Some("kept") => Mark::Kept,
            Some(_) => Mark::Exempt,
        }
    }

    /// The period that gc-daemon had when it marked the volume.
    pub fn period_s(&self) -> Option<i64> {
        self.annotation(keys::PERIOD)?.parse().ok().filter(|period_s| 0 < *period_s)
    }

    /// Until when a marked volume is kept if its claim goes at `now_s`. This holds only while the admission policy is in
    /// force, which [`Volume::release_probe`] shows.
    pub fn countdown_if_claim_goes(&self, now_s: i64) -> Option<Countdown> {
        let is_marked = self.mark().stops_release() && self.policy == Reclaim::Delete && !self.is_in_trash;
        is_marked.then_some(Countdown::new(self.period_s()?, now_s))
    }

    /// When somebody has deleted the volume, if it was in the trash by then. That frees it at once.
    pub fn deleted_in_trash_s(&self) -> Option<i64> {
        let with_claim_until_s = self.record?.since_s.saturating_add(SAME_DELETION_S);
        self.object.grace_end_s().filter(|deleted_s| with_claim_until_s < *deleted_s)
    }
}
