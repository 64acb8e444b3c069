//! Parses the values of flags as kubectl does.

use std::time::Duration;

use clap::{Arg, ArgAction};
use gc_api::parse_duration;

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

pub(crate) fn parse_timeout(text: &str) -> Result<Duration, &'static str> {
    let duration = parse_duration(text).ok_or("must be a duration such as 30s or 5m")?;
    Ok(Duration::try_from(duration).unwrap_or(WEEK))
}

pub(crate) fn is_uid(word: &str) -> bool {
    word.len() == 36 && word.chars().all(|it| it == '-' || it.is_ascii_hexdigit())
}
