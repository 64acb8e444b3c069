//! The requests and replies of an attempt that are on their way.

use std::time::Duration;

use gc_api::{PatchedField, Reply, Request};

use super::link::{CUT, Link, text};
use super::truth::{Cause, Check, Violation, precondition, short_uid};

/// The state of a request.
#[derive(Debug)]
pub(super) enum Traffic {
    /// There is no request.
    None,
    /// The request is on its way to the server.
    Sent(Request),
    /// The reply is on its way back.
    Back(Reply),
}

impl Traffic {
    /// Sends a request. Also returns the time until its next step. Only a [`Link::gateway`] delays it, or lets it time out.
    ///
    /// During an outage, the request fails at once, except that reads hang if `Link::keeps_reads` is set. Writes never
    /// hang here, although they can with a real server; see docs/gaps.md.
    pub(super) fn send(request: Request, timeout: Duration, link: &mut Link) -> (Traffic, Duration) {
        let is_read = matches!(request, Request::Read(_));
        if link.is_away() && !(is_read && link.keeps_reads) {
            link.requests += 1;
            return (Traffic::Back(Reply::Failed(CUT.into())), Duration::ZERO);
        }
        let met = link
            .gateway
            .as_mut()
            .map(|gateway| gateway.meet(&request.target().name, !is_read, timeout, link.now));
        let (delay, failure) = met.unwrap_or_default();
        (failure.map_or(Traffic::Sent(request), Traffic::Back), delay)
    }

    /// Passes the request that is on its way, if any, to the server. Returns a description for the trace. `since` is
    /// the step in which the attempt began.
    pub(super) fn arrive(&mut self, link: &mut Link, since: u64) -> Result<Option<String>, Violation> {
        let Traffic::Sent(request) = self else { return Ok(None) };
        let reply = link.send(request, &Cause::of(request, since, link.truth.life))?;
        if let (Request::Read(target), Reply::Failed(_)) = (&*request, &reply) {
            link.truth.note_failed_read(target);
        }
        let text = text!(link, "{} -> {}", show_request(request), show_reply(&reply));
        *self = Traffic::Back(reply);
        Ok(Some(text))
    }

    pub(super) fn take_reply(&mut self) -> Option<Reply> {
        match std::mem::replace(self, Traffic::None) {
            Traffic::Back(reply) => Some(reply),
            Traffic::None | Traffic::Sent(_) => None,
        }
    }

    /// The request that is on its way to the server, if any.
    pub(super) fn sent(&self) -> Option<&Request> {
        if let Traffic::Sent(request) = self { Some(request) } else { None }
    }

    /// Fails the request that is on its way, because no server is running. With `reads_hang`, a read stays in flight.
    pub(super) fn fail_in_flight(&mut self, reads_hang: bool) {
        if self.sent().is_some_and(|request| !(reads_hang && matches!(request, Request::Read(_)))) {
            *self = Traffic::Back(Reply::Failed(CUT.into()));
        }
    }

    /// Whether the next step is possible now. A read may hang until an outage ends. While the collector is paused, the
    /// only possible step is that a request reaches the server.
    pub(super) fn can_step(&self, link: &Link, is_paused: bool) -> bool {
        match self {
            Traffic::Sent(Request::Read(_)) => !(link.keeps_reads && link.is_away()),
            Traffic::Sent(_) => true,
            Traffic::None | Traffic::Back(_) => !is_paused,
        }
    }
}

/// Checks that every DELETE and PATCH has UID and resourceVersion preconditions. A patch that orphans a dependent needs
/// only the UID, because it is correct at any resourceVersion.
pub(super) fn check_preconditions(request: &Request, is_orphan: bool) -> Result<(), Violation> {
    let complain = |what: &str| Check::Precondition.fail(format!("{what}: {request:?}"));
    match request {
        Request::Read(_) => Ok(()),
        Request::Delete { uid, resource_version, .. } if uid.is_empty() || resource_version.is_empty() => {
            complain("a DELETE without UID or version")
        }
        Request::Delete { .. } => Ok(()),
        Request::Patch { body, change, .. } => {
            let has = |field: &str| precondition(body, field).is_some_and(|text| !text.is_empty());
            let releases = is_orphan && *change == PatchedField::OwnerReferences;
            match (has("uid"), has("resourceVersion")) {
                (false, _) => complain("a PATCH without UID"),
                (true, false) if !releases => complain("a PATCH without version"),
                _ => Ok(()),
            }
        }
    }
}

pub(super) fn show_request(request: &Request) -> String {
    match request {
        Request::Read(target) => format!("GET {target}"),
        Request::Delete { target, resource_version, policy, .. } => {
            format!("DELETE {target} v{resource_version} {policy}")
        }
        Request::Patch { target, body, .. } => format!("PATCH {target} {body}"),
    }
}

pub(super) fn show_reply(reply: &Reply) -> String {
    match reply {
        Reply::Object(live) => {
            let deleting = if live.being_deleted { " deleting" } else { "" };
            format!("{} v{}{deleting}", short_uid(&live.uid), live.resource_version)
        }
        other => format!("{other:?}"),
    }
}
