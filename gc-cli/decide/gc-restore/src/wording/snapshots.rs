//! Snapshots.

use std::fmt;

use jiff::Timestamp;

use super::reason::Reason;
use super::remark::Remark;
use crate::disks::findings::{GoBackRefusal, SnapshotFault, SnapshotSource};
use crate::key::Key;

/// A daily backup leaves dozens of contents for one disk.
const CONTENTS_SHOWN_MAX: usize = 3;

pub(super) fn copy_may_be_gone() -> Remark {
    Remark::warning(
        Reason::DiskUnknown,
        "its data may be destroyed, because a content that names it is being deleted or is gone; try it before you rely \
         on it",
    )
}

pub(super) fn copy_unchecked() -> Remark {
    Remark::warning(
        Reason::DiskUnknown,
        "nothing checks that its data still exists, which needs its class and the right to patch \
         volumesnapshotcontents/status; try it before you rely on it",
    )
}

pub(super) fn survivor(snapshot: &Key, cut: Option<Timestamp>, is_safe_point: bool) -> Remark {
    let advice = if is_safe_point {
        "restore --from-snapshots creates the claim from it"
    } else {
        "a claim that you create from it stays as it is"
    };
    // Some storage systems destroy the snapshots with their disk, and the objects stay as they were.
    let message =
        format!("a snapshot of its disk may have survived in {snapshot}, from {}; {advice}", time(cut));
    Remark::warning(Reason::SnapshotSurvives, message)
}

pub(super) fn last_copy(snapshot: &Key, cut: Option<Timestamp>, older_contents: &[String]) -> Remark {
    let mut message = format!(
        "held back, because a disk is gone, and {}/{} may have its data from {}",
        snapshot.kind.to_lowercase(),
        snapshot.name,
        time(cut)
    );
    if !older_contents.is_empty() {
        let (named, hidden) = older_contents.split_at(older_contents.len().min(CONTENTS_SHOWN_MAX));
        message += &format!("; older data may be in volumesnapshotcontent {}", named.join(", "));
        if !hidden.is_empty() {
            message += &format!(" and {} more", hidden.len());
        }
    }
    Remark::warning(Reason::SnapshotSurvives, message)
}

pub(super) fn other_source() -> Remark {
    Remark::note(
        Reason::SnapshotImported,
        "gets its old data, but a content as its source; snapscheduler does not expire such a snapshot, and a chart that \
         contains one cannot be upgraded",
    )
}

/// `is_claim` says whether the remark is for a claim that is made from the snapshot.
pub(super) fn fails(snapshot: &Key, error: &str, is_claim: bool) -> Remark {
    let message = if is_claim {
        format!(
            "has no disk from volumesnapshot/{}, whose data may be gone: {error}; if that passes, run \
             this command again",
            snapshot.name
        )
    } else {
        format!("cannot be used, and its data may be gone: {error}")
    };
    Remark::warning(Reason::DiskUnknown, message)
}

/// The words that follow "a snapshot from".
fn time(cut: Option<Timestamp>) -> String {
    cut.map_or_else(|| "an unknown time".into(), |time| format!("{time:.0}"))
}

impl fmt::Display for SnapshotSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "gets the data of its snapshot from {}", time(self.cut))?;
        if !self.is_confirmed {
            f.write_str(", which is no safe point: it was not ready in time, and may have the damage too")?;
        }
        if self.may_be_of_later_disk {
            f.write_str(", which may be of a later disk of a claim with this name; check the data")?;
        }
        Ok(())
    }
}

impl fmt::Display for GoBackRefusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            GoBackRefusal::VolumeReserved { claim, volume } => write!(
                f,
                "{claim} would get {volume} instead, which is reserved for it; first restore it without --from-snapshots"
            ),
            GoBackRefusal::NoSnapshot => f.write_str(
                "no claim in the files has a snapshot that is ready; after several deletions, try the file of an \
                 earlier one",
            ),
        }
    }
}

impl fmt::Display for SnapshotFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SnapshotFault::Request(message) => f.write_str(message),
            SnapshotFault::RetainRefused(message) => write!(f, "cannot retain its volume: {message}"),
            SnapshotFault::VolumeNotRetained => {
                f.write_str("the server has not stored the policy Retain of its volume")
            }
            SnapshotFault::ContentNotRetained => {
                f.write_str("the server has not stored the policy Retain of its content")
            }
            SnapshotFault::ClaimNotBound => f.write_str("the claim is not bound, or is terminating"),
            SnapshotFault::OtherVolume => f.write_str("the claim has another volume"),
            SnapshotFault::OtherResponse => f.write_str("the response is not the snapshot"),
            SnapshotFault::NoContent => f.write_str("it has no content"),
            SnapshotFault::NotReady { last_error: None } => f.write_str("it was not ready within --timeout"),
            SnapshotFault::NotReady { last_error: Some(error) } => {
                write!(f, "it was not ready within --timeout, and its last error was: {error}")
            }
        }
    }
}
