//! Sends one request, after the waits for the rate limit, for a seat, and for the scheduler.

use std::time::Duration;

use gc_api::{Reply, Request, Target};
use gc_core::Reason;
use gc_fair::{RequestEnd, Work};

use crate::host::{Call, Host};
use crate::not_sent::NotSent;
use crate::permits::admit;

/// How long a request waits for a seat while the API server is overloaded. The proofs behind a decision last five
/// seconds, so it is better to decide again than to wait longer.
const SEAT_WAIT_MAX: Duration = Duration::from_secs(3);

/// Waits until `request` may be sent, and sends it.
///
/// # Errors
///
/// The reason why the request was not sent. The attempt must end, and a later one decides again.
pub(crate) async fn send(
    host: &impl Host,
    request: &Request,
    reason: Reason<'_>,
    needs_owner_references: bool,
) -> Result<Reply, NotSent> {
    send_checked(host, request, reason, needs_owner_references, || Ok(())).await
}

/// Like [`send`], with a check after all waits. Its error cancels the request.
pub(crate) async fn send_checked(
    host: &impl Host,
    request: &Request,
    reason: Reason<'_>,
    needs_owner_references: bool,
    last_check: impl FnOnce() -> Result<(), NotSent>,
) -> Result<Reply, NotSent> {
    let mut _token = None;
    let mut seat = None;
    if host.mode().reaches_server(request) {
        // Both waits come before the permit. Otherwise the circuit breaker would count them as the server's response time.
        _token = Some(host.wait_for_token().ok_or(NotSent::Stopping)?);
        seat = Some(host.wait_for_seat(SEAT_WAIT_MAX).await.ok_or(NotSent::NoSeat)?);
    }
    let work = match request {
        Request::Read(target) => Work::Read(target),
        write => Work::Write(write.target()),
    };
    let permit = admit(host, work).await.map_err(|it| NotSent::Unanswered(it.delay))?;
    if let Err(not_sent) = last_check() {
        permit.finish(RequestEnd::NotSent);
        return Err(not_sent);
    }
    let call = Call { request, reason, needs_owner_references, timeout: permit.timeout() };
    let Some((reply, end)) = host.send(call, seat.as_ref()).await else {
        permit.finish(RequestEnd::NotSent);
        return Err(NotSent::Paused);
    };
    permit.finish(end);
    Ok(reply)
}

/// Like [`send`], for a read.
pub(crate) async fn read(
    host: &impl Host,
    target: &Target,
    needs_owner_references: bool,
) -> Result<Reply, NotSent> {
    // The reason is a placeholder: reads are not recorded in the journal.
    send(host, &Request::Read(target.clone()), Reason::DependentsDone, needs_owner_references).await
}
