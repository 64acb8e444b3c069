//! The logger: verbosity levels, line formats, and the suppression of repeated lines.
//!
//! Each message is one line on standard error. The verbosity (`-v`, 0 to 10) has the same meaning as in klog, and can
//! be changed while the program runs. It sets the levels of the `log` crate for each module:
//!
//! | `-v` | logged | levels |
//! |---|---|---|
//! | 0, 1 | starting, stopping, deletions up to a limited rate, warnings, errors | `info` |
//! | 2, 3 | each deletion and patch | and `debug` of `gc_daemon::workers` and `::deletion_log` |
//! | 4 | discovery and watches | and `debug` of all our crates |
//! | 5 to 7 | each decision | and `trace` of `gc_daemon`, `gc_core`, `gc_graph` and `gc_queue` |
//! | 8 to 10 | each request | and `trace` of `gc_client` |
//!
//! For third-party libraries, only warnings and errors are logged. Their other messages may contain request headers,
//! including a token (R2).
//!
//! A slow reader of standard error never blocks the program, because a separate thread writes the lines from a bounded
//! queue (`Backlog`).
//!
//! Identical warnings and errors are printed at most once a minute, and identical info lines at most once a second. A
//! later line reports the number of repeats. This avoids the log flood of kubernetes/kubernetes#108373, with a hundred
//! thousand identical lines a day.

use std::borrow::Cow;
use std::io::{self, IsTerminal, Write};
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use gc_graph::printable;
use gc_threads::lock;
use hashbrown::HashMap;
use jiff::Timestamp;
use log::{Level, LevelFilter, Log, Metadata, Record, error};

use crate::backlog::{Backlog, FLUSH_WITHIN};
use crate::text::truncate;

/// The upper bound for `-v`: the highest log level that Kubernetes components use.
pub const VERBOSITY_MAX: u8 = 10;
/// The verbosity of the log. There is one log for the whole process.
static VERBOSITY: AtomicU8 = AtomicU8::new(0);
/// Repeats of a warning or error within this window are counted instead of printed.
const REPEAT_WINDOW: Duration = Duration::from_secs(60);
/// The repeat window for info lines. It is shorter, because the same event can legitimately happen twice in a minute.
const INFO_REPEAT_WINDOW: Duration = Duration::from_secs(1);
/// The maximum number of distinct lines that are tracked for repeats. Beyond that, the oldest line is evicted.
const REPEATS_MAX: usize = 256;
/// Messages are truncated to this size. A message about an object with a thousand owner references could otherwise take
/// hundreds of kilobytes.
const MESSAGE_BYTES_MAX: usize = 8 << 10;

/// The format of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogFormat {
    /// Readable text: `2026-11-30T03:15:00.123Z INFO gc_daemon::deletion_log deleted …`.
    Text,
    /// One JSON object per line.
    Json,
}

/// Installs the global logger, unless a logger is already installed.
pub fn init(verbosity: u8, format: LogFormat) {
    let lost = Arc::<AtomicU64>::default();
    let counter = Arc::clone(&lost);
    let write = move |lines: &[u8]| {
        write_stderr(lines);
        write_stderr(take_lost_warning(&lost, format).unwrap_or_default().as_bytes());
    };
    // If the `log` thread cannot be started, each thread writes its own lines to standard error.
    let backlog = Backlog::start("log", counter, write).ok();
    let logger = Logger { format, has_colors: has_colors(), repeats: Mutex::default(), backlog };
    if log::set_boxed_logger(Box::new(logger)).is_ok() {
        set_verbosity(verbosity);
    }
}

/// Writes to standard error and ignores errors. The reader may have exited, as in `gc-daemon 2>&1 | head -1`, and the
/// daemon must keep running.
fn write_stderr(lines: &[u8]) {
    let _ = io::stderr().write_all(lines);
}

/// Changes how much is logged from now on.
pub fn set_verbosity(verbosity: u8) {
    VERBOSITY.store(verbosity, Ordering::Relaxed);
    log::set_max_level(level("gc_client", verbosity).max(level("gc_daemon::workers", verbosity)));
}

/// Logs panics instead of printing them.
pub fn log_panics() {
    std::panic::set_hook(Box::new(|panic| {
        let thread = std::thread::current();
        error!("thread {:?} {panic}", thread.name().unwrap_or_default());
    }));
}

/// Whether standard error is a terminal, and the user has not disabled colors (<https://no-color.org>).
fn has_colors() -> bool {
    let variable = |name| std::env::var_os(name).unwrap_or_default();
    let is_plain = !variable("NO_COLOR").is_empty() || variable("TERM") == "dumb";
    io::stderr().is_terminal() && !is_plain
}

fn ansi_color(level: Level) -> &'static str {
    match level {
        Level::Error => "\x1b[1;31m",
        Level::Warn => "\x1b[33m",
        Level::Info => "\x1b[32m",
        Level::Debug => "\x1b[34m",
        Level::Trace => "\x1b[36m",
    }
}

/// Returns a warning with the number of dropped log lines, and resets that number. Returns `None` if no lines were
/// dropped.
fn take_lost_warning(lost: &AtomicU64, format: LogFormat) -> Option<String> {
    let count @ 1.. = lost.swap(0, Ordering::Relaxed) else { return None };
    let message = &format!("{count} lines of the log were lost: standard error was blocked");
    let line =
        Line { timestamp: Timestamp::now(), level: Level::Warn, target: "gc_daemon::logging", message };
    Some(line.format(format, false))
}

/// The most detailed level that is logged for `module` at `verbosity`. Any level is safe for the crates of this
/// project, because they never log secrets.
fn level(module: &str, verbosity: u8) -> LevelFilter {
    let module = &*shown_target(module);
    match (module.split("::").next().unwrap_or_default(), verbosity) {
        ("gc_client", 0..=3) => LevelFilter::Info,
        ("gc_client", 4..=7) => LevelFilter::Debug,
        ("gc_client", _) => LevelFilter::Trace,
        (name, _) if !name.starts_with("gc_") => LevelFilter::Warn,
        (_, 0..=3) => {
            let is_writer =
                ["gc_daemon::workers", "gc_daemon::deletion_log"].iter().any(|it| module.starts_with(it));
            if is_writer && 2 <= verbosity { LevelFilter::Debug } else { LevelFilter::Info }
        }
        (_, 4) => LevelFilter::Debug,
        _ => LevelFilter::Trace,
    }
}

/// The target that the log shows for a module. The crates that make up the daemon all appear as `gc_daemon`.
fn shown_target(module: &str) -> Cow<'_, str> {
    let parts = [
        ("gc_controllers", "gc_daemon"),
        ("gc_serve", "gc_daemon::serve"),
        ("gc_telemetry", "gc_daemon"),
        ("gc_threads", "gc_daemon"),
    ];
    let shown = parts.iter().find_map(|(name, shown)| Some(format!("{shown}{}", module.strip_prefix(name)?)));
    shown.map_or(module.into(), Cow::Owned)
}

/// A line of the log before it is formatted.
struct Line<'a> {
    timestamp: Timestamp,
    level: Level,
    target: &'a str,
    message: &'a str,
}

impl Line<'_> {
    fn format(&self, format: LogFormat, has_colors: bool) -> String {
        let (color, reset) = if has_colors { (ansi_color(self.level), "\x1b[0m") } else { ("", "") };
        match format {
            LogFormat::Json => self.json() + "\n",
            LogFormat::Text => self.text(color, reset) + "\n",
        }
    }

    /// Formats the line as in `2026-11-30T03:15:00.123Z INFO gc_daemon stopped`. Only the level is colored.
    fn text(&self, color: &str, reset: &str) -> String {
        let Line { timestamp, level, target, .. } = self;
        // Escape control characters, or an object name could forge a log line or control the terminal.
        let message = printable(self.message);
        format!("{timestamp:.3} {color}{level}{reset} {target} {message}")
    }

    fn json(&self) -> String {
        // Format the object by hand, because `serde_json::json!` would sort the fields by name.
        let quoted = |text: &str| serde_json::Value::from(text).to_string();
        format!(
            r#"{{"ts":"{:.3}","level":"{}","target":{},"msg":{}}}"#,
            self.timestamp,
            self.level.as_str().to_ascii_lowercase(),
            quoted(self.target),
            quoted(self.message)
        )
    }
}

fn shortened(message: String) -> String {
    if message.len() <= MESSAGE_BYTES_MAX {
        return message;
    }
    format!("{}… (cut, {} bytes in all)", truncate(&message, MESSAGE_BYTES_MAX), message.len())
}

/// A logger that suppresses repeated lines.
struct Logger {
    format: LogFormat,
    has_colors: bool,
    repeats: Mutex<Repeats>,
    backlog: Option<Backlog>,
}

impl Logger {
    fn print(&self, level: Level, target: &str, message: &str) {
        let line = Line { timestamp: Timestamp::now(), level, target: &shown_target(target), message };
        let line = line.format(self.format, self.has_colors).into_bytes();
        match &self.backlog {
            Some(backlog) => backlog.send(line),
            None => write_stderr(&line),
        }
    }

    /// Prints a line with the number of its suppressed repeats.
    fn print_repeated(&self, line: &Key, repeated: u64) {
        let Key { level, target, message } = line;
        match repeated {
            0 => self.print(*level, target, message),
            1 => self.print(*level, target, &format!("{message} (repeated once)")),
            _ => self.print(*level, target, &format!("{message} (repeated {repeated} times)")),
        }
    }
}

impl Log for Logger {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.level() <= level(metadata.target(), VERBOSITY.load(Ordering::Relaxed))
    }

    fn log(&self, record: &Record<'_>) {
        if !self.enabled(record.metadata()) {
            return;
        }
        let message = shortened(record.args().to_string());
        // Debug and trace lines are never suppressed: users who enable them want to see everything.
        if record.level() > Level::Info {
            return self.print(record.level(), record.target(), &message);
        }
        let key = Key { level: record.level(), target: record.target().to_owned(), message };
        let lines = lock(&self.repeats).seen(key, Instant::now());
        lines.iter().for_each(|(key, repeated)| self.print_repeated(key, *repeated));
    }

    fn flush(&self) {
        for (key, count) in lock(&self.repeats).take_all() {
            self.print_repeated(&key, count);
        }
        if let Some(backlog) = &self.backlog {
            // Lines that are still queued after the timeout are lost when the process exits.
            let _ = backlog.drain(FLUSH_WITHIN);
        }
    }
}

/// The recent lines, and how often each was repeated.
#[derive(Default)]
struct Repeats {
    seen: HashMap<Key, Repeat>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Key {
    level: Level,
    target: String,
    message: String,
}

struct Repeat {
    printed: Instant,
    repeated: u64,
}

impl Repeats {
    /// Records a line, and returns the lines to print, each with its number of suppressed repeats. The new line is
    /// returned unless it is a repeat. An earlier line is returned if it has unreported repeats and has just expired or
    /// been evicted.
    fn seen(&mut self, key: Key, now: Instant) -> Vec<(Key, u64)> {
        let is_over = |key: &Key, repeat: &mut Repeat| {
            let window = if key.level < Level::Info { REPEAT_WINDOW } else { INFO_REPEAT_WINDOW };
            now.saturating_duration_since(repeat.printed) >= window
        };
        let ended = self.seen.extract_if(is_over).map(|(key, repeat)| (key, repeat.repeated));
        let mut lines: Vec<_> = ended.filter(|(_, repeated)| 0 < *repeated).collect();
        if let Some(repeat) = self.seen.get_mut(&key) {
            repeat.repeated += 1;
            return lines;
        }
        if REPEATS_MAX <= self.seen.len()
            && let Some(oldest) =
                self.seen.iter().min_by_key(|(_, repeat)| repeat.printed).map(|it| it.0.clone())
        {
            lines.extend(self.seen.remove_entry(&oldest).map(|(key, repeat)| (key, repeat.repeated)));
            lines.retain(|(_, repeated)| 0 < *repeated);
        }
        self.seen.insert(key.clone(), Repeat { printed: now, repeated: 0 });
        if lines.iter().all(|(ended, _)| *ended != key) {
            lines.push((key, 0));
        }
        lines
    }

    fn take_all(&mut self) -> Vec<(Key, u64)> {
        self.seen.drain().map(|(key, repeat)| (key, repeat.repeated)).filter(|it| it.1 > 0).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::{Expect, expect};

    fn line<'a>(level: Level, message: &'a str) -> Line<'a> {
        let timestamp = "2026-11-30T03:15:00.123456Z".parse().unwrap();
        Line { timestamp, level, target: "gc_daemon::workers", message }
    }

    #[test]
    fn r2_log_lines_as_text_and_json() {
        let mut actual = String::new();
        for line in [
            line(Level::Info, "deleted configmap ns/x (uid c): owner uid o is absent"),
            line(Level::Error, "a \"name\"\nwith\r\u{1b}[31m tricks, 日本 and \\"),
        ] {
            actual += &format!("{}\n{}\n", line.text("", ""), line.json());
        }
        expect![[r#"
            2026-11-30T03:15:00.123Z INFO gc_daemon::workers deleted configmap ns/x (uid c): owner uid o is absent
            {"ts":"2026-11-30T03:15:00.123Z","level":"info","target":"gc_daemon::workers","msg":"deleted configmap ns/x (uid c): owner uid o is absent"}
            2026-11-30T03:15:00.123Z ERROR gc_daemon::workers a "name"\nwith\r\u{1b}[31m tricks, 日本 and \
            {"ts":"2026-11-30T03:15:00.123Z","level":"error","target":"gc_daemon::workers","msg":"a \"name\"\nwith\r\u001b[31m tricks, 日本 and \\"}
        "#]].assert_eq(&actual);
        let marked = line(Level::Warn, "x").text("<", ">");
        assert_eq!(marked, "2026-11-30T03:15:00.123Z <WARN> gc_daemon::workers x");
    }

    #[test]
    fn r2_json_log_entries_use_one_line() {
        let message: String = (0..0x300).filter_map(char::from_u32).collect();
        let json = line(Level::Info, &message).json();
        assert_eq!(json.lines().count(), 1);
        let value: serde_json::Value = serde_json::from_str(&json).unwrap();
        assert_eq!(value["msg"], message.as_str());
        assert_eq!(line(Level::Info, &message).text("", "").lines().count(), 1);
    }

    #[test]
    fn r2_truncated_log_line_has_size_and_repeats() {
        let (sender, written) = std::sync::mpsc::channel();
        let write = move |lines: &[u8]| _ = sender.send(String::from_utf8(lines.to_vec()).unwrap());
        let backlog = Backlog::start("log", Arc::default(), write).ok();
        let logger =
            Logger { format: LogFormat::Json, has_colors: false, repeats: Mutex::default(), backlog };
        let message = "é".repeat(MESSAGE_BYTES_MAX);
        for _ in 0..2 {
            logger.log(&Record::builder().level(Level::Warn).args(format_args!("{message}")).build());
        }
        logger.flush();
        let mut lines = written.iter().flat_map(|lines| lines.lines().map(str::to_owned).collect::<Vec<_>>());
        for repeats in ["", " (repeated once)"] {
            let value: serde_json::Value = serde_json::from_str(&lines.next().unwrap()).unwrap();
            let rest = value["msg"].as_str().unwrap().split_at(MESSAGE_BYTES_MAX).1;
            assert_eq!(rest, format!("… (cut, 16384 bytes in all){repeats}"));
        }
    }

    #[test]
    fn r2_lost_log_lines_are_reported() {
        let lost = AtomicU64::new(3);
        let json = take_lost_warning(&lost, LogFormat::Json).unwrap();
        assert_eq!(take_lost_warning(&lost, LogFormat::Json), None, "each line is reported once");
        let value: serde_json::Value = serde_json::from_str(&json).unwrap();
        assert_eq!(value["msg"], "3 lines of the log were lost: standard error was blocked");
        assert!(
            take_lost_warning(&3.into(), LogFormat::Text).unwrap().ends_with("standard error was blocked\n")
        );
    }

    #[test]
    fn r2_verbosity_raises_log_levels_by_module() {
        let mut actual = String::new();
        for verbosity in [0, 2, 4, 5, 8, 10] {
            actual += &format!("-v {verbosity}:");
            let ours = ["gc_daemon", "gc_daemon::workers", "gc_core::delete", "gc_client::http"];
            for target in ours.into_iter().chain(["ureq", "rustls::client"]) {
                actual += &format!(" {target}={}", level(target, verbosity).as_str());
            }
            actual.push('\n');
        }
        expect![[r#"
            -v 0: gc_daemon=INFO gc_daemon::workers=INFO gc_core::delete=INFO gc_client::http=INFO ureq=WARN rustls::client=WARN
            -v 2: gc_daemon=INFO gc_daemon::workers=DEBUG gc_core::delete=INFO gc_client::http=INFO ureq=WARN rustls::client=WARN
            -v 4: gc_daemon=DEBUG gc_daemon::workers=DEBUG gc_core::delete=DEBUG gc_client::http=DEBUG ureq=WARN rustls::client=WARN
            -v 5: gc_daemon=TRACE gc_daemon::workers=TRACE gc_core::delete=TRACE gc_client::http=DEBUG ureq=WARN rustls::client=WARN
            -v 8: gc_daemon=TRACE gc_daemon::workers=TRACE gc_core::delete=TRACE gc_client::http=TRACE ureq=WARN rustls::client=WARN
            -v 10: gc_daemon=TRACE gc_daemon::workers=TRACE gc_core::delete=TRACE gc_client::http=TRACE ureq=WARN rustls::client=WARN
        "#]].assert_eq(&actual);
    }

    /// Runs a script. Each input line has a time in milliseconds and a message to log. Lines that start with `>` are
    /// the expected output, with the number of suppressed repeats.
    #[track_caller]
    fn check_repeats(level: Level, script: &Expect) {
        let (mut repeats, start) = (Repeats::default(), Instant::now());
        crate::script::check(script, |line| {
            let (ms, message) = line.split_once(' ').unwrap();
            let printed =
                repeats.seen(key(level, message), start + Duration::from_millis(ms.parse().unwrap()));
            printed.iter().map(|(key, repeated)| format!("{}, repeated {repeated}\n", key.message)).collect()
        });
    }

    fn key(level: Level, message: &str) -> Key {
        Key { level, target: "t".into(), message: message.into() }
    }

    #[test]
    fn kubernetes_108373_repeated_log_lines_are_printed_every_second() {
        check_repeats(
            Level::Info,
            &expect![[r#"
                0 a
                > a, repeated 0
                10 a
                20 b
                > b, repeated 0
                30 a
                999 a
                1000 c
                > a, repeated 3
                > c, repeated 0
                1001 a
                > a, repeated 0
                1030 b
                > b, repeated 0
                1040 b
                3000 b
                > b, repeated 1
                3001 c
                > c, repeated 0
            "#]],
        );
    }

    #[test]
    fn kubernetes_108373_repeated_warnings_are_printed_every_minute() {
        check_repeats(
            Level::Warn,
            &expect![[r#"
                0 down
                > down, repeated 0
                1000 down
                59999 down
                60000 down
                > down, repeated 2
                61000 down
            "#]],
        );
    }

    #[test]
    fn kubernetes_108373_number_of_remembered_log_lines_is_limited() {
        let mut repeats = Repeats::default();
        let now = Instant::now();
        for n in 0..10 * REPEATS_MAX {
            assert_eq!(repeats.seen(key(Level::Info, &n.to_string()), now).len(), 1);
        }
        assert_eq!(repeats.seen.len(), REPEATS_MAX);
    }
}
