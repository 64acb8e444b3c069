//! `cargo xtask fuzz`: runs the fuzz tests for longer than a normal `cargo test` does.
//!
//! This command starts `cargo test` instead of calling the parsers itself. The parsers are in several crates, and the
//! tests measure memory with a special allocator that xtask should not use.

use gc_tests::fuzz::TARGETS;

use crate::cargo::{self, cargo};
use crate::failure::Result;
use crate::flags::Fuzz;
use crate::interrupt;
use crate::random::Random;

/// The tests of the client's parsers, as arguments of `cargo test`.
const CLIENT: &[&str] = &["--package", "gc-tests", "--test", "suite", "fuzz::"];
/// The tests of gc-daemon's parsers, which read flags and the TTL configuration.
const DAEMON: &[&str] = &["--package", "gc-daemon", "--lib", "fuzz::"];
/// The test of the parser of HTTP requests.
const SERVER: &[&str] = &["--package", "gc-serve", "--lib", "fuzz::"];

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
    let places = match &flags.target {
        None => vec![CLIENT, DAEMON, SERVER],
        Some(name) if TARGETS.iter().any(|target| target.name == name) => vec![CLIENT],
        Some(name) if name == "http-head" => vec![SERVER],
        Some(_) => vec![DAEMON],
    };
    let mut has_passed = true;
    for place in places {
        let mut command = cargo(&["test", "--quiet"]);
        command.args(place).args(["--", "--nocapture"]).env("GC_TESTS_FUZZ", &settings);
        has_passed &= cargo::run(command)?.success();
        interrupt::check()?;
    }
    Ok(has_passed)
}
