//! Why an object is held back, or is not replaced.

use std::fmt;

use super::application_name;
use super::reason::Reason;
use super::remark::Remark;
use crate::decide::findings::{Blocker, Exchange, HoldFinding, Irreplaceable, Objection, Stake};

pub(super) fn objection(objection: &Objection) -> Remark {
    match objection {
        Objection::StatusForbidden => Remark::warning(
            Reason::StatusForbidden,
            "you may not write its status, without which its operator can destroy the data on its disks; ask an \
             administrator to restore it, or take that risk with --include-status=false",
        ),
        Objection::OwnerLacksStatus(owner) => recreated(format!(
            "{owner} was made again without its status, so its operator could destroy the old data"
        )),
        Objection::ApplicationIsNewer(application) => {
            recreated(format!("{application} was made again, and could overwrite the old data"))
        }
        Objection::ApplicationRuns(application) => Remark::warning(
            Reason::ApplicationRuns,
            format!("{} runs, and could overwrite the old data", application_name(application)),
        ),
        Objection::ClaimIsNewer(claim) => {
            recreated(format!("held back, because {claim} was made again, and lacks the old data"))
        }
        Objection::InTheWayOfSnapshot(object) => {
            recreated(format!("cannot come from its snapshot while {object} exists"))
        }
        Objection::ControllerStartedAfresh(controller) => recreated(format!(
            "{controller} was made again without its status, and may have chosen another primary"
        )),
        Objection::Superseded { sibling } => Remark::warning(
            Reason::Superseded,
            format!(
                "held back, because its controller has made {sibling} since; after a failover, there would be two \
                 primaries"
            ),
        ),
    }
}

fn recreated(message: String) -> Remark {
    Remark::warning(Reason::OwnerRecreated, message)
}

pub(super) fn hold(finding: &HoldFinding) -> Remark {
    match finding {
        HoldFinding::MayFinishDeletion => {
            Remark::warning(Reason::HeldBack, "held back, because it may finish a deletion")
        }
        HoldFinding::WebhookWithoutWorkload => {
            Remark::warning(Reason::HeldBack, "held back with the workload that answers it")
        }
        HoldFinding::DeletionRefused => {
            Remark::warning(Reason::StillTerminating, "its operator refuses to let the old object go")
        }
        HoldFinding::OwnerTerminating(owner) => {
            Remark::warning(Reason::DeletionUnderWay, format!("its owner {owner} is terminating"))
        }
        HoldFinding::Finalizers(names) => Remark::warning(
            Reason::StillTerminating,
            format!("the old object is still terminating, with the finalizer {}", names.join(", ")),
        ),
        HoldFinding::CouldBeDeletedBy(object) => Remark::warning(
            Reason::DeletionUnderWay,
            format!("{} is terminating, and could delete it again", object.with_namespace()),
        ),
        HoldFinding::ContentsTerminating => Remark::warning(
            Reason::StillTerminating,
            "the old object stays until the terminating objects in it are gone",
        ),
    }
}

impl fmt::Display for Blocker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Blocker::ControllerShutOut => f.write_str(
                "its controller was in the same namespace, and cannot return while that is terminating",
            ),
            Blocker::DeletionError(message) => write!(f, "its controller reports {message:?}"),
        }
    }
}

impl fmt::Display for Stake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.listed {
            0 => f.write_str(&self.destroys),
            count => write!(f, "{} ({count} in its list)", self.destroys),
        }
    }
}

impl fmt::Display for Exchange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Exchange::Patch => f.write_str("gets the saved data"),
            Exchange::Recreate => {
                f.write_str("cannot be changed, so it is deleted and created again; its dependents stay")
            }
            Exchange::Claim { old, new } => write!(
                f,
                "is deleted, and created again with {old}; its present data stays in {new}, with the policy Retain"
            ),
        }
    }
}

impl fmt::Display for Irreplaceable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Irreplaceable::Objection(cause) => f.write_str(&objection(cause).message),
            Irreplaceable::Finalizer(name) => {
                write!(f, "it would have to be deleted, and its finalizer {name} may destroy data")
            }
            Irreplaceable::VolumeNotFound(volume) => {
                write!(f, "{volume} was not found bound to it, and so cannot be retained")
            }
            Irreplaceable::SameStorage { new, old } => write!(
                f,
                "{new} names the same storage as {old}, so there is no other data to bring back; keep this claim, \
                 because deleting it can destroy the old files too"
            ),
            Irreplaceable::NotRetainable { volume, doubt } => {
                write!(f, "{volume} cannot be retained: {doubt}")
            }
            Irreplaceable::ApplicationUnread(application) => {
                write!(f, "{application} cannot be read, and may have started since the plan")
            }
            Irreplaceable::VolumeTerminating(volume) => {
                write!(f, "{volume} is terminating, and would go with it")
            }
        }
    }
}
