//! Parses a request, checks its host, method and permission, and passes it to its page.

use std::net::IpAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::access::{Action, Viewer};
use crate::answer::Answer;
use crate::guard::{STRANGER, TOKEN_PARAMETER, sent_token};
use crate::pages::Pages;
use crate::request::{HEAD_BYTES_MAX, HEADERS_MAX, head_len, parse_query};
use crate::routes::{health_check, page};
use crate::verbosity;

/// These endpoints need no authentication, so that the kubelet can probe them.
const HEALTH_CHECKS: [&str; 3] = ["/healthz", "/livez", "/readyz"];

/// The reason of the 403 for a request whose `Host` is not local; see [`is_local`].
pub const FOREIGN_HOST: &str =
    "use localhost or an IP address in the URL; other names may belong to a hostile web site";

/// Authorizes a request, given its action and its `Authorization` header. It is not called for health checks, or for
/// the static files of the live page.
type Admit<'a> = &'a dyn Fn(Action<'_>, &[u8]) -> Result<Viewer<'a>, Answer>;

/// Whether the guard of the plain port admits the client, given its token. Always false on the secure port.
type IsTrusted<'a> = &'a dyn Fn(Option<&str>) -> bool;

/// Parses a request, and returns the response.
pub(crate) fn answer(bytes: &[u8], pages: &Pages, is_trusted: IsTrusted<'_>, admit: Admit<'_>) -> Answer {
    if HEAD_BYTES_MAX < head_len(bytes).unwrap_or(bytes.len()) {
        return Answer::error(431, "the head of the request is larger than 8 KiB");
    }
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut request = httparse::Request::new(&mut headers);
    let after_head = match request.parse(bytes) {
        Ok(httparse::Status::Complete(length)) => bytes.get(length..).unwrap_or_default(),
        Ok(httparse::Status::Partial) => {
            return Answer::error(400, "the request ends before its headers are complete");
        }
        Err(httparse::Error::TooManyHeaders) => {
            return Answer::error(431, "the request has more than 64 headers");
        }
        Err(e) => return Answer::error(400, &format!("not an HTTP/1.1 request: {e}")),
    };
    let (method, target) = (request.method.unwrap_or_default(), request.path.unwrap_or_default());
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let mut query = parse_query(query);
    let values = |name: &'static str| {
        let headers = request.headers.iter().filter(|header| header.name.eq_ignore_ascii_case(name));
        headers.map(|header| header.value)
    };
    let authorization = values("authorization").next().unwrap_or_default();
    let token = sent_token(&query, authorization).map(str::to_owned);
    query.retain(|(key, _)| key != TOKEN_PARAMETER);
    let is_health_check = HEALTH_CHECKS.contains(&path);
    // Skip the `Host` check for probes and scrapes, because a proxy may put its own name in that header.
    let allows_any_host = is_health_check || path == "/metrics";
    // Check the `Host` header to prevent DNS rebinding. The secure port needs no such check, because it requires a
    // token.
    if !pages.is_secure && !allows_any_host && !values("host").all(is_local) {
        return Answer::error(403, FOREIGN_HOST);
    }
    let file = pages.parts.iter().find_map(|part| part.file(path));
    let is_public = allows_any_host || file.is_some();
    if !pages.is_secure && !is_public && !is_trusted(token.as_deref()) {
        return Answer { head_only: method == "HEAD", ..Answer::error(403, STRANGER) };
    }
    if path == verbosity::PATH {
        let verb = method.to_ascii_lowercase();
        let answer = match admit(Action { verb: &verb, path }, authorization) {
            Ok(_) => verbosity::answer(&request, after_head, &query, pages),
            Err(refusal) => refusal,
        };
        return Answer { head_only: method == "HEAD", ..answer };
    }
    if !matches!(method, "GET" | "HEAD") {
        return Answer::error(405, "only GET and HEAD are answered");
    }
    if let Some(file) = file {
        return Answer { head_only: method == "HEAD", ..file };
    }
    let accepts = |media_type: &str| values("accept").any(|accept| lists_media_type(accept, media_type));
    let page = || {
        if is_health_check {
            return health_check(path, &query, pages, &|| is_trusted(token.as_deref()));
        }
        match admit(Action::get(path), authorization) {
            Ok(viewer) => {
                let of_part = pages.parts.iter().find_map(|part| part.page(path, &query, &viewer));
                of_part.unwrap_or_else(|| page(path, &query, &accepts, pages))
            }
            Err(refusal) => refusal,
        }
    };
    let page = catch_unwind(AssertUnwindSafe(page)).unwrap_or_else(|_| {
        log::error!("a panic while making the page {path}; the server continues");
        Answer::error(500, "this page could not be made; the log says more")
    });
    Answer { head_only: method == "HEAD", ..page }
}

/// Whether a `Host` header is `localhost` or an IP address. This prevents DNS rebinding: a hostile web site could
/// resolve its name to a loopback address, and read the pages through the browser of a user who has forwarded the port.
pub fn is_local(host: &[u8]) -> bool {
    let host = std::str::from_utf8(host).unwrap_or_default();
    let name = host.rsplit_once(':').filter(|(_, port)| port.bytes().all(|it| it.is_ascii_digit()));
    let name = name.map_or(host, |(name, _)| name);
    name.eq_ignore_ascii_case("localhost") || name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
}

/// Whether an `Accept` header lists this media type explicitly. `*/*`, which browsers and curl send, does not count.
fn lists_media_type(accept: &[u8], media_type: &str) -> bool {
    let accept = String::from_utf8_lossy(accept);
    let mut named = accept.split(',').map(|part| part.split(';').next().unwrap_or_default().trim());
    named.any(|named| named.eq_ignore_ascii_case(media_type))
}
