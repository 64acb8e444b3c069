//! Reads the error responses of API servers and of proxies in front of them.

use std::borrow::Cow;
use std::time::Duration;

use gc_api::{NAME_BYTES_MAX, Status};
use serde::Deserialize;
use serde_json::Value;

/// The size limit for an error message, and for the reason, kind, group and UID in a Status. These texts end up in logs
/// and events. Without a limit, a proxy's error page could add megabytes to them.
const MESSAGE_BYTES_MAX: usize = 1024;

/// The size limit for a body that is parsed as a Status. Parsing can use a hundred times the body's size in memory.
const STATUS_BYTES_MAX: usize = 256 << 10;

/// Reads the body of an error response, or the object of an ERROR event of a watch.
///
/// For a watch event, which has no HTTP status code, pass 0 as `code`; the code in the body is then used. If the body
/// is not a `v1` Status in JSON, the result has the shortened body as its message, and `is_status` is false.
///
/// ```
/// use gc_client::parse_status;
///
/// # let pods = gc_client::ApiResource { resource: "pods".into(), kind: "Pod".into(), ..Default::default() };
/// let body = br#"{"kind":"Status","apiVersion":"v1","reason":"NotFound","details":{"name":"a","kind":"pods"},"code":404}"#;
/// assert!(parse_status(404, None, body).proves_absent(&pods, "a"));
/// assert!(!parse_status(404, None, b"404 page not found").proves_absent(&pods, "a"));
/// ```
pub fn parse_status(code: u16, retry_after: Option<Duration>, body: &[u8]) -> Status {
    // Parse into a `Value` first, to detect corruption even in fields that `StatusBody` skips.
    let value = if body.len() <= STATUS_BYTES_MAX { serde_json::from_slice(body).ok() } else { None };
    let parsed = value.and_then(|value: Value| StatusBody::deserialize(value).ok());
    let Some(body_status) = parsed.filter(|s| s.kind == "Status" && s.api_version == "v1") else {
        let message = shorten(&summarize(&String::from_utf8_lossy(body)));
        return Status { code, message, retry_after, ..Status::default() };
    };
    let details = body_status.details.unwrap_or_default();
    let asked_to_wait = details.retry_after_seconds.filter(|seconds| *seconds > 0);
    let mut message = body_status.message.unwrap_or_default();
    // Before Kubernetes 1.37, only the causes name the object that cannot be read.
    if body_status.reason.as_deref() == Some("StorageReadError")
        && let Some(cause) = details.causes[0]["message"].as_str()
        && !message.contains(cause)
    {
        message = format!("{message}: {cause}");
    }
    fit_to_show(Status {
        code: if code == 0 { body_status.code.unwrap_or(0) } else { code },
        reason: body_status.reason.unwrap_or_default(),
        message,
        name: details.name.unwrap_or_default(),
        kind: details.kind.unwrap_or_default(),
        group: details.group.unwrap_or_default(),
        uid: details.uid.unwrap_or_default(),
        is_status: true,
        retry_after: retry_after.or_else(|| asked_to_wait.map(|s| Duration::from_secs(u64::from(s)))),
    })
}

/// Sanitizes a Status for logging: the message becomes one short line. A name, reason, kind, group or UID that is too
/// long is cleared, because a shortened identifier could match something else. Except for the name, these fields are
/// also cleared if they contain control characters.
pub(crate) fn fit_to_show(mut status: Status) -> Status {
    status.message = shorten(&status.message);
    // Allow control characters in `status.name`, which is only used for comparison with the requested name (D16). The
    // requested name may come from an owner reference, where such characters are possible.
    if NAME_BYTES_MAX < status.name.len() {
        status.name.clear();
    }
    for name in [&mut status.reason, &mut status.kind, &mut status.group, &mut status.uid] {
        if name.len() > MESSAGE_BYTES_MAX || name.chars().any(char::is_control) {
            name.clear();
        }
    }
    status
}

/// The fields of `metav1.Status` that `parse_status` uses.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct StatusBody {
    kind: String,
    api_version: String,
    reason: Option<String>,
    message: Option<String>,
    code: Option<u16>,
    details: Option<StatusDetails>,
}

/// `metav1.StatusDetails`.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct StatusDetails {
    name: Option<String>,
    kind: Option<String>,
    group: Option<String>,
    uid: Option<String>,
    retry_after_seconds: Option<u32>,
    #[serde(default)]
    causes: Value,
}

/// Replaces a web page, such as a proxy's error page, with its title.
fn summarize(text: &str) -> Cow<'_, str> {
    if !text.trim_start().starts_with('<') {
        return text.into();
    }
    let title = text.split_once("<title>").and_then(|(_, rest)| rest.split_once("</title>"));
    title.map_or("a web page".into(), |(title, _)| format!("a web page, \"{}\"", title.trim()).into())
}

/// Returns one line of at most `MESSAGE_BYTES_MAX` bytes without control characters.
pub(crate) fn shorten(text: &str) -> String {
    gc_api::truncate(text.trim(), MESSAGE_BYTES_MAX).replace(char::is_control, " ")
}

#[cfg(test)]
mod tests {
    use gc_api::ApiResource;

    use super::*;

    fn pods() -> ApiResource {
        ApiResource::new("", "v1", "pods", "Pod")
    }

    #[test]
    fn d16_absence_needs_status_naming_the_object() {
        let body = |reason: &str, name: &str| {
            format!(
                r#"{{"kind":"Status","apiVersion":"v1","reason":"{reason}","code":404,"details":{{"name":"{name}","kind":"pods"}}}}"#
            )
        };
        assert!(parse_status(404, None, body("NotFound", "a").as_bytes()).proves_absent(&pods(), "a"));
        assert!(parse_status(404, None, body("NotFound", r"a\n").as_bytes()).proves_absent(&pods(), "a\n"));
        assert!(!parse_status(404, None, body("NotFound", "b").as_bytes()).proves_absent(&pods(), "a"));
        assert!(!parse_status(404, None, body("Gone", "a").as_bytes()).proves_absent(&pods(), "a"));
        assert!(!parse_status(503, None, body("NotFound", "a").as_bytes()).proves_absent(&pods(), "a"));
        assert!(!parse_status(404, None, body("NotFound", "").as_bytes()).proves_absent(&pods(), ""));
        let too_long = body("NotFound", &"n".repeat(NAME_BYTES_MAX + 1));
        assert_eq!(parse_status(404, None, too_long.as_bytes()).name, "");
        // The 404 for an unknown resource has empty details, so it must not prove that the object is absent.
        let unknown = br#"{"kind":"Status","apiVersion":"v1","reason":"NotFound","code":404,"details":{}}"#;
        assert!(!parse_status(404, None, unknown).proves_absent(&pods(), "a"));
        // Kubernetes 1.38 answers this for a path that it does not serve.
        let no_path = br#"{"kind":"Status","apiVersion":"v1","metadata":{},"status":"Failure","message":"404 page not found","reason":"NotFound","code":404}"#;
        assert!(!parse_status(404, None, no_path).proves_absent(&pods(), "a"));
    }

    #[test]
    fn status_may_contain_null_and_unknown_fields() {
        let body =
            br#"{"kind":"Status","apiVersion":"v1","metadata":{},"status":"Failure","message":null,"new":1,
            "reason":"TooManyRequests","details":{"retryAfterSeconds":7,"causes":[]},"code":429}"#;
        let status = parse_status(0, None, body);
        assert_eq!((status.code, status.retry_after), (429, Some(Duration::from_secs(7))));
        // The `Retry-After` header takes precedence over `retryAfterSeconds` in the body.
        let header = Some(Duration::from_secs(1));
        assert_eq!(parse_status(429, header, body).retry_after, header);
    }

    #[test]
    fn storage_error_names_its_key_once() {
        for message in ["failed to read", "failed to read: Key: /a"] {
            let body = serde_json::json!({
                "kind": "Status", "apiVersion": "v1", "reason": "StorageReadError", "message": message,
                "details": {"causes": [{"message": "Key: /a"}]},
            });
            assert_eq!(
                parse_status(500, None, body.to_string().as_bytes()).message,
                "failed to read: Key: /a"
            );
        }
    }

    #[test]
    fn d16_damaged_status_proves_nothing() {
        let with = |unknown: &[u8]| {
            let whole =
                br#"{"kind":"Status","apiVersion":"v1","reason":"NotFound","details":{"name":"a","kind":"pods"},"x":"#;
            parse_status(404, None, &[whole, unknown, b"}"].concat()).proves_absent(&pods(), "a")
        };
        assert!(with(br#"[{"y": "\u00e9"}, null, true, -1, 1, 1.5]"#));
        let broken: [&[u8]; 6] =
            [b"\"\x80\"", br#""\uda00""#, br#"{"\uda00":0}"#, br#"["\x"]"#, b"1e999", b"\"\x01\""];
        let believed: Vec<_> =
            broken.iter().filter(|x| with(x)).map(|x| x.escape_ascii().to_string()).collect();
        assert_eq!(believed, [""; 0]);
    }

    #[test]
    fn r7_unprintable_reason_is_dropped() {
        let body = br#"{"kind":"Status","apiVersion":"v1","reason":"Not\nFound","details":{"name":"a\u0000","kind":"pods"},"code":404}"#;
        let status = parse_status(404, None, body);
        assert_eq!(status.to_string(), "the server answered 404");
        assert!(!status.proves_absent(&pods(), "a\0") && !status.proves_absent(&pods(), "a"));
    }

    #[test]
    fn r7_unexpected_error_body_becomes_one_short_line() {
        let page = format!("\u{1b}[31m\n{}", "é".repeat(5000));
        let status = parse_status(502, None, page.as_bytes());
        assert!(!status.is_status);
        assert!(status.message.len() <= MESSAGE_BYTES_MAX);
        assert!(status.message.starts_with(" [31m éé"), "{}", status.message);
        let page = b"<html><head><title>502 Bad Gateway</title></head></html>";
        assert_eq!(parse_status(502, None, page).message, "a web page, \"502 Bad Gateway\"");
        assert_eq!(parse_status(502, None, b"<html>").message, "a web page");
        assert_eq!(parse_status(500, None, b"\xff\xfe").message, "\u{fffd}\u{fffd}");
    }
}
