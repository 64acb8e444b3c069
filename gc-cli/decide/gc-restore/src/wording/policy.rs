//! Why a volume stays retained, and what keeps its rescue open.

use gc_print::Command;

use super::reason::Reason;
use super::remark::Remark;
use crate::disks::findings::{PolicyFinding, Retention};
use crate::disks::finish::Obstacle;
use crate::key::Key;
use crate::options::Options;

pub(super) fn policy(finding: &PolicyFinding, options: &Options) -> Remark {
    match finding {
        PolicyFinding::Retained(volume, cause) => retention(volume, cause, options),
        PolicyFinding::Unbound(volume) => {
            let effect = "is not bound yet; when it is, run this command again";
            about_volume(Remark::note, Reason::VolumeUnbound, volume, effect)
        }
        PolicyFinding::ClaimMayGo(claim) => Remark::warning(
            Reason::StillRetained,
            format!("keeps the policy Retain, because {claim} is gone, or is not known to stay"),
        ),
    }
}

fn retention(volume: &Key, cause: &Retention, options: &Options) -> Remark {
    match cause {
        Retention::RescueOpen => still_retained(Remark::routine, volume, " until the rescue is finished"),
        Retention::RescueOpenForLoneVolume => {
            let command = Command::plugin("undo --finish").mergeable(&format!("pv/{}", volume.name));
            still_retained(Remark::warning, volume, "; to finish its rescue, run")
                .with_command(command, options)
        }
        Retention::ApplicationMissing => {
            still_retained(Remark::note, volume, " at least until its application is restored")
        }
        Retention::VolumeGoing => still_retained(Remark::note, volume, " until the rescue is finished"),
        Retention::StillDeleting(object) => {
            still_retained(Remark::note, volume, &format!(" until {object} is gone"))
        }
    }
}

fn about_volume(make: fn(Reason, String) -> Remark, reason: Reason, volume: &Key, effect: &str) -> Remark {
    make(reason, format!("{volume} {effect}")).in_short(format!("the volume {effect}"))
}

/// `ending` continues "keeps the policy Retain".
fn still_retained(make: fn(Reason, String) -> Remark, volume: &Key, ending: &str) -> Remark {
    about_volume(make, Reason::StillRetained, volume, &format!("keeps the policy Retain{ending}"))
}

impl Obstacle {
    /// Says why `undo --finish` leaves a rescue open.
    pub(crate) fn clause(self) -> &'static str {
        match self {
            Obstacle::ClaimWaits => "a claim still waits for the disk or its snapshot",
            Obstacle::CopyIsGoing => "the claim from its snapshot is being deleted",
            Obstacle::VolumeIsGoing => "the volume is being deleted",
            Obstacle::ClaimIsGoing => "the claim, its application or its namespace is being deleted",
            Obstacle::Protected => "the volume is protected",
            Obstacle::MadeAvailable => "somebody has made the volume available",
            Obstacle::SharedStorage => "another volume names the same storage",
            Obstacle::OnlySnapshot => "only a snapshot is left of the disk",
            Obstacle::Replaced => "the claim has another disk now",
            Obstacle::Unclaimed => "the claim is gone",
            Obstacle::UnendedDeletion => {
                "a delete --keep-volumes has not ended; wait for it, or restore its saved file to give it up"
            }
            Obstacle::OperatorCleansUp => {
                "a custom resource in its namespace may still be terminating, and its operator can delete the claim"
            }
            Obstacle::SyncPaused => {
                "its sync is paused or has stalled, and can delete the claim when it resumes"
            }
            Obstacle::SyncPrunes => "a sync may prune the claim, or an object that takes it along",
            Obstacle::GoingBack => "a restore --from-snapshots has begun to go back to its snapshot",
        }
    }
}
