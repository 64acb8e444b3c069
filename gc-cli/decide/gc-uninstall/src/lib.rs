#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod approval;
pub mod checks;
pub mod controllers;
mod deletion;
pub mod gaps;
pub mod hooks;
mod index;
mod indirect;
mod kind;
mod need;
mod order;
mod plan;
mod planner;
pub mod references;
pub mod registrations;
pub mod scope;
pub mod services;

pub use approval::Approval;
pub use deletion::Deletion;
pub use index::Index;
pub use kind::can_serve;
pub use need::{Need, Reason};
pub use plan::{Delete, Plan, Stage, StageKind, Stranded};
