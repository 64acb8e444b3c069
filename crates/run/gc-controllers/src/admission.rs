//! The waits before a request of the garbage collector: for the rate limit, for a seat, and for the scheduler.

use std::time::Duration;

use gc_api::Request;
use gc_client::{RateToken, Seat};
use gc_fair::{RequestEnd, Work};

use crate::context::Context;
use crate::not_sent::NotSent;
use crate::scheduler::{PermitGuard, SharedScheduler};

/// How long a request waits for a seat while the API server is overloaded. The proofs behind a decision last five
/// seconds, so it is better to decide again than to wait longer.
const SEAT_WAIT_MAX: Duration = Duration::from_secs(3);

/// Permission to send one request.
pub(crate) struct Admitted<'a> {
    permit: PermitGuard<'a>,
    /// The request spends this token. A write of a dry run needs none.
    _token: Option<RateToken<'a>>,
    _seat: Option<Seat<'a>>,
}

/// Blocks until `request` may be sent.
///
/// # Errors
///
/// The request gets no seat, the circuit breaker postpones it, or the program stops.
pub(crate) fn admit<'a>(
    context: &'a Context,
    scheduler: &'a SharedScheduler,
    request: &'a Request,
) -> Result<Admitted<'a>, NotSent> {
    let work = match request {
        Request::Read(target) => Work::Read(target),
        write => Work::Write(write.target()),
    };
    if !context.reaches_server(request) {
        let permit = scheduler.admit(work).map_err(NotSent::Unanswered)?;
        return Ok(Admitted { permit, _token: None, _seat: None });
    }
    // Both waits come before the permit. Otherwise the circuit breaker would count them as the server's response time.
    let token = context.client.wait_for_token().map_err(|_| NotSent::Stopping)?;
    let seat = context.client.wait_for_seat(SEAT_WAIT_MAX).ok_or(NotSent::NoSeat)?;
    let permit = scheduler.admit(work).map_err(NotSent::Unanswered)?;
    Ok(Admitted { permit, _token: Some(token), _seat: Some(seat) })
}

impl Admitted<'_> {
    /// The timeout of the request.
    pub(crate) fn response_timeout(&self) -> Duration {
        self.permit.timeout()
    }

    /// Tells the circuit breaker how the request has ended.
    pub(crate) fn finish(self, end: RequestEnd) {
        self.permit.finish(end);
    }
}
