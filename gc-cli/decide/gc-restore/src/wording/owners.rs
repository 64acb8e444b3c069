//! Owners and deployers.

use super::reason::Reason;
use super::remark::Remark;
use crate::live::findings::{DeployerFinding, OwnerFinding};

pub(super) fn owner(finding: &OwnerFinding) -> Remark {
    match finding {
        OwnerFinding::Invalid { kind, name } => {
            dropped(Reason::OwnerInvalid, &format!("{kind} {name:?}, which cannot own this object"))
        }
        OwnerFinding::Finished(key) => {
            Remark::note(Reason::OwnerSkipped, format!("without its owner {key}, which has finished"))
        }
        OwnerFinding::Skipped(key) => dropped(Reason::OwnerSkipped, &format!("{key}, which is skipped")),
        OwnerFinding::Terminating(key) => {
            Remark::note(Reason::OwnerTerminating, format!("waits for the deletion of its owner {key}"))
        }
        OwnerFinding::Unreadable(key, error) => {
            Remark::note(Reason::Unreadable, format!("cannot read the owner {key}: {}", error.message))
        }
        OwnerFinding::Forbidden(key) => {
            dropped(Reason::OwnerUnknown, &format!("{key}, which you may not read"))
        }
        OwnerFinding::Unselected(key) => {
            dropped(Reason::OwnerMissing, &format!("{key}, which is saved, but not selected; select it too"))
        }
        OwnerFinding::Missing(key) => {
            dropped(Reason::OwnerMissing, &format!("{key}, which is neither saved nor in the cluster"))
        }
        OwnerFinding::Withheld(key) => dropped(
            Reason::OwnerWithheld,
            &format!("{key}, which lacks its saved status; follow its operator's steps for a recovery"),
        ),
        OwnerFinding::Later(key) => {
            dropped(Reason::OwnerLater, &format!("{key}, which cannot be restored before this object"))
        }
        OwnerFinding::Replaced(key) => Remark::note(
            Reason::OwnerReplaced,
            format!("not collected yet; its owner reference gets the new UID of {key}"),
        ),
        OwnerFinding::Returned(key) => {
            Remark::note(Reason::OwnerReturned, format!("gets its owner {key} back"))
        }
    }
}

fn dropped(reason: Reason, owner: &str) -> Remark {
    Remark::warning(reason, format!("without the owner reference to {owner}"))
}

pub(super) fn deployer(finding: &DeployerFinding) -> Remark {
    match finding {
        DeployerFinding::OtherCluster => Remark::warning(
            Reason::OtherCluster,
            "deploys to another cluster, and would make empty claims and new keys for what was deleted there; \
             undo there first",
        ),
        DeployerFinding::HasSuccessor { successor, object } => {
            let message = format!(
                "{} deploys {object} now; both would claim it, and deleting either can prune it",
                successor.with_namespace()
            );
            Remark::warning(Reason::HasSuccessor, message)
        }
        DeployerFinding::Generated { controller } => {
            let message = format!(
                "its controller {} deletes it again, with all that it deploys, unless it still generates it; \
                 pausing the sync does not prevent that",
                controller.with_namespace()
            );
            Remark::warning(Reason::MayBeDeletedAgain, message)
        }
        // It is a warning only if the cluster shows a reason.
        DeployerFinding::MayPrune { verdict } => Remark::warning(Reason::MayBeDeletedAgain, verdict),
        DeployerFinding::Deployed { verdict } => Remark::note(Reason::Deployed, verdict),
        DeployerFinding::Unknown { verdict } => Remark::note(Reason::MayBeDeletedAgain, verdict),
    }
}
