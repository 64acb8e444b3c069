//! What the steps of all attempts of the garbage collector have in common.

use gc_api::{Outcome, Reply, Step, Why};

/// The reason for a retry if an attempt's evidence has expired.
pub(crate) const EVIDENCE_EXPIRED: &str = "the server answers so slowly that earlier reads have expired";
/// The reason for a retry if an attempt's evidence is from an earlier epoch.
pub(crate) const EVIDENCE_VOID: &str = "the server was restored from a backup: earlier reads no longer count";

pub(crate) fn forget(why: Why) -> Step {
    Step::Done(Outcome::Forget(why))
}

pub(crate) fn retry(reason: impl Into<String>) -> Step {
    Step::Done(Outcome::Retry(reason.into()))
}

/// Turns a reply whose object has no UID into an error. Otherwise the empty UID would differ from the expected one,
/// which would count as proof that the requested object is absent. Such replies come from a proxy, or from an
/// aggregated API server that sets no UIDs.
pub(crate) fn require_uid(reply: Option<Reply>) -> Option<Reply> {
    match reply {
        Some(Reply::Object(live) | Reply::Malformed(live)) if live.uid.is_empty() => {
            Some(Reply::Failed("the answer is an object without a UID, which proves nothing".into()))
        }
        reply => reply,
    }
}

/// Returns the attempt's outcome if its request was not processed, because the server is overloaded or this is a dry
/// run. `None` for all other replies.
pub(crate) fn unprocessed(reply: Option<&Reply>) -> Option<Outcome> {
    match reply? {
        Reply::TooManyRequests { retry_after, message } => {
            Some(Outcome::RetryAfter(*retry_after, message.clone()))
        }
        Reply::DryRun => Some(Outcome::Forget(Why::DryRun)),
        _ => None,
    }
}
