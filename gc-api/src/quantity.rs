//! Quantities, such as the size of a volume.

use serde_json::Value;

/// The value of `0.5`, `500m` or `1Gi`.
pub fn quantity(value: &Value) -> Option<f64> {
    let Some(text) = value.as_str() else { return value.as_f64() };
    let number = text.trim_end_matches(char::is_alphabetic);
    let power =
        |letter: &str| (1..).zip(["K", "M", "G", "T", "P", "E"]).find(|it| it.1 == letter).map(|it| it.0);
    let factor = match text.strip_prefix(number)? {
        "" => 1.0,
        "m" => 1e-3,
        "k" => 1e3,
        unit => match unit.strip_suffix('i') {
            Some(letter) => 1024_f64.powi(power(letter)?),
            None => 1000_f64.powi(power(unit)?),
        },
    };
    Some(number.parse::<f64>().ok()? * factor)
}
