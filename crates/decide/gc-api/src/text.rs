//! Phrases that the messages of several crates share.

use std::fmt::Display;

/// Ends a shortened list with the number of items that it does not show.
///
/// ```
/// assert_eq!(gc_api::and_more("a, b", 5), "a, b and 5 more");
/// assert_eq!(gc_api::and_more("a, b", 0), "a, b");
/// ```
pub fn and_more(shown: impl Display, others: usize) -> String {
    if others == 0 { shown.to_string() } else { format!("{shown} and {others} more") }
}
