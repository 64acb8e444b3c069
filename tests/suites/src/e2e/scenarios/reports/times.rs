//! Times in the past, written as `5m` or `30d`.

use jiff::Timestamp;

use crate::support::failure::{Doing, Failure, Result};

/// The seconds in a duration such as `90s`, `5m`, `6h` or `30d`.
pub fn seconds(duration: &str) -> Result<i64> {
    let units = [('s', 1), ('m', 60), ('h', 60 * 60), ('d', 24 * 60 * 60)];
    let parsed = units
        .iter()
        .find_map(|(unit, factor)| Some(duration.strip_suffix(*unit)?.parse::<i64>().ok()? * factor));
    parsed.ok_or_else(|| Failure::new(format!("{duration:?} is not a duration such as 90s, 5m, 6h or 30d")))
}

/// The moment from which the times of one world count back. If each time came from its own reading of the clock, two
/// that the file calls equal could differ by a second, and a log line could come before the deletion that it is about.
#[derive(Clone, Copy)]
pub struct Present(Timestamp);

impl Present {
    pub fn now() -> Present {
        Present(Timestamp::now())
    }

    /// The time `seconds` ago, in RFC 3339.
    pub fn seconds_ago(self, seconds: i64) -> Result<String> {
        let time = Timestamp::from_second(self.0.as_second() - seconds);
        Ok(time.doing(|| format!("{seconds} s ago"))?.to_string())
    }

    pub fn ago(self, duration: &str) -> Result<String> {
        self.seconds_ago(seconds(duration)?)
    }
}

/// Adds the six decimal places that a `MicroTime` must have.
pub fn with_microseconds(time: &str) -> String {
    if time.contains('.') { time.to_owned() } else { time.replace('Z', ".000000Z") }
}
