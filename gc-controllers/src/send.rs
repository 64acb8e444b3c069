//! Sends the requests of attempts, and converts the server's answers to replies.

use std::time::{Duration, Instant};

use gc_client::wire::Parts;
use gc_client::{DeleteOptions, Error};
use gc_core::journal::Reason;
use gc_core::{Reply, Request, RequestEnd, Target};
use gc_telemetry::metrics::status_code;

use crate::context::Context;

/// Sends a request without retries, and returns the reply and its classification for the circuit breaker. Writes are
/// recorded in the journal with their `reason`, and deletions are logged. `parts` selects which parts of the returned
/// object are decoded. `timeout` can only shorten the client's own timeout.
pub(crate) fn send(
    context: &Context,
    request: &Request,
    reason: Reason<'_>,
    parts: Parts<'_>,
    timeout: Duration,
) -> (Reply, RequestEnd) {
    let (reply, end) = context.journal.record(request, reason, |audit_id| {
        let client = context.client.with_response_timeout(timeout);
        let writer = context.writer.as_ref();
        let writer = writer.map(|writer| writer.with_response_timeout(timeout).with_audit_id(audit_id));
        let target @ Target { resource, namespace, name } = request.target();
        let metrics = &context.metrics;
        let began = client.token_asked_at().unwrap_or_else(Instant::now);
        let answer = match (request, &writer) {
            (Request::Read(_), _) => metrics.measure_since(began, "GET", || match parts {
                Parts::Metadata | Parts::WithoutOwners => {
                    client.read_metadata(resource, namespace, name, parts).map(Reply::from)
                }
                Parts::Fields(fields) => {
                    client.read_fields(resource, namespace, name, fields).map(Reply::Fields)
                }
            }),
            (_, None) => {
                metrics.dry_run_writes.inc();
                return (Reply::DryRun, RequestEnd::NotSent);
            }
            (Request::Delete { uid, resource_version, policy, .. }, Some(writer)) => {
                let uid = uid.to_string();
                let options = DeleteOptions { uid: &uid, resource_version, propagation_policy: *policy };
                let send = || writer.delete(resource, namespace, name, &options).map(|()| Reply::Deleted);
                metrics.measure_since(began, "DELETE", send)
            }
            (Request::Patch { kind, body, .. }, Some(writer)) => {
                metrics.measure_since(began, "PATCH", || {
                    writer.patch(resource, namespace, name, *kind, body.as_bytes(), parts).map(Reply::from)
                })
            }
        };
        metrics.count_write(request, status_code(&answer));
        let error = answer.as_ref().err().cloned();
        let reply = answer.unwrap_or_else(|error| Reply::from_error(target, &error));
        let end = end_of(error.as_ref(), &reply);
        (reply, end)
    });
    context.metrics.deletion_log.record(request, &reply, reason);
    (reply, end)
}

/// Classifies a response for the circuit breaker. A 4xx status other than 429 does not count as a failure. If it did, a
/// tenant could trip the breaker for a whole kind by creating objects that cannot be read or deleted (F1).
fn end_of(error: Option<&Error>, reply: &Reply) -> RequestEnd {
    match (error, reply) {
        (_, Reply::TooManyRequests { retry_after, .. }) => RequestEnd::Busy(*retry_after),
        (None, _) => RequestEnd::Answered,
        (Some(Error::Invalid { .. }), _) => RequestEnd::NotSent,
        (Some(Error::Status(status)), _) if status.code < 500 => RequestEnd::Answered,
        _ => RequestEnd::Failed,
    }
}

#[cfg(test)]
mod tests {
    use gc_client::Status;

    use super::*;

    #[test]
    fn f1_refused_requests_do_not_stop_a_kind() {
        let end_of = |error: &Error| end_of(Some(error), &Reply::Failed(String::new()));
        let status = |code| Error::from(Status { code, ..Status::default() });
        for code in [400, 403, 404, 405, 409, 422, 431] {
            assert_eq!(end_of(&status(code)), RequestEnd::Answered, "{code}");
        }
        assert_eq!([500, 503, 504].map(|code| end_of(&status(code))), [RequestEnd::Failed; 3]);
        let too_long = Error::Invalid { request: "GET /".into(), cause: "uri too long".into() };
        assert_eq!(end_of(&too_long), RequestEnd::NotSent);
        let busy = Reply::TooManyRequests { retry_after: Duration::from_secs(2), message: String::new() };
        assert_eq!(super::end_of(Some(&status(429)), &busy), RequestEnd::Busy(Duration::from_secs(2)));
    }
}
