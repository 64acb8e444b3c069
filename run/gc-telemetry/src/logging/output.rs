//! Turns records into lines, and writes them without blocking.
//!
//! A slow reader of standard error never blocks the program, because a separate thread writes the lines from a bounded
//! queue.

use std::io::{self, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use gc_threads::lock;
use jiff::Timestamp;
use log::{Level, Record};

use super::line::{Line, LogFormat, Reader, shortened};
use super::repeats::{Key, Repeats};
use crate::backlog::{Backlog, FLUSH_WITHIN};

/// The target of the log's own warnings.
const TARGET: &str = "gc_daemon::logging";

/// The format and the destination that all filters share. Clones write to the same queue.
#[derive(Clone)]
pub(super) struct Output {
    format: LogFormat,
    reader: Reader,
    repeats: Arc<Mutex<Repeats>>,
    /// `None` if the `log` thread could not be started. Each thread then writes its own lines to standard error.
    backlog: Option<Arc<Backlog>>,
}

impl Output {
    /// Starts the thread `log`, which writes to standard error.
    pub(super) fn stderr(format: LogFormat) -> Output {
        Output::start(format, Reader::of_stderr(), write_stderr)
    }

    /// Starts the thread `log`, which passes complete lines to `write`.
    pub(super) fn start(format: LogFormat, reader: Reader, write: impl Fn(&[u8]) + Send + 'static) -> Output {
        let lost = Arc::<AtomicU64>::default();
        let backlog = Backlog::start("log", Arc::clone(&lost), move |lines: &[u8]| {
            write(lines);
            write(take_lost_warning(&lost, format, reader).unwrap_or_default().as_bytes());
        });
        Output { format, reader, repeats: Arc::default(), backlog: backlog.ok().map(Arc::new) }
    }

    /// Builds a logger with the filter of `builder` that writes to this output.
    pub(super) fn logger(&self, builder: &mut env_logger::Builder) -> env_logger::Logger {
        let output = self.clone();
        builder
            .format(move |buffer, record| buffer.write_all(output.lines(record).as_bytes()))
            .target(env_logger::Target::Pipe(Box::new(self.clone())))
            .build()
    }

    /// Writes a warning about the log itself, which no filter hides.
    pub(super) fn warn(&self, message: String) {
        self.send(self.line(Level::Warn, TARGET, &shortened(message)).as_bytes());
    }

    /// Writes the counts of suppressed repeats, and waits with a short timeout until all lines are written.
    pub(super) fn drain(&self) {
        let repeated = lock(&self.repeats).take_all();
        self.send(self.lines_with_counts(&repeated).as_bytes());
        if let Some(backlog) = &self.backlog {
            // Lines that are still queued after the timeout are lost when the process exits.
            let _ = backlog.drain(FLUSH_WITHIN);
        }
    }

    /// The line of `record` unless it is a repeat, after the lines that report earlier repeats.
    fn lines(&self, record: &Record<'_>) -> String {
        let message = shortened(record.args().to_string());
        // Debug and trace lines are never suppressed: users who enable them want to see everything.
        if record.level() > Level::Info {
            return self.line(record.level(), record.target(), &message);
        }
        let key = Key { level: record.level(), target: record.target().to_owned(), message };
        let lines = lock(&self.repeats).seen(key, Instant::now());
        self.lines_with_counts(&lines)
    }

    fn lines_with_counts(&self, lines: &[(Key, u64)]) -> String {
        let lines = lines.iter().map(|(Key { level, target, message }, repeated)| match repeated {
            0 => self.line(*level, target, message),
            1 => self.line(*level, target, &format!("{message} (repeated once)")),
            _ => self.line(*level, target, &format!("{message} (repeated {repeated} times)")),
        });
        lines.collect()
    }

    fn line(&self, level: Level, target: &str, message: &str) -> String {
        Line { timestamp: Timestamp::now(), level, target, message }.format(self.format, self.reader)
    }

    fn send(&self, lines: &[u8]) {
        let Some(backlog) = &self.backlog else { return write_stderr(lines) };
        // The queue counts each entry that it drops as one line.
        lines.split_inclusive(|byte| *byte == b'\n').for_each(|line| backlog.send(line.to_vec()));
    }
}

/// `env_logger` writes all lines of a record with one call.
impl Write for Output {
    fn write(&mut self, lines: &[u8]) -> io::Result<usize> {
        self.send(lines);
        Ok(lines.len())
    }

    /// Does not wait, because `env_logger` calls this after each record.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Writes to standard error and ignores errors. The reader may have exited, as in `gc-daemon 2>&1 | head -1`, and the
/// daemon must keep running.
fn write_stderr(lines: &[u8]) {
    let _ = io::stderr().write_all(lines);
}

/// Returns a warning with the number of dropped log lines, and resets that number. Returns `None` if no lines were
/// dropped.
fn take_lost_warning(lost: &AtomicU64, format: LogFormat, reader: Reader) -> Option<String> {
    let count @ 1.. = lost.swap(0, Ordering::Relaxed) else { return None };
    let message = &format!("{count} lines of the log were lost: standard error was blocked");
    let line = Line { timestamp: Timestamp::now(), level: Level::Warn, target: TARGET, message };
    Some(line.format(format, reader))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r2_lost_log_lines_are_reported() {
        let lost = AtomicU64::new(3);
        let json = take_lost_warning(&lost, LogFormat::Json, Reader::Other).unwrap();
        assert_eq!(
            take_lost_warning(&lost, LogFormat::Json, Reader::Other),
            None,
            "each line is reported once"
        );
        let value: serde_json::Value = serde_json::from_str(&json).unwrap();
        assert_eq!(value["msg"], "3 lines of the log were lost: standard error was blocked");
        assert!(
            take_lost_warning(&3.into(), LogFormat::Text, Reader::Other)
                .unwrap()
                .ends_with("standard error was blocked\n")
        );
    }
}
