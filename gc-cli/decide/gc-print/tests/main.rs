//! Tests of gc-print.

mod commands;
mod layout;
