//! The subset of HTTP/2 framing (RFC 9113, 4.1) that gRPC with etcd needs.

/// The connection preface, which a client sends before its first frame.
pub const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const FRAME_HEADER_BYTES: usize = 9;

/// The frame type that carries body data.
pub const DATA: u8 = 0;
/// The type of a frame with headers or trailers.
pub const HEADERS: u8 = 1;
/// The frame type that carries connection settings. Each peer sends it first.
pub const SETTINGS: u8 = 4;
/// The frame type that allows the peer to send more data.
pub const WINDOW_UPDATE: u8 = 8;
/// Marks a frame as the sender's last one on its stream.
pub const END_STREAM: u8 = 1;
/// Marks a [`HEADERS`] frame as complete: no `CONTINUATION` frame follows.
pub const END_HEADERS: u8 = 4;

/// A frame that was received.
pub struct Frame {
    pub kind: u8,
    pub flags: u8,
    pub stream: u32,
    /// The whole frame, including its header.
    pub bytes: Vec<u8>,
}

pub fn encode(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = (payload.len() as u32).to_be_bytes();
    [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

/// Splits a byte stream into frames.
pub struct Frames {
    bytes: Vec<u8>,
    /// The number of bytes to discard before the first frame, such as the client's preface.
    skip: usize,
}

impl Frames {
    /// Creates a parser that skips `skip` bytes before the first frame.
    pub fn after(skip: usize) -> Frames {
        Frames { bytes: Vec::new(), skip }
    }

    /// Adds bytes that were received.
    pub fn push(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
    }

    /// The next frame, once it is complete.
    pub fn next(&mut self) -> Option<Frame> {
        if self.bytes.len() < self.skip {
            return None;
        }
        self.bytes.drain(..std::mem::take(&mut self.skip));
        let [a, b, c, kind, flags, s1, s2, s3, s4] = *self.bytes.first_chunk::<FRAME_HEADER_BYTES>()?;
        let end = FRAME_HEADER_BYTES + u32::from_be_bytes([0, a, b, c]) as usize;
        if self.bytes.len() < end {
            return None;
        }
        let bytes = self.bytes.drain(..end).collect();
        // The highest bit of the stream ID is reserved, and must be ignored.
        let stream = u32::from_be_bytes([s1 & 0x7f, s2, s3, s4]);
        Some(Frame { kind, flags, stream, bytes })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_are_found_in_any_fragments() {
        let sent = [
            encode(HEADERS, 4, 1, b"head"),
            encode(DATA, END_STREAM, 3, b""),
            encode(DATA, 0, 1 << 31 | 1, b"x"),
        ];
        let stream = [PREFACE, &sent.concat()].concat();
        for step in [1, 7, stream.len()] {
            let mut frames = Frames::after(PREFACE.len());
            let mut found = Vec::new();
            for piece in stream.chunks(step) {
                frames.push(piece);
                found.extend(std::iter::from_fn(|| frames.next()));
            }
            let streams: Vec<(u8, u32)> = found.iter().map(|frame| (frame.kind, frame.stream)).collect();
            assert_eq!(streams, [(HEADERS, 1), (DATA, 3), (DATA, 1)], "in pieces of {step}");
            assert!(found.iter().map(|frame| &frame.bytes).eq(&sent));
        }
    }
}
