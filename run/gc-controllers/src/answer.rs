//! Converts the result of a request to what the attempt, the circuit breaker and the metrics need.

use gc_api::{Reply, Target};
use gc_client::{Error, Terminating};
use gc_fair::RequestEnd;
use gc_telemetry::metrics::status_code;

/// The result of one request.
#[derive(Debug)]
pub struct Answer {
    /// For the attempt.
    pub reply: Reply,
    /// For the circuit breaker and the journal.
    pub end: RequestEnd,
    /// The HTTP status code, for the metrics; see [`status_code`].
    pub code: u16,
    /// For the log: what the object waits for after a DELETE.
    pub terminating: Option<Terminating>,
}

impl Answer {
    pub(crate) fn new(target: &Target, result: Result<Reply, Error>) -> Answer {
        let code = status_code(&result);
        let (reply, error) = match result {
            Ok(reply) => (reply, None),
            Err(error) => (Reply::from_error(target, &error), Some(error)),
        };
        Answer { end: end_of(error.as_ref(), &reply), reply, code, terminating: None }
    }
}

/// Classifies a response for the circuit breaker. A 4xx status other than 429 does not count as a failure. If it did, a
/// tenant could trip the breaker for a whole kind by creating objects that cannot be read or deleted (F1).
fn end_of(error: Option<&Error>, reply: &Reply) -> RequestEnd {
    match (error, reply) {
        (_, Reply::DryRun) => RequestEnd::NotSent,
        (None, _) => RequestEnd::Answered,
        (Some(Error::Invalid { .. }), _) => RequestEnd::NotSent,
        (Some(Error::Status(status)), _) if status.code < 500 && status.code != 429 => RequestEnd::Answered,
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
        assert_eq!([429, 500, 503, 504].map(|code| end_of(&status(code))), [RequestEnd::Failed; 4]);
        let too_long = Error::Invalid { request: "GET /".into(), cause: "uri too long".into() };
        assert_eq!(end_of(&too_long), RequestEnd::NotSent);
    }
}
