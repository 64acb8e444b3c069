//! Reports the requests of attempts to the observers, the metrics and the log.

use std::time::Instant;

use gc_api::{Reply, Request};
use gc_core::Reason;
use gc_fair::RequestEnd;
use gc_telemetry::observer::Event;
use log::{debug, info, trace};

use crate::advice::with_account_advice;
use crate::answer::Answer;
use crate::context::Context;

/// Calls `send` once, with the audit ID for `request`, and reports the request and its answer. Observers get the
/// writes with their `reason`, and deletions are logged. Returns the answer unchanged.
pub(crate) fn report_request(
    context: &Context,
    request: &Request,
    reason: Reason<'_>,
    send: impl FnOnce(&str) -> Answer,
) -> (Reply, RequestEnd) {
    let is_of_collector = !matches!(reason, Reason::Expired | Reason::NamespaceDeleted);
    // Only the garbage collector's watches measure how long it takes until they show a deletion.
    let watched_deletion = match request {
        Request::Delete { uid, .. } if is_of_collector => Some(uid),
        _ => None,
    };
    let metrics = &context.metrics;
    let sources = metrics.sources();
    if let Some(uid) = watched_deletion {
        metrics.watch_lag.delete_sent(uid, Instant::now());
    }
    let mut waits_for = None;
    let (reply, end) = observe_write(context, request, Some(reason), |audit_id| {
        let began = context.client.token_asked_at().unwrap_or_else(Instant::now);
        let Answer { reply, end, code, terminating } = send(audit_id);
        waits_for = terminating;
        if reply == Reply::DryRun {
            metrics.dry_run_writes.inc();
        } else {
            metrics.request(verb(request), code, began.elapsed());
            metrics.count_write(request, code);
        }
        (reply, end)
    });
    match &waits_for {
        Some(terminating) => context.deletion_log.record_terminating(request, terminating, reason),
        None => context.deletion_log.record(request, &reply, reason),
    }
    if let Some(uid) = watched_deletion {
        metrics.watch_lag.delete_answered(uid, reply == Reply::Deleted, Instant::now());
    }
    if is_of_collector {
        sources.refusals.record(request, &reply, with_account_advice);
        log_request(request, &reply);
    }
    (reply, end)
}

/// Calls `send` once, with the audit ID for `request`, and tells the observers before and after. A read is not observed,
/// and gets an empty audit ID. Returns the answer unchanged.
pub fn observe_write(
    context: &Context,
    request: &Request,
    reason: Option<Reason<'_>>,
    send: impl FnOnce(&str) -> (Reply, RequestEnd),
) -> (Reply, RequestEnd) {
    if let Request::Read(_) = request {
        return send("");
    }
    let audit_id = context.observers.before_write(request, reason);
    let (reply, end) = send(audit_id.as_ref().map_or("", |id| &id.text));
    context.observers.notify(&Event::Written {
        request,
        reason,
        audit_id: audit_id.as_ref(),
        reply: &reply,
        end,
    });
    (reply, end)
}

fn verb(request: &Request) -> &'static str {
    match request {
        Request::Read(_) => "GET",
        Request::Delete { .. } => "DELETE",
        Request::Patch { .. } => "PATCH",
    }
}

fn log_request(request: &Request, reply: &Reply) {
    match (request, reply) {
        // The deletion log has these, with their reasons.
        (Request::Delete { .. }, Reply::Deleted | Reply::DryRun) => {}
        (Request::Patch { target, body, .. }, Reply::DryRun) => info!("would patch {target}: {body}"),
        (Request::Patch { target, body, .. }, Reply::Object(_)) => debug!("patched {target}: {body}"),
        _ => trace!("{request:?} -> {reply:?}"),
    }
}
