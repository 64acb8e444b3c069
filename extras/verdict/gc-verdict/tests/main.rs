//! All tests of gc-verdict.

mod cases;
mod planted;
mod world;
