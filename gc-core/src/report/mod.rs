//! Reports about what was decided, and why. No decision depends on them: no other module imports this one.

pub mod explain;
pub mod journal;
pub mod recording;
pub mod tally;
