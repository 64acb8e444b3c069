//! `PUT /debug/flags/v`, which changes how much is logged. The path, the body and the status codes are those of
//! kube-controller-manager.

use gc_telemetry::logging::{self, VERBOSITY_MAX};
use gc_threads::lock;
use httparse::{Header, Request, Status};

use crate::answer::{Answer, PLAIN_TEXT};
use crate::pages::Pages;
use crate::request::{HEADERS_MAX, Query, parameter};

pub(crate) const PATH: &str = "/debug/flags/v";

/// The part of a request that is not a valid level.
#[derive(Debug, thiserror::Error)]
enum InvalidLevel {
    #[error("?to= must be a whole number from 0 to {VERBOSITY_MAX}")]
    Parameter,
    /// The length or the chunks of the body.
    #[error("the body is incomplete, malformed or too long; send only the level, such as 4")]
    Framing,
    #[error("the body must be a whole number, such as 4")]
    Body,
}

/// Whether these bytes begin a request that sets the verbosity, and its body has not arrived in full.
pub(crate) fn awaits_body(bytes: &[u8]) -> bool {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut request = Request::new(&mut headers);
    let Ok(Status::Complete(head_len)) = request.parse(bytes) else { return false };
    request.method == Some("PUT")
        && request.path.and_then(|target| target.split('?').next()) == Some(PATH)
        && body(request.headers, bytes.get(head_len..).unwrap_or_default()) == Some(Status::Partial)
}

/// Answers an authorized request for [`PATH`]. `after_head` has the bytes that followed the headers.
pub(crate) fn answer(request: &Request<'_, '_>, after_head: &[u8], query: &Query, pages: &Pages) -> Answer {
    if request.method != Some("PUT") {
        return Answer::error(406, "unsupported http method");
    }
    let changed = match parameter(query, "to") {
        Some(level) => match level.parse() {
            Ok(level @ ..=VERBOSITY_MAX) => {
                Ok((level, format!("changed the verbosity of the log to {level}\n")))
            }
            _ => Err(InvalidLevel::Parameter),
        },
        None => level_in_body(request.headers, after_head).map(|level| {
            // Kubernetes' components have no highest level, and people ask for 99 to see everything.
            let effective = u8::try_from(level).unwrap_or(u8::MAX).min(VERBOSITY_MAX);
            (effective, format!("successfully set klog.logging.verbosity to {level}\n"))
        }),
    };
    match changed {
        Ok((level, confirmation)) => {
            logging::set_verbosity(level);
            lock(&pages.flags).insert("v".into(), level.to_string());
            log::info!("changed the verbosity of the log to {level}");
            Answer::ok(PLAIN_TEXT, confirmation)
        }
        Err(problem) => Answer::error(400, &problem.to_string()),
    }
}

fn level_in_body(headers: &[Header<'_>], after_head: &[u8]) -> Result<u32, InvalidLevel> {
    let Some(Status::Complete(body)) = body(headers, after_head) else {
        return Err(InvalidLevel::Framing);
    };
    let level = String::from_utf8_lossy(&body).trim().parse();
    level.map_err(|_| InvalidLevel::Body)
}

/// Decodes the body of a request. Returns `None` if its length or one of its chunks is malformed.
fn body(headers: &[Header<'_>], bytes: &[u8]) -> Option<Status<Vec<u8>>> {
    let header = |name: &str| headers.iter().find(|it| it.name.eq_ignore_ascii_case(name)).map(|it| it.value);
    if header("transfer-encoding").is_some() {
        return join_chunks(bytes);
    }
    let length = std::str::from_utf8(header("content-length").unwrap_or(b"0")).ok()?.parse().ok()?;
    Some(bytes.get(..length).map_or(Status::Partial, |body| Status::Complete(body.to_vec())))
}

/// Decodes a chunked body, which kubectl and curl send if they read it from a file or a pipe.
fn join_chunks(mut bytes: &[u8]) -> Option<Status<Vec<u8>>> {
    let mut body = Vec::new();
    loop {
        let Status::Complete((start, size)) = httparse::parse_chunk_size(bytes).ok()? else {
            return Some(Status::Partial);
        };
        if size == 0 {
            return Some(Status::Complete(body));
        }
        let split = bytes.get(start..)?.split_at_checked(usize::try_from(size).ok()?);
        let Some((chunk, rest)) = split.filter(|(_, rest)| 2 <= rest.len()) else {
            return Some(Status::Partial);
        };
        body.extend_from_slice(chunk);
        bytes = rest.strip_prefix(b"\r\n")?;
    }
}
