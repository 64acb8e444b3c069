//! A response, and its headers.

use gc_client::StatusCode;
use serde::Serialize;

pub(crate) const PLAIN_TEXT: &str = "text/plain; charset=utf-8";
/// The content type of JSON.
pub const JSON: &str = "application/json";
/// The content type of server-sent events.
pub const EVENTS: &str = "text/event-stream";
/// The content type of the live page.
pub const HTML: &str = "text/html; charset=utf-8";
/// The live page's Content-Security-Policy. Object names are untrusted input, so the policy forbids turning strings into
/// HTML. It also forbids inline and third-party scripts and styles, and requests to other origins.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; \
    base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

/// A response. With the content type [`EVENTS`], the server asks for the page again every two seconds, and sends it as
/// the next event.
pub struct Answer {
    /// The HTTP status code.
    pub code: u16,
    pub(crate) content_type: &'static str,
    pub(crate) body: String,
    pub(crate) head_only: bool,
}

impl Answer {
    /// A response with the status 200.
    pub fn ok(content_type: &'static str, body: String) -> Answer {
        Answer { code: 200, content_type, body, head_only: false }
    }

    /// A response with `page` as indented JSON.
    pub fn json(page: &impl Serialize) -> Answer {
        match serde_json::to_string_pretty(page) {
            Ok(page) => Answer::ok(JSON, page + "\n"),
            Err(error) => Answer::error(500, &error.to_string()),
        }
    }

    /// A response with one line of text.
    pub fn error(code: u16, what: &str) -> Answer {
        Answer { code, content_type: PLAIN_TEXT, body: format!("{what}\n"), head_only: false }
    }

    /// The status line, the headers and the body.
    pub fn to_bytes(&self) -> Vec<u8> {
        let status = StatusCode::from_u16(self.code).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let Answer { code, content_type, body, head_only } = self;
        let hint = match code {
            401 => "WWW-Authenticate: Bearer\r\n",
            405 => "Allow: GET, HEAD\r\n",
            _ => "",
        };
        let length = match *content_type {
            EVENTS => String::new(),
            _ => format!("Content-Length: {}\r\n", body.len()),
        };
        let policy = if *content_type == HTML { POLICY } else { "default-src 'none'" };
        let head = format!(
            "HTTP/1.1 {status}\r\n{hint}Content-Type: {content_type}\r\n{length}\
             X-Content-Type-Options: nosniff\r\nContent-Security-Policy: {policy}\r\n\
             Cache-Control: no-cache, private\r\nConnection: close\r\n\r\n"
        );
        let body = if *head_only { "" } else { body };
        (head + body).into_bytes()
    }
}
