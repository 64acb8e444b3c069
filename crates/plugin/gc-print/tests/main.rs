//! Tests of gc-print.

mod commands;
