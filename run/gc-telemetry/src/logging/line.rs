//! The formats of a line of the log.

use std::io::{self, IsTerminal};

use gc_api::{printable, truncate};
use jiff::Timestamp;
use log::Level;

/// Messages are truncated to this size. A message about an object with a thousand owner references could otherwise take
/// hundreds of kilobytes.
pub(super) const MESSAGE_BYTES_MAX: usize = 8 << 10;

/// The format of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogFormat {
    /// Readable text: `2026-11-30T03:15:00.123Z INFO gc_daemon::deletion_log deleted …`.
    Text,
    /// One JSON object per line.
    Json,
}

/// What reads standard error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reader {
    /// A terminal with colors.
    Terminal,
    /// journald, which takes the priority of a line from its first characters, and removes them.
    Journald,
    Other,
}

impl Reader {
    pub(super) fn of_stderr() -> Reader {
        match (is_journald(), has_colors()) {
            (true, _) => Reader::Journald,
            (false, true) => Reader::Terminal,
            (false, false) => Reader::Other,
        }
    }
}

/// A line of the log before it is formatted.
pub(super) struct Line<'a> {
    pub timestamp: Timestamp,
    pub level: Level,
    pub target: &'a str,
    pub message: &'a str,
}

impl Line<'_> {
    /// The line with its final newline.
    pub(super) fn format(&self, format: LogFormat, reader: Reader) -> String {
        let priority = if reader == Reader::Journald { syslog_priority(self.level) } else { "" };
        let (color, reset) =
            if reader == Reader::Terminal { (ansi_color(self.level), "\x1b[0m") } else { ("", "") };
        match format {
            LogFormat::Json => format!("{priority}{}\n", self.json()),
            LogFormat::Text => format!("{priority}{}\n", self.text(color, reset)),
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

/// Truncates a long message, and says how long it was.
pub(super) fn shortened(message: String) -> String {
    if message.len() <= MESSAGE_BYTES_MAX {
        return message;
    }
    format!("{}… (cut, {} bytes in all)", truncate(&message, MESSAGE_BYTES_MAX), message.len())
}

/// Whether standard error is a terminal, and the user has not disabled colors (<https://no-color.org>).
fn has_colors() -> bool {
    let variable = |name| std::env::var_os(name).unwrap_or_default();
    let is_plain = !variable("NO_COLOR").is_empty() || variable("TERM") == "dumb";
    io::stderr().is_terminal() && !is_plain
}

/// Whether standard error is the stream that systemd names. A child of a service inherits the variable, even if its
/// standard error is redirected.
#[cfg(unix)]
fn is_journald() -> bool {
    use std::os::fd::AsFd;
    use std::os::unix::fs::MetadataExt;

    let stderr = io::stderr().as_fd().try_clone_to_owned().and_then(|it| std::fs::File::from(it).metadata());
    let stream = stderr.map(|it| format!("{}:{}", it.dev(), it.ino()));
    stream.is_ok_and(|stream| std::env::var("JOURNAL_STREAM") == Ok(stream))
}

#[cfg(not(unix))]
fn is_journald() -> bool {
    false
}

fn syslog_priority(level: Level) -> &'static str {
    match level {
        Level::Error => "<3>",
        Level::Warn => "<4>",
        Level::Info => "<6>",
        Level::Debug | Level::Trace => "<7>",
    }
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

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;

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
}
