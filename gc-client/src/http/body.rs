//! Reads the body of a response, and decompresses it if necessary.

use std::io::{self, Read};

use flate2::read::MultiGzDecoder;
use ureq::BodyReader;
use ureq::http::{Response, header};

/// A reader of the uncompressed body of a response.
pub(super) enum Body {
    Plain(BodyReader<'static>),
    Gzip(Box<MultiGzDecoder<BodyReader<'static>>>),
}

impl Body {
    /// `bytes_max` limits the bytes that are received, not those after decompression.
    pub(super) fn new(response: Response<ureq::Body>, bytes_max: u64) -> Body {
        let is_gzip = response.headers().get(header::CONTENT_ENCODING).is_some_and(|it| it == "gzip");
        let reader = response.into_body().into_with_config().limit(bytes_max).reader();
        if is_gzip { Body::gzip(reader) } else { Body::Plain(reader) }
    }

    /// Creating a decoder takes 52 KB of the stack, which stay resident in the calling thread. If this were inlined, each
    /// of the hundreds of threads that read a watch would pay that. The feature `gzip` of ureq is off for this reason.
    #[cold]
    #[inline(never)]
    fn gzip(reader: BodyReader<'static>) -> Body {
        Body::Gzip(Box::new(MultiGzDecoder::new(reader)))
    }
}

impl Read for Body {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Body::Plain(reader) => reader.read(buffer),
            Body::Gzip(decoder) => decoder.read(buffer),
        }
    }
}
