//! Tests of the decisions.

mod claims;
mod pods;
mod tracker;
mod volumes;
mod world;
