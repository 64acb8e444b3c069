//! Reports the writes to the observers, the metrics and the log.

use std::time::Instant;

use gc_api::Reply;
use gc_controllers::{Answer, Context, observe_write};
use gc_protection::{Change, Write};
use gc_telemetry::reporter::Reporter;
use log::{info, trace};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::registry::Registry;

/// The metrics that only these controllers have.
#[derive(Debug, Default)]
pub struct ProtectionMetrics {
    /// Terminating pods whose grace period was ended, because their Node does not exist.
    ended_pods: Counter,
}

impl Reporter for ProtectionMetrics {
    fn register_metrics(&self, registry: &mut Registry) {
        let help = "Terminating pods without a Node that were ended";
        registry.register("gc_nodeless_pods_ended", help, self.ended_pods.clone());
    }
}

/// Calls `send` once, with the audit ID for the write, and reports the write and its answer.
pub(crate) fn report_write(
    context: &Context,
    own_metrics: &ProtectionMetrics,
    write: &Write,
    send: impl FnOnce(&str) -> Answer,
) -> Reply {
    let (request, metrics) = (&write.request, &context.metrics);
    let mut waits_for = None;
    let (reply, _) = observe_write(context, request, None, |audit_id| {
        let began = Instant::now();
        let Answer { reply, end, code, terminating } = send(audit_id);
        waits_for = terminating;
        if reply == Reply::DryRun {
            metrics.dry_run_writes.inc();
        } else if write.change == Change::EndGracePeriod {
            // The first DELETE of the pod counts as its deletion.
            metrics.request("DELETE", code, began.elapsed());
            own_metrics.ended_pods.inc_by((reply == Reply::Deleted).into());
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
