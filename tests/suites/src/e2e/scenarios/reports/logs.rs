//! The times of the lines in a container's log.

use super::files::Retries;
use super::times::{self, Present};
use crate::support::failure::Result;

/// The age of a line if neither it nor an earlier line has a time.
const DEFAULT_AGE_S: i64 = 120;

/// Returns each line with its time. With `retries`, the lines of the earlier attempts come first.
pub fn with_times(
    lines: &[String],
    retries: Option<&Retries>,
    present: Present,
) -> Result<Vec<(String, String)>> {
    let (interval_s, count) = match retries {
        Some(retries) => (times::seconds(&retries.every)?, retries.count),
        None => (0, 1),
    };
    let mut log = Vec::new();
    for shift_s in (0..count).rev().map(|attempt| attempt * interval_s) {
        let mut time = present.seconds_ago(DEFAULT_AGE_S + shift_s)?;
        for line in lines {
            let mut line = line.clone();
            if let Some((before, rest)) = line.split_once("$(ago ")
                && let Some((duration, after)) = rest.split_once(')')
            {
                time = present.seconds_ago(times::seconds(duration)? + shift_s)?;
                line = format!("{before}{time}{after}");
            }
            log.push((time.clone(), line));
        }
    }
    Ok(log)
}
