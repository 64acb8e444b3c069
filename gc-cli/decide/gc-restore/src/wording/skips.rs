//! Why an object is left out.

use gc_print::Command;

use super::disks::describe_remains;
use super::reason::Reason;
use super::remark::Remark;
use crate::key::Key;
use crate::live::findings::Skip;
use crate::options::Options;

pub(super) fn skip(skip: &Skip, options: &Options) -> Remark {
    match skip {
        Skip::StillTerminating => Remark::warning(
            Reason::StillTerminating,
            "was terminating before the deletion, and still exists; run this command again when it is gone",
        ),
        Skip::Record => Remark::note(Reason::Record, "only a record of the past"),
        Skip::EarlierRevision => Remark::note(
            Reason::History,
            "an earlier revision for kubectl rollout undo; it comes back only with its workload, or with \
             --include-controlled",
        ),
        Skip::HistoryRefused(error) => {
            Remark::note(Reason::History, format!("is missing for kubectl rollout undo: {}", error.message))
        }
        Skip::MadeByController { is_chosen } => {
            let advice = if *is_chosen { "; to restore them, add --include-controlled" } else { "" };
            Remark::note(Reason::Recreated, format!("a controller makes new ones{advice}"))
        }
        Skip::PodOfJob => Remark::note(Reason::Recreated, "a restored Job makes new ones"),
        Skip::ClaimLeftToOperator { volume, is_waiting } => claim_left_to_operator(volume, *is_waiting),
        Skip::OwnerSkipped { kind } => {
            Remark::note(Reason::OwnerSkipped, format!("owned by a {kind} that is skipped"))
        }
        Skip::Finished { kind } if kind.contains("Backup") => Remark::note(
            Reason::Finished,
            "finished backups; only the files have these records now, and --include-finished runs them again",
        ),
        Skip::Finished { .. } => {
            Remark::note(Reason::Finished, "finished; to run them again, add --include-finished")
        }
        Skip::FinalPhase { order, phase } => {
            let message =
                format!("left out, because the status says {phase}; to create it, so that it may run again");
            Remark::note(Reason::Finished, message).with_command(run_again(order, options), options)
        }
        Skip::NamedFinished(order) => Remark::warning(
            Reason::Finished,
            "left out, because it had finished; to run it again from the beginning, which can overwrite newer data",
        )
        .with_command(run_again(order, options), options),
        Skip::VolumeNotNeeded => Remark::note(Reason::OtherSource, "not needed by the new claim"),
        Skip::OtherSource { source } => {
            Remark::note(Reason::OtherSource, format!("was made again from {source}, and stays as it is"))
        }
        Skip::DiskDestroyed(loss) => Remark::warning(Reason::VolumeLost, loss.to_string()),
        Skip::PolicyDestroysDisk => Remark::warning(
            Reason::VolumeLost,
            "the reclaim policy destroys the data when the claim is deleted",
        ),
        Skip::DiskUncertain(remains) => Remark::warning(
            Reason::DiskUnknown,
            format!("{}; to try the disk, name this volume after restore -f FILE", describe_remains(remains)),
        ),
        Skip::VolumeExistsAgain => Remark::routine(Reason::Recreated, "exists again"),
        Skip::EarlierSafePoint => {
            Remark::note(Reason::Snapshot, "an earlier safe point, which cannot be taken again")
        }
        Skip::WouldTakeSnapshot => Remark::warning(
            Reason::Snapshot,
            "would take a new snapshot instead of bringing back the old one",
        ),
        Skip::SnapshotLost(copy) => snapshot_lost(copy.as_deref()),
        Skip::SnapshotInGroup => Remark::warning(
            Reason::Snapshot,
            "does not come back, because it belongs to a VolumeGroupSnapshot; its data goes with the group, unless the \
             group's content has the policy Retain",
        ),
        Skip::SnapshotNameTaken(content) => Remark::warning(
            Reason::Snapshot,
            format!("does not come back while another snapshot has its name; {content} may still have its data"),
        ),
        Skip::SnapshotNotRetained(content) => Remark::warning(
            Reason::Snapshot,
            format!("does not come back, because {content} is not retained, and destroys its data"),
        ),
        Skip::SnapshotNotImported(content) => Remark::warning(
            Reason::Snapshot,
            format!("does not come back, because {content} is unreadable or not ready; it may still have the data"),
        ),
        Skip::ContentOfSnapshot => Remark::routine(Reason::Snapshot, "comes back with its snapshot"),
        Skip::RunsOnRescuedDisk { is_only } => Remark::note(
            Reason::ApplicationRuns,
            "in use on its rescued disk, and stays as it is; only an application that you have deleted goes back",
        )
        .warning_if(*is_only),
        Skip::AccountMissing(account) => Remark::warning(
            Reason::AccountMissing,
            format!("Kubernetes would delete the token, because {account} is gone"),
        ),
        Skip::ReleaseChanged { release, has_only_records } => {
            let message = format!(
                "the Helm release {release} was installed or changed since, and Helm would mix the two histories"
            );
            Remark::note(Reason::ReleaseChanged, message).warning_if(*has_only_records)
        }
    }
}

fn claim_left_to_operator(volume: &Key, is_waiting: bool) -> Remark {
    let mut message = format!("its data is lost with {volume}; a new claim is left to its operator");
    if is_waiting {
        message += ", once you have deleted the present one, which waits for that volume, and its pods";
    }
    Remark::warning(Reason::VolumeLost, message)
}

fn snapshot_lost(copy: Option<&str>) -> Remark {
    let mut message = "does not come back, because its content is gone".to_owned();
    if let Some(copy) = copy {
        message += &format!("; if that was retained in time, your storage system still has {copy}");
    }
    Remark::warning(Reason::SnapshotLost, message)
}

/// The command that creates a finished object.
fn run_again(order: &Key, options: &Options) -> Command {
    let command = options.same_files.clone().mergeable(&order.reference().type_and_name());
    command.namespace(&order.namespace).word("--include-finished")
}
