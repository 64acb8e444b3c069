//! The waits before a request of the garbage collector: for the rate limit, and for the circuit breaker.

use std::time::Duration;

use gc_api::Request;
use gc_client::RateToken;
use gc_fair::RequestEnd;

use crate::context::Context;
use crate::not_sent::NotSent;
use crate::permits::{Permit, Permits};

/// Permission to send one request.
pub(crate) struct Admitted<'a> {
    permit: Permit<'a>,
    /// The request spends this token. A write of a dry run needs none.
    _token: Option<RateToken<'a>>,
}

/// Blocks until `request` may be sent.
///
/// # Errors
///
/// The circuit breaker postpones the request, or the program stops.
pub(crate) fn admit<'a>(
    context: &'a Context,
    permits: &'a Permits,
    request: &Request,
) -> Result<Admitted<'a>, NotSent> {
    // Wait for the rate limit before taking a permit. Otherwise the circuit breaker would count the wait as the server's
    // response time.
    let token = context.reaches_server(request).then(|| context.client.wait_for_token());
    let _token = token.transpose().map_err(|_| NotSent::Stopping)?;
    Ok(Admitted { permit: permits.acquire(request)?, _token })
}

impl Admitted<'_> {
    /// The timeout of the request.
    pub(crate) fn response_timeout(&self) -> Duration {
        self.permit.response_timeout
    }

    /// Tells the circuit breaker how the request has ended.
    pub(crate) fn finish(self, end: RequestEnd) {
        self.permit.finish(end);
    }
}
