//! Decides the next step for one volume.
//!
//! The only steps that lead to a loss let Kubernetes go on with what it has tried to do: release a volume whose claim is
//! gone. No step changes the policy of a volume that the present trash keeps.

use std::time::Duration;

use gc_api::ObjectExt;
use gc_volumes::has_manifest;
use gc_volumes::{
    Change, Countdown, Doubt, Evidence, Mark, Phase, Problem, Reclaim, Record, StorageClass, Volume,
    placeholder_reason,
};
use serde_json::Value;

use crate::claim::{ClaimState, Worth};
use crate::disks::Sharing;
use crate::settings::Settings;

/// How often the time that was waited is written to the volume. A restart loses at most this much.
const CHECKPOINT_S: i64 = 900;
/// How soon a volume is looked at again if no event shows the change that it waits for.
const RECHECK_INTERVAL: Duration = Duration::from_secs(60);
/// How often a lasting problem is reported. The API server keeps an Event for an hour by default.
const REPORT_INTERVAL: Duration = Duration::from_secs(1_800);
/// How long a restore gets to create the claim for which it has reserved a volume.
const RESTORE_WAIT: Duration = Duration::from_secs(600);
/// Kubernetes removes it from a deleted volume that is not bound.
const PROTECTION_FINALIZER: &str = "kubernetes.io/pv-protection";

/// What was just read about one volume.
#[derive(Clone, Debug)]
pub struct Reading<'a> {
    /// The volume.
    pub volume: Volume<'a>,
    /// The API server's time at the read of the volume, in seconds since the Unix epoch.
    pub server_time_s: i64,
    /// The result of [`Tracker::observe`](crate::Tracker::observe).
    pub waited: Duration,
    /// The namespace and the name of a pending claim that names the volume, if the caller's watch shows one.
    pub pending_claim: Option<(String, String)>,
    /// The answer to [`Step::ReadClaim`].
    pub claim: Option<ClaimState>,
    /// The answer to [`Step::ListVolumes`].
    pub sharing: Option<Sharing>,
    /// The answer to [`Step::ReadClass`]: the whole StorageClass, or null if it does not exist.
    pub class: Option<Value>,
}

/// What to do next for a volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step<'a> {
    /// Read the claim, set [`Reading::claim`], and ask again.
    ReadClaim,
    /// Compare its disk with those of all volumes, set [`Reading::sharing`], and ask again.
    ListVolumes,
    /// Nothing, until the volume or its claim changes.
    Leave,
    /// Look again after this time.
    Wait(Duration),
    /// Send the patch for this change.
    Patch(Change<'a>),
    /// Tell people about the problem, and look again after this time.
    Report(Problem, Duration),
    /// Read its storage class, set [`Reading::class`], and ask again.
    ReadClass,
}

impl<'a> Reading<'a> {
    /// A reading of only the volume.
    pub fn new(volume: Volume<'a>, server_time_s: i64, waited: Duration) -> Reading<'a> {
        Reading {
            volume,
            server_time_s,
            waited,
            pending_claim: None,
            claim: None,
            sharing: None,
            class: None,
        }
    }
}

/// Decides from one reading.
pub fn next_step<'a>(settings: &Settings, reading: &Reading<'a>) -> Step<'a> {
    let volume = &reading.volume;
    if volume.is_in_trash {
        return in_trash(settings, reading);
    }
    if volume.is_legacy() {
        return legacy(settings, reading);
    }
    // Kubernetes has released it, or keeps its data by itself.
    if volume.phase == Phase::Released || volume.policy != Reclaim::Delete {
        return Step::Leave;
    }
    match volume.mark() {
        Mark::None => unmarked(settings, reading),
        Mark::Marked | Mark::Kept => marked(settings, reading),
        // The label and the annotation of an exemption disagree if a person has added the annotation.
        Mark::Exempt if volume.period_s().is_some() || volume.has_recorded(Evidence::None) => {
            Step::Patch(Change::Unmark)
        }
        Mark::Exempt => Step::Leave,
    }
}

/// What shows that no later volume gets the storage. `None` until the storage class is read, if that is needed.
fn evidence(settings: &Settings, reading: &Reading<'_>) -> Option<Evidence> {
    let volume = &reading.volume;
    Some(match volume.doubt() {
        None => Evidence::Volume,
        // The record outlives the class, which can go in the same accident as the claim.
        Some(Doubt::NeedsClass) if volume.has_recorded(Evidence::Class) => Evidence::Class,
        Some(_) if settings.names(volume.class_name()) => Evidence::Administrator,
        Some(Doubt::NeedsClass) if StorageClass(reading.class.as_ref()?).vouches_for(volume) => {
            Evidence::Class
        }
        Some(_) => Evidence::None,
    })
}

/// Whether the settings and the claim ask for the volume to be kept.
fn is_wanted(settings: &Settings, volume: &Volume<'_>, worth: Worth) -> bool {
    match worth {
        _ if settings.period.is_zero() => false,
        Worth::Always => true,
        Worth::Normal => settings.selects(volume.class_name()),
        Worth::Scratch => false,
    }
}

fn unmarked<'a>(settings: &Settings, reading: &Reading<'a>) -> Step<'a> {
    let volume = &reading.volume;
    // Git would take the reservation of an applied volume back.
    let is_candidate = volume.phase == Phase::Bound
        && volume.claim_uid().is_some()
        && !has_manifest(volume.object)
        && placeholder_reason(volume.object).is_none();
    let has_lost_mark = volume.has_recorded(Evidence::None);
    if !has_lost_mark && (!is_candidate || settings.period.is_zero()) {
        return Step::Leave;
    }
    let Some(evidence) = evidence(settings, reading) else { return Step::ReadClass };
    let is_wanted = match reading.claim {
        None => return Step::ReadClaim,
        Some(ClaimState::Bound { worth, .. }) => is_candidate && is_wanted(settings, volume, worth),
        Some(_) => return Step::Leave,
    };
    if is_wanted && evidence != Evidence::None {
        return Step::Patch(Change::Mark { period_s: seconds(settings.period) });
    }
    match (has_lost_mark, is_wanted) {
        (true, true) => {
            let flag = settings.flag_with(volume.class_name());
            Step::Report(Problem::NoLongerKept { flag }, REPORT_INTERVAL)
        }
        // Nobody expects it to be kept any more, so the report ends.
        (true, false) => Step::Patch(Change::Unmark),
        (false, _) => Step::Leave,
    }
}

fn marked<'a>(settings: &Settings, reading: &Reading<'a>) -> Step<'a> {
    let volume = &reading.volume;
    let Some(period_s) = period_s(settings, volume) else { return Step::Patch(Change::Unmark) };
    let is_up_to_date = volume.mark() == Mark::Marked && volume.period_s() == Some(period_s);
    if !is_up_to_date {
        return Step::Patch(Change::Mark { period_s });
    }
    let Some(claim_uid) = volume.claim_uid() else {
        // A restore or a person has made it available for a new claim.
        return match RESTORE_WAIT.checked_sub(reading.waited).filter(|left| !left.is_zero()) {
            Some(left) => Step::Wait(left),
            None => Step::Report(Problem::NeverRestored, REPORT_INTERVAL),
        };
    };
    match reading.claim {
        None => Step::ReadClaim,
        // Also without evidence: by now, a new claim may have the storage that a release would destroy.
        Some(ClaimState::Absent | ClaimState::Waiting) => {
            let countdown = Countdown::new(period_s, reading.server_time_s);
            Step::Patch(Change::Keep(Record {
                claim_uid,
                since_s: reading.server_time_s,
                countdown: Some(countdown),
            }))
        }
        // If the claim goes before it names the volume, no event names the volume either.
        Some(ClaimState::Binding) => Step::Wait(RECHECK_INTERVAL),
        Some(ClaimState::Bound { worth, stays }) => judge_again(settings, reading, worth, stays),
    }
}

/// Decides for a bound volume that may have been marked with other settings, or by another rule.
fn judge_again<'a>(settings: &Settings, reading: &Reading<'a>, worth: Worth, claim_stays: bool) -> Step<'a> {
    let volume = &reading.volume;
    let Some(evidence) = evidence(settings, reading) else { return Step::ReadClass };
    let removal = match evidence {
        _ if !is_wanted(settings, volume, worth) => Change::Unmark,
        Evidence::None => Change::UnmarkWithoutEvidence,
        _ if volume.has_recorded(evidence) => return Step::Leave,
        _ => return Step::Patch(Change::RecordEvidence(evidence)),
    };
    // A deletion that has begun was promised the trash.
    let is_dispensable = claim_stays || worth == Worth::Scratch && settings.period.is_zero();
    if is_dispensable { Step::Patch(removal) } else { Step::Wait(RECHECK_INTERVAL) }
}

fn in_trash<'a>(settings: &Settings, reading: &Reading<'a>) -> Step<'a> {
    let volume = &reading.volume;
    if volume.policy != Reclaim::Delete {
        // A person's policy wins, and the volume becomes what Kubernetes would have made of it. A restore that has
        // retained it reserves it next, and a patch from here would only conflict with that.
        let is_ours = volume.record.is_some() && volume.earlier_policy().is_none();
        return if is_ours { Step::Patch(Change::Release) } else { Step::Leave };
    }
    let Some(record) = volume.record else { return Step::Report(Problem::Unrecorded, REPORT_INTERVAL) };
    let Some(evidence) = evidence(settings, reading) else { return Step::ReadClass };
    if !volume.has_recorded(evidence) {
        return Step::Patch(Change::RecordEvidence(evidence));
    }
    let obstacle = match evidence {
        _ if volume.is_protected() => Some(Problem::Protected),
        Evidence::None => Some(Problem::NoEvidence),
        _ => None,
    };
    let count = |countdown| Step::Patch(Change::Count(Record { countdown, ..record }));
    let countdown = match (record.countdown, obstacle) {
        (Some(_), Some(_)) => return count(None),
        (None, Some(problem)) => return Step::Report(problem, REPORT_INTERVAL),
        (None, None) => {
            let period_s = period_s(settings, volume).unwrap_or(0);
            return count(Some(Countdown::new(period_s, reading.server_time_s)));
        }
        (Some(countdown), None) => countdown,
    };
    if volume.deleted_in_trash_s().is_some() {
        return free(reading);
    }
    let left_s = countdown.left_s.saturating_sub(seconds(reading.waited)).max(0);
    let wait_s = left_s.max(countdown.until_s.saturating_sub(reading.server_time_s));
    let is_due = wait_s == 0;
    if !is_due && CHECKPOINT_S <= countdown.left_s - left_s {
        return count(Some(Countdown { left_s, ..countdown }));
    }
    match reading.pending_claim.clone() {
        // A terminating volume cannot be bound, so it is not kept any longer for a claim.
        Some((namespace, name)) if !(is_due && volume.is_terminating()) => {
            Step::Report(Problem::WaitingClaim { namespace, name }, RECHECK_INTERVAL)
        }
        _ if is_due => free(reading),
        _ => Step::Wait(Duration::from_secs(wait_s.min(CHECKPOINT_S).unsigned_abs())),
    }
}

/// Decides for a volume whose time in the trash is over.
fn free<'a>(reading: &Reading<'a>) -> Step<'a> {
    let volume = &reading.volume;
    // Kubernetes is about to remove this object, and no provisioner waits for it. A release would destroy nothing, and
    // would prevent the Event `DiskLeftBehind`, which is posted only for a volume that is still in the trash.
    if volume.is_terminating() && volume.object.finalizers().eq([PROTECTION_FINALIZER]) {
        return Step::Leave;
    }
    // The watch of claims can be behind, so the claim of the old name is read.
    match (reading.claim, volume.claim) {
        (None, _) => return Step::ReadClaim,
        (Some(ClaimState::Waiting), Some(claim)) if !volume.is_terminating() => {
            let problem =
                Problem::WaitingClaim { namespace: claim.namespace.into(), name: claim.name.into() };
            return Step::Report(problem, RECHECK_INTERVAL);
        }
        (Some(_), _) => {}
    }
    match &reading.sharing {
        None => Step::ListVolumes,
        Some(Sharing::With(other)) => Step::Report(Problem::SharedDisk(other.clone()), RECHECK_INTERVAL),
        Some(Sharing::Alone) => Step::Patch(Change::Release),
    }
}

fn legacy<'a>(settings: &Settings, reading: &Reading<'a>) -> Step<'a> {
    let volume = &reading.volume;
    let shares_disk_with = match &reading.sharing {
        None => return Step::ListVolumes,
        Some(Sharing::With(other)) => Some(other.clone()),
        Some(Sharing::Alone) => None,
    };
    let gets_policy_back = settings.period.is_zero()
        && shares_disk_with.is_none()
        && volume.phase == Phase::Bound
        && !volume.is_terminating()
        && !volume.is_protected();
    match reading.claim {
        None if gets_policy_back => Step::ReadClaim,
        Some(ClaimState::Bound { stays: true, .. }) if gets_policy_back => {
            Step::Patch(Change::PutBack(Reclaim::Delete))
        }
        _ => Step::Report(Problem::Legacy { shares_disk_with }, REPORT_INTERVAL),
    }
}

/// With the period zero, a volume that is still marked has the period with which it was marked.
fn period_s(settings: &Settings, volume: &Volume<'_>) -> Option<i64> {
    if settings.period.is_zero() { volume.period_s() } else { Some(seconds(settings.period)) }
}

fn seconds(duration: Duration) -> i64 {
    i64::try_from(duration.as_secs()).unwrap_or(i64::MAX)
}
