//! What a restore waits for, and why it gives up.

use gc_print::Command;

use super::reason::Reason;
use super::remark::Remark;
use crate::decide::findings::{AdministratorsPart, Failure, Wait};
use crate::options::Options;

const DELETION: &str = "waits until the old object of this name is deleted";

pub(super) fn wait(wait: &Wait, options: &Options) -> Remark {
    match wait {
        Wait::Deletion => Remark::routine(Reason::Terminating, DELETION),
        Wait::StuckDeletion { object, finalizers } => {
            let mut message = DELETION.to_owned();
            if !finalizers.is_empty() {
                message += &format!(", which has the finalizer {}", finalizers.join(", "));
            }
            Remark::routine(Reason::Terminating, message + "; if that does not end, run")
                .with_command(Command::plugin("why").object(&object.reference()), options)
        }
        Wait::Operator(leader) => {
            let message = format!(
                "waits until the operator has deleted the old one; if it is set to keep these, add {leader} to the \
                 restore command"
            );
            Remark::note(Reason::DeletionUnderWay, message)
        }
        Wait::Finalizer(leader) => Remark::note(
            Reason::DeletionUnderWay,
            format!("waits until {} is gone, which could delete it again", leader.with_namespace()),
        ),
        Wait::OtherClaim(claim) => {
            Remark::routine(Reason::Terminating, format!("waits until the old {claim} is deleted"))
        }
        Wait::NotServed { kind, version } => {
            Remark::note(Reason::NotServed, format!("waits until the server serves {kind} in {version}"))
        }
        Wait::Unreadable(None, error) => Remark::note(Reason::Unreadable, &error.message),
        Wait::Unreadable(Some(key), error) => {
            Remark::note(Reason::Unreadable, format!("cannot read {key}: {}", error.message))
        }
        Wait::Webhook { service } => Remark::warning(
            Reason::WebhookNotReady,
            format!("{service} has no ready Pod yet; until it has one, requests that need the webhook fail"),
        ),
        Wait::StatusSettling => Remark::note(Reason::StatusSettling, "its operator gets time to read it"),
        Wait::FirstRevision => Remark::note(
            Reason::RevisionUnrecorded,
            "has its earlier template, and a StatefulSet no replicas, until its controller has acted on that; it then \
             gets its saved spec from this command",
        ),
        Wait::OldPod(pod) => Remark::routine(
            Reason::Terminating,
            format!("waits until the garbage collector has deleted the old {pod}"),
        ),
        Wait::Refused(error) => Remark::note(Reason::Refused, &error.message),
        Wait::Conflict(error) => Remark::note(Reason::Conflict, &error.message),
        Wait::Undone => Remark::note(Reason::Conflict, "somebody else keeps undoing the change"),
    }
}

pub(super) fn failure(failure: &Failure, options: &Options) -> Remark {
    match failure {
        Failure::Unreadable(error) => Remark::warning(Reason::Unreadable, &error.message),
        Failure::Refused(error) => Remark::warning(Reason::Refused, &error.message),
        Failure::Unplanned => {
            Remark::warning(Reason::Conflict, "has changed since the plan, which does not start it")
        }
        Failure::DeletedAgain => {
            Remark::warning(Reason::DeletedAgain, "created, but somebody has deleted it again")
        }
        Failure::WouldUpgrade(workload) => {
            let command = options.same_files.clone().mergeable(&workload.reference().type_and_name());
            Remark::warning(
                Reason::RevisionsMissing,
                "held back, because it has PVCs and may have run an earlier revision, which is unknown or cannot be \
                 brought back; to create it with only the latest revision, which may upgrade its data for good",
            )
            .with_command(command.namespace(&workload.namespace), options)
        }
        Failure::UnknownKind { kind, version, has_other_version } => {
            let advice = if *has_other_version { "convert the file" } else { "install its definition" };
            Remark::warning(
                Reason::UnknownKind,
                format!("the server has no kind {kind} in {version}; {advice} first"),
            )
        }
        Failure::NeedsOther { other, waits_for_administrator, is_created } => {
            let message = if *waits_for_administrator {
                format!("waits with {other} for an administrator")
            } else {
                format!("needs {other}, which is not restored")
            };
            if *is_created {
                Remark::warning(Reason::Unfinished, format!("created, but {message}"))
            } else {
                Remark::warning(Reason::NeedsOther, message)
            }
        }
        Failure::NotReplaced(cause) => Remark::warning(Reason::NotReplaced, format!("not replaced: {cause}")),
        Failure::Administrator(part) => Remark::warning(Reason::VolumeUnknown, left_to_administrator(part)),
    }
}

fn left_to_administrator(part: &AdministratorsPart) -> String {
    match part {
        AdministratorsPart::ClaimInUse => "the old claim is still in use, and you may not read its volume".into(),
        AdministratorsPart::Application => {
            "left to the administrator, so that its disks can be copied before it starts; do not create it meanwhile"
                .into()
        }
        AdministratorsPart::UnsavedClaim(claim) => {
            format!("{claim} still waits for its disk; as an administrator, restore or undo that claim too")
        }
    }
}
