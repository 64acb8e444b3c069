//! Sends fewer requests at once while the API server rejects some with 429. [`Seats`](crate::limits::seats::Seats) has
//! the rule.

use std::time::{Duration, Instant};

use super::{Client, Request};
use crate::Error;
use crate::limits::throttle::Seat;
use crate::wire::Format;

impl Client {
    /// Waits in advance until the next request of this thread may be sent, so that the caller can check afterwards
    /// whether it is still wanted. Returns `None` if that takes longer than `within`, or if the client is shut down.
    ///
    /// This returns at once unless API Priority and Fairness has rejected a request in the last ten seconds. After a
    /// rejection, the client sends fewer requests at once than the server has accepted, and more again after successes.
    /// Watches, and the requests of an [urgent](Client::urgent) client, never wait.
    pub fn wait_for_seat(&self, within: Duration) -> Option<Seat<'_>> {
        let began = Instant::now();
        self.gate().throttle.wait(|| self.is_shut_down() || began.elapsed() >= within)
    }

    /// Returns a handle to the same client whose requests do not [wait for a seat](Client::wait_for_seat). It is for
    /// the few requests on which all others depend. If one of them is rejected, the limit for the others falls.
    #[must_use]
    pub fn urgent(&self) -> Client {
        Client { is_urgent: true, ..self.clone() }
    }

    /// The seat for one request, unless it is urgent.
    pub(super) fn take_seat(&self) -> Result<Option<Seat<'_>>, Error> {
        if self.is_urgent {
            return Ok(None);
        }
        self.gate().throttle.wait(|| self.is_shut_down()).map(Some).ok_or(Error::ShutDown)
    }

    /// Adjusts the limit to a response. Call this on the thread that has the request's seat.
    pub(super) fn adjust_seats(&self, request: &Request<'_>, code: u16, content_type: &str) {
        let throttle = &self.gate().throttle;
        if is_rejection(code, content_type) {
            throttle.rejected(&kind_of(request));
        } else {
            throttle.served(|| kind_of(request));
        }
    }
}

/// Whether the server, or a gateway in front of it, has rejected a request before processing it. Such a response is
/// plain text. A 429 from a webhook or a watch cache is a Status, and says nothing about other requests. The body is no
/// test for that, because a webhook can make it too large to be parsed.
fn is_rejection(code: u16, content_type: &str) -> bool {
    code == 429 && Format::from_content_type(content_type).is_none()
}

/// The method, the API group and the resource of a request.
fn kind_of(request: &Request<'_>) -> String {
    let path = request.path.split('?').next().unwrap_or_default();
    let segments: Vec<&str> = path.split('/').skip(1).collect();
    let (group, rest) = match &segments[..] {
        ["apis", group, _version, rest @ ..] => (*group, rest),
        ["api", _version, rest @ ..] => ("", rest),
        _ => ("", &[][..]),
    };
    let resource = match rest {
        ["namespaces", _, resource, ..] | [resource, ..] => resource,
        [] => "",
    };
    format!("{} {group}/{resource}", request.method)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn f5_kind_ignores_names_and_namespaces() {
        for (path, kind) in [
            ("/api/v1/namespaces/a/pods/web", "GET /pods"),
            ("/api/v1/pods?limit=1", "GET /pods"),
            ("/api/v1/namespaces/a", "GET /namespaces"),
            ("/apis/apps/v1/namespaces/a/deployments/web/status", "GET apps/deployments"),
            ("/version", "GET /"),
        ] {
            assert_eq!(kind_of(&Request::get(path, "")), kind);
        }
    }
}
