//! Writes the lines of the log and of the journal file in background threads, so that a slow reader or disk never
//! blocks the program.
//!
//! Standard error may block, for example if a terminal is stopped, a `tee` hangs, or the pipe of the container runtime
//! is full. Other threads only add lines to a bounded queue. If the queue is full, lines are dropped and counted.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, bounded, unbounded};

/// The maximum size of the queued lines. This is enough for minutes of a normal log, or for one or two seconds at the
/// highest verbosity.
const BACKLOG_BYTES_MAX: usize = 4 << 20;
/// Queued lines are combined into writes of about this size, which is the capacity of a pipe.
const WRITE_BYTES: usize = 64 << 10;
/// The writer thread sleeps this long after each write, so that lines accumulate. Without the pause, waking the thread
/// for every line took a tenth of the daemon's CPU time at 1,000 lines per second.
const WRITE_PAUSE: Duration = Duration::from_millis(5);
/// How long the log, the journal and the recording may each take to write their queued data at shutdown. The whole
/// shutdown may take 5 s.
pub const FLUSH_WITHIN: Duration = Duration::from_millis(300);

/// A bounded queue of lines, which a background thread writes.
#[derive(Debug)]
pub struct Backlog {
    /// The channel is unbounded, but `BACKLOG_BYTES_MAX` limits its contents.
    queue: Sender<Entry>,
    /// The size of the lines that are queued or are being written.
    bytes: Arc<AtomicUsize>,
    /// The number of lines that were dropped.
    pub lost: Arc<AtomicU64>,
}

#[derive(Debug)]
enum Entry {
    Line(Vec<u8>),
    /// The writer thread signals this channel when all earlier lines are written.
    Flush(Sender<()>),
}

impl Backlog {
    /// Starts the writer thread, named `thread`. Nothing joins it, because a blocked write cannot be interrupted.
    ///
    /// The thread calls `write` with zero or more complete lines at a time. Dropped lines are counted in `lost`.
    ///
    /// # Errors
    ///
    /// The system could not start a thread.
    pub fn start(
        thread: &str,
        lost: Arc<AtomicU64>,
        write: impl FnMut(&[u8]) + Send + 'static,
    ) -> io::Result<Backlog> {
        let (queue, entries) = unbounded();
        let bytes = Arc::<AtomicUsize>::default();
        let backlog = Backlog { queue, bytes: Arc::clone(&bytes), lost };
        std::thread::Builder::new()
            .name(thread.to_owned())
            .spawn(move || write_all(&entries, &bytes, write))?;
        Ok(backlog)
    }

    /// Queues one line, or drops and counts it if the queue is full. Never blocks.
    pub fn send(&self, line: Vec<u8>) {
        let length = line.len();
        let bytes = self.bytes.fetch_add(length, Ordering::Relaxed);
        if BACKLOG_BYTES_MAX < bytes + length || self.queue.send(Entry::Line(line)).is_err() {
            self.bytes.fetch_sub(length, Ordering::Relaxed);
            self.lost.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Blocks until all queued lines are written. Returns false on a timeout.
    pub fn drain(&self, within: Duration) -> bool {
        let (written, is_written) = bounded(1);
        self.queue.send(Entry::Flush(written)).is_ok() && is_written.recv_timeout(within).is_ok()
    }
}

fn write_all(entries: &Receiver<Entry>, bytes: &AtomicUsize, mut write: impl FnMut(&[u8])) {
    while let Ok(first) = entries.recv() {
        let (mut text, mut flushes) = (Vec::new(), Vec::new());
        let mut next = Some(first);
        while let Some(entry) = next {
            match entry {
                Entry::Line(line) => text.extend(line),
                Entry::Flush(written) => flushes.push(written),
            }
            next = if text.len() < WRITE_BYTES { entries.try_recv().ok() } else { None };
        }
        write(&text);
        bytes.fetch_sub(text.len(), Ordering::Relaxed);
        // Ignore send errors: the caller of `drain` may have timed out and dropped its receiver.
        flushes.iter().for_each(|written| _ = written.try_send(()));
        std::thread::sleep(WRITE_PAUSE);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r6_blocked_log_reader_does_not_block_writers() {
        let (allow, allowed) = bounded::<()>(0);
        let (written, lines) = unbounded();
        // Writes block until the test drops `allow`.
        let write = move |lines: &[u8]| {
            let _ = allowed.recv();
            written.send(String::from_utf8_lossy(lines).into_owned()).unwrap();
        };
        let backlog = Backlog::start("log", Arc::default(), write).unwrap();
        let long = "x".repeat(BACKLOG_BYTES_MAX - 8) + "\n";
        // The writer is blocked from the first line on. None of these calls waits for it.
        for line in ["1\n", long.as_str(), "lost a\n", "lost b\n", "fits\n"] {
            backlog.send(line.as_bytes().to_vec());
        }
        backlog.send(b"lost c\n".to_vec());
        assert!(!backlog.drain(Duration::from_millis(1)), "nothing was written yet");
        drop(allow);
        assert!(backlog.drain(Duration::from_secs(60)));
        let written: String = lines.try_iter().collect();
        let mut lines: Vec<&str> = written.lines().map(|line| &line[..line.len().min(9)]).collect();
        lines.sort_unstable();
        assert_eq!(lines, ["1", "fits", "xxxxxxxxx"]);
        assert_eq!(backlog.lost.load(Ordering::Relaxed), 3);
    }
}
