//! Suppresses repeated lines.
//!
//! Identical warnings and errors are printed at most once a minute, and identical info lines at most once a second. A
//! later line reports the number of repeats. This avoids the log flood of kubernetes/kubernetes#108373, with a hundred
//! thousand identical lines a day.

use std::time::{Duration, Instant};

use hashbrown::HashMap;
use log::Level;

/// Repeats of a warning or error within this window are counted instead of printed.
const REPEAT_WINDOW: Duration = Duration::from_secs(60);
/// The repeat window for info lines. It is shorter, because the same event can legitimately happen twice in a minute.
const INFO_REPEAT_WINDOW: Duration = Duration::from_secs(1);
/// The maximum number of distinct lines that are tracked for repeats. Beyond that, the oldest line is evicted.
const REPEATS_MAX: usize = 256;

/// The recent lines, and how often each was repeated.
#[derive(Default)]
pub(super) struct Repeats {
    seen: HashMap<Key, Repeat>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Key {
    pub level: Level,
    pub target: String,
    pub message: String,
}

struct Repeat {
    printed: Instant,
    repeated: u64,
}

impl Repeats {
    /// Records a line, and returns the lines to print, each with its number of suppressed repeats. The new line is
    /// returned unless it is a repeat. An earlier line is returned if it has unreported repeats and has just expired or
    /// been evicted.
    pub(super) fn seen(&mut self, key: Key, now: Instant) -> Vec<(Key, u64)> {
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

    /// Forgets all lines, and returns those with unreported repeats.
    pub(super) fn take_all(&mut self) -> Vec<(Key, u64)> {
        self.seen.drain().map(|(key, repeat)| (key, repeat.repeated)).filter(|it| it.1 > 0).collect()
    }
}

#[cfg(test)]
mod tests {
    use expect_test::{Expect, expect};

    use super::*;

    /// Runs a script. Each input line has a time in milliseconds and a message to log. Lines that start with `>` are
    /// the expected output, with the number of suppressed repeats.
    #[track_caller]
    fn check_repeats(level: Level, script: &Expect) {
        let (mut repeats, start) = (Repeats::default(), Instant::now());
        gc_fixtures::script::check(script, |line| {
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
