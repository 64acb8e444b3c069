//! Decides from the last read of a restore what has become of the data of a saved claim.

use gc_api::ObjectExt;
use gc_claims::VolumeClaim;
use gc_undo::disk_state::DiskState;
use gc_volumes::Volume;
use serde_json::Value;

use crate::disks::binding::{rebinds, wiped};
use crate::disks::findings::{DiskFinding, Loss, Reuse, SearchFinding};
use crate::disks::snapshots::source_key;
use crate::key::{Key, VOLUME};
use crate::live::claim_state::{LastStep, last_step};
use crate::live::cluster::Seen;
use crate::live::findings::Remains;
use crate::live::kept_volumes::is_precaution;
use crate::live::view::View;
use crate::saved::archive::Item;
use crate::saved::claims::{claim_of, source_of, volume_of};

/// What has become of the data of a saved claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The claim has its old disk, or one from the snapshot that the user has chosen.
    Restored,
    /// The old disk is kept, and the claim does not have it yet.
    Waiting,
    /// Nothing shows whether the old disk exists, or whether it will.
    InDoubt,
    /// The old disk is gone.
    Lost,
}

pub(crate) struct Judgement {
    pub(crate) outcome: Outcome,
    /// Why the disk is lost or in doubt. `None` if the user may not read the volume, which the plan has said.
    pub(crate) cause: Option<DiskFinding>,
}

impl From<Outcome> for Judgement {
    fn from(outcome: Outcome) -> Judgement {
        Judgement { outcome, cause: None }
    }
}

fn in_doubt(cause: impl Into<DiskFinding>) -> Judgement {
    Judgement { outcome: Outcome::InDoubt, cause: Some(cause.into()) }
}

fn lost(cause: impl Into<DiskFinding>) -> Judgement {
    Judgement { outcome: Outcome::Lost, cause: Some(cause.into()) }
}

/// `searched` is what the preparation has found out about its volume. `None` if the claim has had no disk.
pub(crate) fn judge(view: &View<'_>, claim: &Item, searched: Option<&DiskFinding>) -> Option<Judgement> {
    let key = volume_of(claim);
    if key.is_none() && !claim.is_from_snapshot() {
        return None;
    }
    if let Seen::Unknown(error) = view.live.get(&claim.key) {
        return Some(in_doubt(DiskFinding::Unread(error.clone())));
    }
    let Some(key) = key else {
        if new_volume_of(view, claim).is_some() {
            return Some(Outcome::Restored.into());
        }
        return Some(failing_source(view, claim).map_or(Outcome::Waiting.into(), in_doubt));
    };
    Some(match view.live.get(&key) {
        Seen::Present(volume) => with_volume(view, claim, &key, volume, searched),
        Seen::Absent | Seen::Unserved if VolumeClaim::new(&claim.object).was_bound() => {
            without_volume(view, claim, &key)
        }
        Seen::Absent | Seen::Unserved => return None,
        Seen::Unknown(error) if error.is_temporary() => in_doubt(DiskFinding::Unread(error.clone())),
        Seen::Unknown(_) => {
            let live = view.staying(&claim.key).map(VolumeClaim::new);
            let is_bound = live.is_some_and(|live| live.names(&key.name) && live.is_bound());
            if is_bound { Outcome::Restored } else { Outcome::InDoubt }.into()
        }
    })
}

/// The live claim that is made from the snapshot which `--from-snapshots` has chosen.
pub(crate) fn made_from_snapshot<'a>(view: &View<'a>, claim: &Item) -> Option<&'a Value> {
    let live = view.staying(&claim.key)?;
    (claim.is_from_snapshot() && source_of(live) == source_of(&claim.object)).then_some(live)
}

/// The volume of that claim.
pub(crate) fn new_volume_of(view: &View<'_>, claim: &Item) -> Option<Key> {
    Some(Key::new(VOLUME, "", VolumeClaim::new(made_from_snapshot(view, claim)?).volume?))
}

/// The finding for a claim whose snapshot has an error.
fn failing_source(view: &View<'_>, claim: &Item) -> Option<DiskFinding> {
    let snapshot = source_key(claim)?;
    let error = view.live.snapshot_errors.get(&snapshot)?.clone();
    Some(DiskFinding::SnapshotFails { snapshot, error, is_claim: true })
}

fn with_volume(
    view: &View<'_>,
    claim: &Item,
    key: &Key,
    object: &Value,
    searched: Option<&DiskFinding>,
) -> Judgement {
    if let Some(other) = claim_of(object).filter(|other| *other != claim.key) {
        return in_doubt(Loss::VolumeTaken { volume: key.clone(), claim: other });
    }
    if let Some(finding) = wiped(claim, view.archive.item(key), object) {
        return lost(finding);
    }
    let volume = Volume::new(object);
    let live = view.staying(&claim.key);
    let is_bound = live.is_some_and(|live| volume.claim_uid() == Some(live.uid()));
    let late_retain = view.live.late_retains.get(volume.uid).cloned();
    match DiskState::of_volume(&volume, live.is_none(), view.options.now_s, late_retain) {
        DiskState::Lost(loss) if is_bound && volume.is_terminating() && volume.was_retained_late() => {
            return in_doubt(DiskFinding::BoundToDeleted(loss));
        }
        DiskState::Lost(loss) => return in_doubt(DiskFinding::MayBeDestroyed(loss)),
        DiskState::LeftToTrash | DiskState::Reclaiming | DiskState::Doomed if !is_bound => {
            return in_doubt(DiskFinding::NotRetained(key.clone()));
        }
        _ => {}
    }
    let is_claim_gone = live.is_none_or(|live| live.uid() != claim.object.uid());
    let reuse = is_claim_gone.then(|| rebinds(key, object));
    let mut doubts = searched.cloned().into_iter().chain(reuse).chain(made_again(view, key));
    match doubts.find(is_doubt) {
        Some(finding @ DiskFinding::Wiped(_)) => return lost(finding),
        Some(finding) => return in_doubt(finding),
        None => {}
    }
    // A deleted volume goes only after its claim, and both have to be created again.
    let is_awaited = volume.is_terminating() && view.restored(key).is_some();
    let Some(live) = live.filter(|_| !is_awaited) else { return Outcome::Waiting.into() };
    let has_volume = is_bound || VolumeClaim::new(live).names(&key.name);
    match last_step(claim, live, key, object) {
        Some(LastStep::Bound) | None if has_volume => Outcome::Restored.into(),
        _ => Outcome::Waiting.into(),
    }
}

/// Whether a volume with this finding can lack the old data.
fn is_doubt(finding: &DiskFinding) -> bool {
    matches!(
        finding,
        DiskFinding::Wiped(_)
            | DiskFinding::MayBeDestroyed(_)
            | DiskFinding::MadeAgain { .. }
            | DiskFinding::Rebound(_, Reuse::Likely)
            | DiskFinding::Search(SearchFinding::GetsSubstitute { .. } | SearchFinding::HasSubstitute { .. })
    )
}

/// The finding for a volume that comes from the files, if somebody can have freed its disk since it was saved.
fn made_again(view: &View<'_>, key: &Key) -> Option<DiskFinding> {
    let saved = view.archive.item(key).filter(|saved| view.is_made_again(saved))?;
    let is_last_version =
        !is_precaution(saved) && (!view.is_exported(saved) || saved.object.is_terminating());
    let was_retained = !Volume::new(&saved.object).policy.destroys_data();
    (!is_last_version || !was_retained)
        .then_some(DiskFinding::MadeAgain { is_probably_freed: true, was_retained })
}

fn without_volume(view: &View<'_>, claim: &Item, key: &Key) -> Judgement {
    if let Some(loss) = view.live.lost_disks.get(key) {
        return lost(Loss::DiskDestroyed(loss.clone()));
    }
    let last = view.live.last_volumes.get(key).or(view.archive.item(key).map(|saved| &saved.object));
    let last = last.map(Volume::new);
    let was_retained_late = last.is_some_and(|last| view.live.late_retains.contains_key(last.uid));
    if view.restored(key).is_some() && !was_retained_late {
        return made_again(view, key).map_or(Outcome::Waiting.into(), in_doubt);
    }
    if let Some(last) = last.filter(|last| last.may_leave_disk() || !last.policy.destroys_data()) {
        let mut remains = Remains::of(&last);
        remains.was_retained_late |= was_retained_late;
        return in_doubt(DiskFinding::MayRemain(remains));
    }
    if view.staying(&claim.key).is_some_and(|live| VolumeClaim::new(live).names(&key.name)) {
        return lost(Loss::WaitsInVain(key.clone()));
    }
    lost(Loss::HasOtherVolume(key.clone()))
}
