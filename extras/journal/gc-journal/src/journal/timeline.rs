//! Counts deletions over time, for the JSON of the live page.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::as_text;

/// The maximum number of steps, unless the deletions span more days than this.
const STEPS_MAX: i64 = 60;
/// The lengths that a step can have, in seconds.
const STEPS: [i64; 12] = [1, 2, 5, 10, 15, 30, 60, 120, 300, 900, 3_600, 86_400];

/// The numbers of deletions from the first one to the last, in steps of equal length.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Timeline {
    /// When the first step begins.
    #[serde(with = "as_text")]
    pub start: Timestamp,
    /// The length of each step.
    pub step_seconds: i64,
    /// The number of deletions in each step. Empty if there are none.
    pub counts: Vec<usize>,
}

impl Timeline {
    /// `seconds` has the time of each deletion, since the Unix epoch.
    pub(super) fn new(seconds: &[i64]) -> Timeline {
        let (Some(first), Some(last)) = (seconds.iter().min(), seconds.iter().max()) else {
            return Timeline::default();
        };
        let steps = |step: i64| last / step - first / step + 1;
        let step = STEPS.into_iter().find(|step| steps(*step) <= STEPS_MAX).unwrap_or(86_400);
        let mut counts = vec![0; steps(step) as usize];
        for second in seconds {
            counts.get_mut((second / step - first / step) as usize).into_iter().for_each(|count| *count += 1);
        }
        let start = Timestamp::from_second(first / step * step).unwrap_or_default();
        Timeline { start, step_seconds: step, counts }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r14_timeline_fits_its_deletions() {
        let shape = |seconds: &[i64]| {
            let Timeline { start, step_seconds, counts } = Timeline::new(seconds);
            assert_eq!(counts.iter().sum::<usize>(), seconds.len());
            (start.as_second(), step_seconds, counts.len())
        };
        assert_eq!(shape(&[]), (0, 0, 0));
        assert_eq!(shape(&[607, 607]), (607, 1, 1));
        assert_eq!(shape(&[666, 607]), (607, 1, 60));
        assert_eq!(shape(&[607, 667]), (606, 2, 31));
        assert_eq!(shape(&[607, 4_100]), (600, 60, 59));
    }
}
