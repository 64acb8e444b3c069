//! The reports that read private fields of the state. No decision depends on them: no other module imports this one.

pub mod explain;
pub mod recording;
mod view;
