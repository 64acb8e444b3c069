//! The value of `--since`.

use std::time::Duration;

use jiff::Timestamp;

use super::values::parse_timeout;

#[derive(Clone, Debug)]
pub(crate) struct Since {
    /// Seconds or a timestamp. gc-daemon subtracts the seconds from its own clock.
    pub(crate) parameter: String,
}

impl Since {
    /// The start of the period in seconds since the Unix epoch.
    pub(crate) fn time_s(&self, now_s: i64) -> i64 {
        let time = self.parameter.parse().map(Timestamp::as_second);
        time.unwrap_or_else(|_| now_s.saturating_sub(self.parameter.parse().unwrap_or(now_s)))
    }
}

pub(crate) fn parse_since(text: &str) -> Result<Since, &'static str> {
    let days = text.strip_suffix('d').and_then(|days| days.parse::<u32>().ok());
    let period = days.map(|days| Duration::from_secs(86_400) * days);
    let period =
        period.or_else(|| parse_timeout(text).ok().filter(|it| !it.is_zero() && !text.starts_with('-')));
    let seconds = period.map(|period| period.as_secs().max(1).to_string());
    let parameter = seconds.or_else(|| Some(text.parse::<Timestamp>().ok()?.to_string()));
    let parameter =
        parameter.ok_or("must be a period such as 10m or 2d, or a time such as 2026-01-31T08:00:00Z")?;
    Ok(Since { parameter })
}
