//! Reports the writes in the journal, the metrics and the log.

use std::time::Instant;

use gc_api::Reply;
use gc_protection::{Change, Write};
use log::{info, trace};

use crate::answer::Answer;
use crate::context::Context;

/// Calls `send` once, with the audit ID for the write, and reports the write and its answer.
pub(super) fn report_write(context: &Context, write: &Write, send: impl FnOnce(&str) -> Answer) -> Reply {
    let (request, metrics) = (&write.request, &context.metrics);
    let mut waits_for = None;
    let (reply, _) = context.journal.record_without_reason(request, |audit_id| {
        let began = Instant::now();
        let Answer { reply, end, code, terminating } = send(audit_id);
        waits_for = terminating;
        if reply == Reply::DryRun {
            metrics.dry_run_writes.inc();
        } else if write.change == Change::EndGracePeriod {
            // The first DELETE of the pod counts as its deletion.
            metrics.request("DELETE", code, began.elapsed());
            metrics.ended_pods.inc_by((reply == Reply::Deleted).into());
        } else {
            metrics.request("PATCH", code, began.elapsed());
            metrics.count_write(request, code);
        }
        (reply, end)
    });
    let (target, reason) = (request.target(), &write.reason);
    match (write.change, &reply) {
        (Change::AddFinalizer(finalizer), Reply::Object(_)) => {
            info!("patched {target} to add the finalizer {finalizer}: {reason}");
        }
        (Change::RemoveFinalizer(finalizer), Reply::Object(_)) => {
            info!("removed the finalizer {finalizer} from {target}: {reason}");
        }
        (Change::EndGracePeriod, Reply::Deleted) => match waits_for {
            None => info!("deleted the terminating {target}: {reason}"),
            Some(it) => info!("removed the grace period of {target}: {reason}; it waits for {it}"),
        },
        (Change::AddFinalizer(finalizer), Reply::DryRun) => {
            info!("would add the finalizer {finalizer} to {target}: {reason}");
        }
        (Change::RemoveFinalizer(finalizer), Reply::DryRun) => {
            info!("would remove the finalizer {finalizer} from {target}: {reason}");
        }
        (Change::EndGracePeriod, Reply::DryRun) => info!("would end the grace period of {target}: {reason}"),
        _ => trace!("{request:?} -> {reply:?}"),
    }
    reply
}
