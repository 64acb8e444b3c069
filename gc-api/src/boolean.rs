//! Booleans as Go's flag package spells them, so that the flags of kubectl and kube-controller-manager work here too.

/// The spellings of true.
pub const TRUE_SPELLINGS: [&str; 6] = ["true", "True", "TRUE", "t", "T", "1"];
/// The spellings of false.
pub const FALSE_SPELLINGS: [&str; 6] = ["false", "False", "FALSE", "f", "F", "0"];

/// Parses a boolean.
///
/// ```
/// assert_eq!(gc_api::parse_boolean("T"), Ok(true));
/// assert_eq!(gc_api::parse_boolean("yes"), Err("must be true or false"));
/// ```
///
/// # Errors
///
/// The rule that the text breaks.
pub fn parse_boolean(text: &str) -> Result<bool, &'static str> {
    if TRUE_SPELLINGS.contains(&text) {
        Ok(true)
    } else if FALSE_SPELLINGS.contains(&text) {
        Ok(false)
    } else {
        Err("must be true or false")
    }
}
