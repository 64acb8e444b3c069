//! `cargo xtask fuzz`: runs the fuzz tests for longer than a normal `cargo test` does.
//!
//! This command starts `cargo test` instead of calling the parsers itself. The parsers are in several crates, and the
//! tests measure memory with a special allocator that this program should not use.

use gc_tests::fuzz::TARGETS;
use gc_tests::random::Random;

use crate::support::cargo::{self, cargo};
use crate::support::failure::Result;
use crate::support::flags::Fuzz;
use crate::support::interrupt;

/// The tests of the client's parsers, as arguments of `cargo test`.
const CLIENT: &[&str] = &["--package", "gc-tests", "--test", "suite", "fuzz::"];
/// The tests of gc-daemon's parsers, which read flags and the TTL configuration.
const DAEMON: &[&str] = &["--package", "gc-daemon", "--lib", "fuzz::"];
/// The test of the parser of HTTP requests.
const SERVER: &[&str] = &["--package", "gc-serve", "--lib", "fuzz::"];
/// All of the above. With the features of the whole workspace, they reuse the build of `cargo test --workspace`.
const ALL: &[&str] = &["--workspace", "--tests", "fuzz::r7_fuzzed_input_causes_no_panic"];

/// Runs the fuzz tests.
pub fn run(flags: &Fuzz) -> Result<bool> {
    let seed = flags.seed.unwrap_or_else(Random::fresh_seed);
    eprintln!("fuzz: --seed {seed}");
    let mut settings = match flags.cases {
        Some(cases) => format!("seed={seed} cases={cases}"),
        None => format!("seed={seed} seconds={}", flags.seconds),
    };
    for (key, value) in [("target", &flags.target), ("input", &flags.input)] {
        if let Some(value) = value {
            settings += &format!(" {key}={value}");
        }
    }
    let place = match &flags.target {
        None => ALL,
        Some(name) if TARGETS.iter().any(|target| target.name == name) => CLIENT,
        Some(name) if name == "http-head" => SERVER,
        Some(_) => DAEMON,
    };
    let mut command = cargo(&["test", "--quiet"]);
    command.args(place).args(["--", "--nocapture"]).env("GC_TESTS_FUZZ", &settings);
    let has_passed = cargo::run(command)?.success();
    interrupt::check()?;
    Ok(has_passed)
}
