//! The limits of requests, and the parameters in its URL.

/// The maximum size of a request's head, from the first byte to the blank line. Browsers send less than 2 KiB.
pub(crate) const HEAD_BYTES_MAX: usize = 8 * 1024;
/// The maximum number of request headers, which sizes httparse's buffer. A browser sends about 20.
pub const HEADERS_MAX: usize = 64;
/// The number of pages that are served concurrently, not counting health checks. This is enough for a scraper and two
/// users. The limit bounds memory, because each dump of a large graph can take hundreds of megabytes.
pub(crate) const PAGES_MAX: usize = 4;

/// The length of a request's head, including the blank line that ends it. `None` if the head is incomplete.
pub(crate) fn head_len(request: &[u8]) -> Option<usize> {
    request.windows(4).position(|window| window == b"\r\n\r\n").map(|end| end + 4)
}

/// The decoded parameters of a URL.
pub type Query = [(String, String)];

/// The first value of a parameter.
pub fn parameter<'q>(query: &'q Query, name: &str) -> Option<&'q str> {
    query.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
}

/// Splits a query such as `a=1&b` into decoded pairs. A broken escape stays as it is.
pub fn parse_query(query: &str) -> Vec<(String, String)> {
    form_urlencoded::parse(query.as_bytes()).into_owned().collect()
}
