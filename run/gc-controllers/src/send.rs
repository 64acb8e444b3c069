//! Sends the requests of attempts. Every DELETE of every controller goes through [`call`].
//!
//! The attempt has checked its evidence when it returned the request. Three things can change after that:
//!
//! | What changes | What prevents the write |
//! |---|---|
//! | The object | The preconditions on its UID and resourceVersion, in [`call`] |
//! | The API server is lost or restored, which voids the evidence | The pause, in [`send_unless_paused`] |
//! | Another instance becomes the leader | [`leader_writer`] |
//!
//! The age of the evidence is not checked again. gc-workers only delays or refuses a request, and [`report_request`]
//! only observes it. No request is retried.

use std::sync::Arc;
use std::time::Duration;

use gc_api::{Reply, Request, Target};
use gc_client::wire::Parts;
use gc_client::{Client, DeleteOptions, Error, PatchType, Terminating, Writer};
use gc_core::Reason;
use gc_fair::RequestEnd;

use crate::answer::Answer;
use crate::context::Context;
use crate::leader_election::Leadership;
use crate::pause::Pause;
use crate::request_report::report_request;

/// Creates the writer for [`Context::writer`]. It refuses each write unless this instance is the leader, and checks
/// this after all waits, directly before it sends the request.
pub fn leader_writer(client: &Client, leadership: &Arc<Leadership>) -> Writer {
    let leadership = Arc::clone(leadership);
    Writer::with_permission(client.clone(), move || {
        if leadership.is_leader() { Ok(()) } else { Err("this instance is not the leader".to_owned()) }
    })
}

/// Sends a request of the garbage collector, unless it is a write and the workers are paused by now (S7).
pub(crate) fn send_unless_paused(
    context: &Context,
    pause: &Pause,
    request: &Request,
    reason: Reason<'_>,
    parts: Parts<'_>,
    timeout: Duration,
) -> Option<(Reply, RequestEnd)> {
    let is_write = !matches!(request, Request::Read(_));
    // The event loop pauses the workers when it has lost the API server, or when the server's data was restored. That
    // may have happened since the decision.
    if is_write && pause.is_paused() {
        return None;
    }
    Some(send(context, request, reason, parts, timeout))
}

/// Sends a request at once. The TTL controllers and the namespace controller call this directly, because they decide
/// from their own reads and not from the graph.
///
/// `parts` selects which parts of the returned object are decoded. `timeout` can only shorten the client's own timeout.
pub fn send(
    context: &Context,
    request: &Request,
    reason: Reason<'_>,
    parts: Parts<'_>,
    timeout: Duration,
) -> (Reply, RequestEnd) {
    report_request(context, request, reason, |audit_id| {
        let mut terminating = None;
        let result = call(context, request, Grace::Default, parts, timeout, audit_id, &mut terminating);
        Answer { terminating, ..Answer::new(request.target(), result) }
    })
}

/// Sends a write at once, for a controller that decides from its own reads. The caller tells the observers.
pub fn send_write(context: &Context, request: &Request, grace: Grace, audit_id: &str) -> Answer {
    let mut terminating = None;
    let result =
        call(context, request, grace, Parts::WithoutOwners, Duration::MAX, audit_id, &mut terminating);
    Answer { terminating, ..Answer::new(request.target(), result) }
}

/// Sends a merge patch at once. It must have its preconditions in `metadata`. A dry run has no writer.
pub fn send_merge_patch(writer: Option<&Writer>, target: &Target, patch: &str, audit_id: &str) -> Answer {
    let Target { resource, namespace, name } = target;
    let result = writer.map_or(Ok(Reply::DryRun), |writer| {
        let writer = writer.with_audit_id(audit_id);
        writer
            .patch(
                resource,
                namespace,
                name,
                PatchType::StrategicMerge,
                patch.as_bytes(),
                Parts::WithoutOwners,
            )
            .map(Reply::from)
    });
    Answer::new(target, result)
}

/// The grace period of a DELETE.
#[derive(Clone, Copy)]
pub enum Grace {
    /// The object's own.
    Default,
    /// No grace period.
    Zero,
}

/// After a DELETE, `terminating` has what the object waits for.
fn call(
    context: &Context,
    request: &Request,
    grace: Grace,
    parts: Parts<'_>,
    timeout: Duration,
    audit_id: &str,
    terminating: &mut Option<Terminating>,
) -> Result<Reply, Error> {
    let Target { resource, namespace, name } = request.target();
    let writer = context.writer.as_ref().map(|it| it.with_response_timeout(timeout).with_audit_id(audit_id));
    match (request, writer) {
        (Request::Read(_), _) => {
            let client = context.client.with_response_timeout(timeout);
            match parts {
                Parts::Metadata | Parts::WithoutOwners => {
                    client.read_metadata(resource, namespace, name, parts).map(Reply::from)
                }
                Parts::Fields(fields) => {
                    client.read_fields(resource, namespace, name, fields).map(Reply::Fields)
                }
            }
        }
        // A dry run has no writer (R4).
        (_, None) => Ok(Reply::DryRun),
        (Request::Delete { uid, resource_version, policy, .. }, Some(writer)) => {
            let uid = uid.to_string();
            let options = DeleteOptions { uid: &uid, resource_version, propagation_policy: *policy };
            *terminating = match grace {
                Grace::Default => writer.delete_with_outcome(resource, namespace, name, &options)?,
                Grace::Zero => writer.delete_without_grace_period(resource, namespace, name, &options)?,
            };
            Ok(Reply::Deleted)
        }
        (Request::Patch { kind, body, .. }, Some(writer)) => {
            writer.patch(resource, namespace, name, *kind, body.as_bytes(), parts).map(Reply::from)
        }
    }
}
