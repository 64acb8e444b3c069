//! The limits of a request, and the parameters in its URL.

use percent_encoding::percent_decode_str;

/// The maximum size of a request's head, from the first byte to the blank line. Browsers send less than 2 KiB.
pub(crate) const HEAD_BYTES_MAX: usize = 8 * 1024;
/// The maximum number of request headers, which sizes httparse's buffer. A browser sends about 20.
pub(crate) const HEADERS_MAX: usize = 64;

/// The length of a request's head, including the blank line that ends it. `None` if the head is incomplete.
pub(crate) fn head_len(request: &[u8]) -> Option<usize> {
    request.windows(4).position(|window| window == b"\r\n\r\n").map(|end| end + 4)
}

/// The decoded parameters of a URL.
pub(crate) type Query = [(String, String)];

/// The first value of a parameter.
pub(crate) fn parameter<'q>(query: &'q Query, name: &str) -> Option<&'q str> {
    query.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
}

/// A key or a value of a query that cannot be decoded.
#[derive(Debug, thiserror::Error)]
#[error("the query has a broken %-escape in {0:?}")]
pub(crate) struct BrokenEscape<'q>(&'q str);

/// Splits a query such as `a=1&b` into decoded pairs.
pub(crate) fn parse_query(query: &str) -> Result<Vec<(String, String)>, BrokenEscape<'_>> {
    let decode = |text| decode(text).ok_or(BrokenEscape(text));
    let pairs = query.split('&').filter(|pair| !pair.is_empty());
    let pairs = pairs.map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    pairs.map(|(key, value)| Ok((decode(key)?, decode(value)?))).collect()
}

/// Decodes percent-encoding, and `+` as a space.
fn decode(text: &str) -> Option<String> {
    // percent-encoding would keep a broken escape as it is.
    let is_escape = |rest: &str| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    if !text.split('%').skip(1).all(is_escape) {
        return None;
    }
    Some(percent_decode_str(&text.replace('+', " ")).decode_utf8().ok()?.into_owned())
}
