//! Formats durations.

/// A duration as kubectl prints it: `45s`, `2m30s`, `3h`, `5d`.
pub fn age(seconds: i64) -> String {
    let seconds = seconds.max(0);
    let (minutes, hours, days) = (seconds / 60, seconds / 3_600, seconds / 86_400);
    let with = |large: i64, unit, small: i64, small_unit| match small {
        0 => format!("{large}{unit}"),
        _ => format!("{large}{unit}{small}{small_unit}"),
    };
    match (minutes, hours, days) {
        (..2, ..) => format!("{seconds}s"),
        (..10, ..) => with(minutes, "m", seconds % 60, "s"),
        (..180, ..) => format!("{minutes}m"),
        (_, ..8, _) => with(hours, "h", minutes % 60, "m"),
        (_, ..48, _) => format!("{hours}h"),
        (_, _, ..8) => with(days, "d", hours % 24, "h"),
        (_, _, ..730) => format!("{days}d"),
        _ => with(days / 365, "y", days % 365, "d"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn x3_ages_are_formatted_like_in_kubectl() {
        let ages =
            [0, 119, 120, 150, 600, 10_799, 10_800, 12_000, 172_799, 172_800, 180_000, 691_200, 63_072_000];
        let ages: Vec<String> = ages.into_iter().map(age).collect();
        assert_eq!(ages.join(" "), "0s 119s 2m 2m30s 10m 179m 3h 3h20m 47h 2d 2d2h 8d 2y");
    }
}
