#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

mod attempt;
mod engine;
mod error;
mod job;
mod profile;
mod report;
mod schedule;
mod spec;
mod text;
mod verdict;

pub use attempt::{Attempt, Gone, Outcome};
pub use engine::{Engine, Limits, Stage};
pub use error::SpecError;
pub use job::Job;
pub use profile::Profile;
pub use report::{Reason, Report};
pub use spec::{DefaultSpec, End, FinishedSpec, ProfileSpec, SecondsSpec, TtlSpec, parse_path};
pub use verdict::{Finished, Verdict};
