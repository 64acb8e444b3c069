#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

mod attempt;
mod claims;
mod controller;
mod finalizer;
pub mod pod;
mod single;
mod step;
mod tracker;

pub use attempt::Attempt;
pub use controller::{Controller, Key};
pub use step::{Answer, Change, FieldPaths, Outcome, Step, Wait, Write};
pub use tracker::Tracker;
