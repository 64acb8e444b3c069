//! One GET on a connection that is open already.

use std::io::{self, BufRead, BufReader, Read, Write};

use gc_client::Response;

/// The limits are those of gc-client.
const HEAD_BYTES_MAX: u64 = 8 << 10;
const BODY_BYTES_MAX: usize = 16 << 20;
const HEADERS_MAX: usize = 128;

pub(crate) fn get(mut connection: impl Read + Write, target: &str) -> io::Result<Response> {
    let request = format!("GET {target} HTTP/1.1\r\nHost: localhost\r\nAccept: application/json\r\n\r\n");
    connection.write_all(request.as_bytes())?;

    let mut reader = BufReader::new(connection).take(HEAD_BYTES_MAX);
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        if reader.read_until(b'\n', &mut head)? == 0 {
            return Err(io::Error::other("the pod has sent no HTTP response"));
        }
    }
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut parsed = httparse::Response::new(&mut headers);
    parsed.parse(&head).map_err(io::Error::other)?;

    // containerd reports the end of the connection a second late, so the length is the faster sign.
    let length = parsed.headers.iter().find(|header| header.name.eq_ignore_ascii_case("content-length"));
    let length = length.and_then(|header| str::from_utf8(header.value).ok()?.parse().ok());
    let Some(length) = length.filter(|length| *length <= BODY_BYTES_MAX) else {
        return Err(io::Error::other("the answer has no length, or is larger than 16 MiB"));
    };
    let mut body = vec![0; length];
    reader.into_inner().read_exact(&mut body)?;
    Ok(Response { code: parsed.code.unwrap_or_default(), body, ..Response::default() })
}
