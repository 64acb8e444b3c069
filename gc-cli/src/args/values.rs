//! Parses the values of flags as kubectl does.

use std::time::Duration;

use clap::{Arg, ArgAction};
use jiff::SignedDuration;

/// The spellings of booleans in Go.
pub(crate) const TRUE: [&str; 6] = ["true", "True", "TRUE", "t", "T", "1"];
pub(crate) const FALSE: [&str; 6] = ["false", "False", "FALSE", "f", "F", "0"];

/// What a negative timeout means to `kubectl wait`.
const WEEK: Duration = Duration::from_secs(7 * 24 * 60 * 60);

pub(crate) trait OptionalValue {
    /// Accepts both `--flag`, which means `value`, and `--flag=VALUE`. Without the flag, the value is `false`.
    fn optional_value(self, value: &'static str) -> Self;
}

impl OptionalValue for Arg {
    fn optional_value(self, value: &'static str) -> Arg {
        let flag = self.action(ArgAction::Set).num_args(0..=1).require_equals(true).required(false);
        flag.default_missing_value(value).default_value("false").hide_default_value(true)
    }
}

pub(crate) fn parse_boolean(text: &str) -> Result<bool, &'static str> {
    if TRUE.contains(&text) || FALSE.contains(&text) {
        Ok(TRUE.contains(&text))
    } else {
        Err("must be true or false")
    }
}

pub(crate) fn parse_timeout(text: &str) -> Result<Duration, &'static str> {
    let duration =
        text.parse().ok().or_else(|| go_duration(text)).ok_or("must be a duration such as 30s or 5m")?;
    Ok(Duration::try_from(duration).unwrap_or(WEEK))
}

/// Parses the durations of Go that jiff refuses: `0`, `.5s`, a fraction before the last unit, and units in any order.
fn go_duration(text: &str) -> Option<SignedDuration> {
    let is_number = |it: char| it.is_ascii_digit() || it == '.';
    let mut rest = text.strip_prefix(['-', '+']).unwrap_or(text);
    if rest == "0" {
        return Some(SignedDuration::ZERO);
    }
    let mut seconds = 0.0;
    loop {
        let (number, after) = rest.split_at(rest.find(|it| !is_number(it))?);
        let unit;
        (unit, rest) = after.split_at(after.find(is_number).unwrap_or(after.len()));
        let unit_s = match unit {
            "h" => 3_600.0,
            "m" => 60.0,
            "s" => 1.0,
            "ms" => 1e-3,
            "us" | "\u{b5}s" | "\u{3bc}s" => 1e-6,
            "ns" => 1e-9,
            _ => return None,
        };
        seconds += number.parse::<f64>().ok()? * unit_s;
        if rest.is_empty() {
            return SignedDuration::try_from_secs_f64(if text.starts_with('-') { -seconds } else { seconds })
                .ok();
        }
    }
}
