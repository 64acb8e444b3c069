#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod condition;
mod metadata;
mod pattern;
mod rule;
pub mod scratch;

pub use condition::{Condition, field};
pub(crate) use metadata::RUNS;
pub use metadata::{Stake, claim_uid_of_volume, is_ephemeral_claim, is_named_after_pod};
pub use pattern::matches;
pub use rule::{Class, FINALIZERS, Rule};
