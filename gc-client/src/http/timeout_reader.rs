//! A reader with an idle timeout, a total timeout and cancellation.

use std::cell::Cell;
use std::io::{self, Read};
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, TryRecvError};

/// Whether the caller has asked to stop, by dropping the sender of `stop`.
pub(crate) fn is_stopped(stop: &Receiver<()>) -> bool {
    matches!(stop.try_recv(), Err(TryRecvError::Disconnected))
}

/// If a read times out, this reader retries it until the idle or total timeout expires or the caller asks to stop.
///
/// Only the time spent in reads counts towards the timeouts. A slow consumer, such as a sink that blocks on a full
/// channel, therefore causes no timeout.
#[derive(Debug)]
pub(crate) struct TimeoutReader<'s, R> {
    reader: R,
    stop: &'s Receiver<()>,
    /// What remains of the total timeout.
    left: Duration,
    /// The time spent waiting for data since the last successful read.
    silence: Duration,
    /// The idle timeout, which limits `silence`. The caller may change it between two reads.
    silence_max: &'s Cell<Duration>,
}

impl<'s, R: Read> TimeoutReader<'s, R> {
    pub(crate) fn new(
        reader: R,
        stop: &'s Receiver<()>,
        reading_max: Duration,
        silence_max: &'s Cell<Duration>,
    ) -> Self {
        TimeoutReader { reader, stop, left: reading_max, silence: Duration::ZERO, silence_max }
    }
}

impl<R: Read> Read for TimeoutReader<'_, R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        loop {
            if is_stopped(self.stop) {
                return Err(io::Error::other("stopped"));
            }
            if self.left.is_zero() {
                return Err(io::Error::new(io::ErrorKind::TimedOut, "the response took too long"));
            }
            let began = Instant::now();
            let result = self.reader.read(into);
            let spent = began.elapsed();
            self.left = self.left.saturating_sub(spent);
            match result {
                Err(error) if matches!(error.kind(), io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock) => {
                    self.silence += spent;
                    if self.silence >= self.silence_max.get() {
                        let cause = format!("received nothing for {} s", self.silence.as_secs());
                        return Err(io::Error::new(io::ErrorKind::TimedOut, cause));
                    }
                }
                Ok(count) => {
                    self.silence = Duration::ZERO;
                    return Ok(count);
                }
                Err(error) => return Err(error),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use crossbeam_channel::never;

    use super::*;

    /// A reader that times out `ticks` times and then returns the bytes of `then`. Each read takes a millisecond.
    struct Quiet {
        ticks: u32,
        then: &'static [u8],
    }

    impl Read for Quiet {
        fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
            thread::sleep(Duration::from_millis(1));
            if self.ticks > 0 {
                self.ticks -= 1;
                return Err(io::ErrorKind::TimedOut.into());
            }
            self.then.read(into)
        }
    }

    const LONG: Duration = Duration::from_secs(3600);

    #[test]
    fn s5_short_timeouts_are_tolerated() {
        let (quiet, mut bytes) = (Quiet { ticks: 3, then: b"ab" }, [0; 8]);
        let count = TimeoutReader::new(quiet, &never(), LONG, &Cell::new(LONG)).read(&mut bytes).unwrap();
        assert_eq!(&bytes[..count], b"ab");
    }

    #[test]
    fn kars_456_silent_peer_times_out() {
        let short = Duration::from_millis(20);
        for (reading_max, silence_max) in [(short, LONG), (LONG, short)] {
            let quiet = Quiet { ticks: u32::MAX, then: b"" };
            let read =
                TimeoutReader::new(quiet, &never(), reading_max, &Cell::new(silence_max)).read(&mut [0]);
            assert_eq!(read.unwrap_err().kind(), io::ErrorKind::TimedOut);
        }
    }

    #[test]
    fn kars_456_trickling_peer_times_out() {
        let quiet = Quiet { ticks: 0, then: &[b'x'; 100_000] };
        let (stopped, long) = (never(), Cell::new(LONG));
        let mut reader = TimeoutReader::new(quiet, &stopped, Duration::from_millis(20), &long);
        let mut reads = 0;
        let error = loop {
            match reader.read(&mut [0]) {
                Ok(count) => reads += count,
                Err(error) => break error,
            }
        };
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
        assert!(reads < 100, "{reads}");
    }

    #[test]
    fn slow_sink_causes_no_timeout() {
        let short = Duration::from_millis(500);
        let (stopped, silence_max) = (never(), Cell::new(short));
        let mut reader = TimeoutReader::new(Quiet { ticks: 1, then: b"ab" }, &stopped, short, &silence_max);
        thread::sleep(short * 2);
        assert_eq!(reader.read(&mut [0]).unwrap(), 1);
    }

    #[test]
    fn stop_ends_waiting_read() {
        let (stop, stopped) = crossbeam_channel::bounded(0);
        drop(stop);
        let quiet = Quiet { ticks: u32::MAX, then: b"" };
        let error = TimeoutReader::new(quiet, &stopped, LONG, &Cell::new(LONG)).read(&mut [0]).unwrap_err();
        assert_eq!(error.to_string(), "stopped");
    }
}
