//! `cargo xtask demo` and `cargo xtask play`: run gc-daemon against a simulated API server, without a cluster.

#![forbid(unsafe_code)]

mod browser;
mod check;
mod collector;
mod demo;
mod directory;
mod play;

use std::error::Error;
use std::process::ExitCode;

// Cargo.toml says why these are dependencies.
use {chacha20 as _, getrandom as _};

const USAGE: &str = "\
Usage:
  cargo xtask demo               Show in a few seconds what a garbage collector does
  cargo xtask play               Run a simulated API server and gc-daemon for kubectl, until Ctrl-C
  cargo xtask play --background  The same, but return when both are ready
  cargo xtask play --stop        Stop what runs in the background
  cargo xtask play --check       Test that kubectl works with them
  cargo xtask play --browser     Test gc-daemon's live page in Chromium
";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let result: Result<(), Box<dyn Error>> = match arguments.as_slice() {
        ["demo"] => demo::run(),
        ["play"] => play::run(),
        ["play", "--background"] => play::run_in_background(),
        ["play", "--stop"] => play::stop(),
        ["play", "--check"] => check::run(),
        ["play", "--browser"] => browser::run(),
        ["demo" | "play", "--help" | "-h"] => {
            print!("{USAGE}");
            return ExitCode::SUCCESS;
        }
        _ => {
            eprint!("error: unknown arguments: {}\n\n{USAGE}", arguments.join(" "));
            return ExitCode::from(2);
        }
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}
