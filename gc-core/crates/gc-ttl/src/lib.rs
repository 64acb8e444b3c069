#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

mod attempt;
mod configured;
mod eligible;
mod engine;
mod error;
mod input;
mod job;
mod min_age;
mod profile;
mod profile_error;
mod report;
mod schedule;
mod spec;
mod text;
mod verdict;

pub use attempt::{Attempt, Gone, Outcome};
pub use configured::{configured_profile, with_built_in};
pub use eligible::is_scope_eligible;
pub use engine::{Engine, Limits, Stage};
pub use error::SpecError;
pub use input::Input;
pub use job::Job;
pub use profile::Profile;
pub use profile_error::ProfileError;
pub use report::{Reason, Report};
pub use spec::{DefaultSpec, End, FinishedSpec, ProfileSpec, SecondsSpec, TtlSpec, parse_path};
pub use verdict::{Finished, Verdict};
