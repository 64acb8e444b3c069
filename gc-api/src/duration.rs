//! Durations in the notation of Go, which the flags of Kubernetes programs use.

use jiff::SignedDuration;

/// Parses a duration of Go, such as `1h30m`, `.5s`, `-1s` or `0`. Also accepts the notations of [`SignedDuration`],
/// such as `5 minutes` and `PT5M`. Returns `None` for any other text.
pub fn parse_duration(text: &str) -> Option<SignedDuration> {
    text.parse().ok().or_else(|| go_duration(text))
}

/// Parses the durations of Go that jiff refuses: `0`, `.5s`, a fraction before the last unit, and units in any order.
fn go_duration(text: &str) -> Option<SignedDuration> {
    let is_number = |letter: char| letter.is_ascii_digit() || letter == '.';
    let mut rest = text.trim_prefix(['-', '+']);
    if rest == "0" {
        return Some(SignedDuration::ZERO);
    }
    let mut seconds = 0.0;
    loop {
        let (number, after) = rest.split_at(rest.find(|letter| !is_number(letter))?);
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
