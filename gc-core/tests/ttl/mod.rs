//! Tests of the deletion of finished jobs after their TTL. Most of them are text scripts that run in virtual time.

mod attempts;
mod clocks;
mod engine;
mod events;
mod options;
mod profiles;
mod size;
mod volcano;
mod world;
