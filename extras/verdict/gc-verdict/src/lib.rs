#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]
#![warn(unreachable_pub)]

mod comparison;
mod conclusion;
mod decisions;
mod deletions;
mod patches;
mod verdict;
mod wording;

pub use comparison::Comparison;
pub use conclusion::Conditions;
pub use verdict::{Conclusion, Verdict};

/// The maximum number of objects that others have deleted and that a verdict can name. The rest are only counted.
pub const NAMED_MAX: usize = 1_000;
