//! Decides the next step for one volume.
//!
//! The only steps that lead to a loss let Kubernetes go on with what it has tried to do: release a volume whose claim is
//! gone. No step changes the policy of a volume that the present trash keeps.

use std::time::Duration;

use gc_loss::volume::{Change, Countdown, Mark, Phase, Problem, Reclaim, Record, Volume};
use gc_loss::{has_manifest, placeholder_reason};

use crate::claim::{ClaimState, Worth};
use crate::disks::Sharing;

/// How often the time that was waited is written to the volume. A restart loses at most this much.
const CHECKPOINT_S: i64 = 900;
/// How soon a volume is looked at again if no event shows the change that it waits for.
const RECHECK_INTERVAL: Duration = Duration::from_secs(60);
/// How often a lasting problem is reported. The API server keeps an Event for an hour by default.
const REPORT_INTERVAL: Duration = Duration::from_secs(1_800);
/// How long a restore gets to create the claim for which it has reserved a volume.
const RESTORE_WAIT: Duration = Duration::from_secs(600);

/// The values of the flags.
#[derive(Clone, Debug)]
pub struct Settings {
    /// How long a volume outlives its claim at most. With zero, bound volumes lose their mark.
    pub period: Duration,
    /// The storage classes whose volumes are kept. Empty for all.
    pub classes: Vec<String>,
}

/// What was just read about one volume.
#[derive(Clone, Debug)]
#[non_exhaustive]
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
}

/// What to do next for a volume.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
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
}

impl<'a> Reading<'a> {
    /// A reading of only the volume.
    pub fn new(volume: Volume<'a>, server_time_s: i64, waited: Duration) -> Reading<'a> {
        Reading { volume, server_time_s, waited, pending_claim: None, claim: None, sharing: None }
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
        Mark::Exempt if volume.period_s().is_some() => Step::Patch(Change::Unmark),
        Mark::Exempt => Step::Leave,
    }
}

fn unmarked<'a>(settings: &Settings, reading: &Reading<'a>) -> Step<'a> {
    let volume = &reading.volume;
    // Git would take the reservation of an applied volume back.
    let is_candidate = volume.phase == Phase::Bound
        && volume.claim_uid().is_some()
        && !has_manifest(volume.object)
        && placeholder_reason(volume.object).is_none();
    if !is_candidate || settings.period.is_zero() {
        return Step::Leave;
    }
    let class = &volume.object["spec"]["storageClassName"];
    let has_class = settings.classes.is_empty() || settings.classes.iter().any(|name| class == name);
    let mark = Step::Patch(Change::Mark { period_s: seconds(settings.period) });
    match reading.claim {
        None => Step::ReadClaim,
        Some(ClaimState::Bound { worth: Worth::Always, .. }) => mark,
        Some(ClaimState::Bound { worth: Worth::Normal, .. }) if has_class => mark,
        Some(_) => Step::Leave,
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
        Some(ClaimState::Absent | ClaimState::Waiting) => {
            let countdown = volume.new_countdown(period_s, reading.server_time_s);
            Step::Patch(Change::Keep(Record {
                claim_uid,
                since_s: reading.server_time_s,
                countdown: Some(countdown),
            }))
        }
        // If the claim goes before it names the volume, no event names the volume either.
        Some(ClaimState::Binding) => Step::Wait(RECHECK_INTERVAL),
        Some(ClaimState::Bound { .. }) if !settings.period.is_zero() => Step::Leave,
        Some(claim) if is_dispensable(claim) => Step::Patch(Change::Unmark),
        Some(ClaimState::Bound { .. }) => Step::Wait(RECHECK_INTERVAL),
    }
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
    let count = |countdown| Step::Patch(Change::Count(Record { countdown, ..record }));
    let countdown = match (record.countdown, volume.is_protected()) {
        (Some(_), true) => return count(None),
        (None, true) => return Step::Report(Problem::Protected, REPORT_INTERVAL),
        (None, false) => {
            let period_s = period_s(settings, volume).unwrap_or(0);
            return count(Some(volume.new_countdown(period_s, reading.server_time_s)));
        }
        (Some(countdown), false) => countdown,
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

/// Whether the volume of this claim may lose its mark. A deletion that has begun was promised the trash.
fn is_dispensable(claim: ClaimState) -> bool {
    matches!(claim, ClaimState::Bound { stays: true, .. } | ClaimState::Bound { worth: Worth::Scratch, .. })
}

/// With the period zero, a volume that is still marked has the period with which it was marked.
fn period_s(settings: &Settings, volume: &Volume<'_>) -> Option<i64> {
    if settings.period.is_zero() { volume.period_s() } else { Some(seconds(settings.period)) }
}

fn seconds(duration: Duration) -> i64 {
    i64::try_from(duration.as_secs()).unwrap_or(i64::MAX)
}
