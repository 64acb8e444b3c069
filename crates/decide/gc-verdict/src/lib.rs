#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod reason;
mod verdict;

pub use reason::{FactSource, OwnerFact, Reason};
pub use verdict::{Class, Facts, Verdict, verdict};
