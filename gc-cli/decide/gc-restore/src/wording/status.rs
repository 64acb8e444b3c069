//! The status of a custom resource, and its operator's bookkeeping.

use gc_print::Command;

use super::reason::Reason;
use super::remark::Remark;
use crate::decide::findings::{Omission, StatusFinding};
use crate::options::Options;

pub(super) fn status(finding: &StatusFinding, options: &Options) -> Remark {
    match finding {
        StatusFinding::Restored => Remark::routine(Reason::StatusRestored, "the status is restored"),
        StatusFinding::LeftOut { omission, is_certain } => {
            let condition = if *is_certain { "" } else { " if it is a subresource" };
            Remark::note(
                Reason::StatusDropped,
                format!("the status is left out{condition}, {}", cause(*omission)),
            )
        }
        StatusFinding::Refused(message) => {
            let cause = message.as_deref().unwrap_or("you may not write it");
            let message = format!("lacks its saved status, in which its operator may keep state: {cause}");
            Remark::warning(Reason::StatusRefused, message)
        }
        StatusFinding::Overwritten { conditions } => {
            let message = format!(
                "its operator has removed {} from the restored status, and may repeat its setup over the data; check \
                 the data",
                conditions.join(", ")
            );
            Remark::warning(Reason::StatusOverwritten, message)
        }
        StatusFinding::Stale { holder, deleted } => {
            let message = format!(
                "the saved status of {holder} may be older than its disks, and after a failover, its operator would \
                 erase the newer data; if you know that there was none, add --include-status, or else run at once"
            );
            let command = Command::plugin("undo").object(&deleted.reference());
            Remark::warning(Reason::StatusStale, message).with_command(command, options)
        }
        StatusFinding::StartedAfresh => Remark::warning(
            Reason::OtherStatus,
            "was made again without its saved status, so its operator may serve an older disk; check the data before \
             clients write",
        ),
        StatusFinding::Other => Remark::note(Reason::OtherStatus, "does not have the saved status"),
        StatusFinding::SetUpAgain => Remark::warning(
            Reason::SetUpAgain,
            "what its finalizer has deleted does not come back, and its operator sets it up anew; if the finalizer did \
             not run, that can overwrite the old data, which --include-status prevents",
        ),
        StatusFinding::BookkeepingRestored => Remark::note(
            Reason::BookkeepingRestored,
            "the operator takes it for set up, and does not make again what it has deleted",
        ),
        StatusFinding::BookkeepingDropped => Remark::note(
            Reason::BookkeepingDropped,
            "the operator's record of its work is left out, so it sets the object up again; --include-status prevents \
             that",
        ),
    }
}

fn cause(omission: Omission) -> &'static str {
    match omission {
        Omission::Declined => "as you have asked",
        Omission::DisksGone => "because its disks are gone",
        Omission::DescribesDeleted => {
            "because its finalizer deletes what that describes; if the finalizer did not run, add --include-status"
        }
    }
}
