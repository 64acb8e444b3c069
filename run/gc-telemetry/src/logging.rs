//! The log. `env_logger` filters the records and writes each as one line to standard error.
//!
//! The verbosity (`-v`, 0 to 10) has the same meaning as in klog, and can be changed while the program runs:
//!
//! | `-v` | logged | levels |
//! |---|---|---|
//! | 0, 1 | starting, stopping, deletions up to a limited rate, warnings, errors | `info`, or as `RUST_LOG` says |
//! | 2, 3 | each deletion and patch | and `debug` of `gc_daemon::workers`, `::protection::worker`, `::request_report`, `::deletion_log` |
//! | 4 | discovery and watches | and `debug` of all our crates |
//! | 5 to 7 | each decision | and `trace` of all our crates except `gc_client` |
//! | 8 to 10 | each request | and `trace` of `gc_client` |
//!
//! `RUST_LOG` replaces the level `info` for the targets that it names, as in `warn` or `gc_client=trace`. A verbosity
//! of 2 or more adds its lines, whatever `RUST_LOG` says. A wrong level or the target of another library causes a
//! warning.
//!
//! The targets are `gc_client` and `gc_daemon`, with their modules. `gc_daemon` stands for gc-controllers, gc-serve,
//! gc-telemetry, gc-threads and the optional parts too. Other libraries log only warnings and errors, even with
//! `RUST_LOG=trace`. Their other messages may contain request headers, including a token.

mod line;
mod logger;
mod output;
mod repeats;
mod rust_log;
mod targets;
#[cfg(test)]
mod tests;

use std::sync::OnceLock;

use log::{LevelFilter, error};

pub use line::LogFormat;
use logger::Logger;
use output::Output;

/// The upper bound for `-v`: the highest log level that Kubernetes components use.
pub const VERBOSITY_MAX: u8 = 10;

/// There is one log for the whole process.
static LOGGER: OnceLock<Logger> = OnceLock::new();

/// Installs the global logger, unless a logger is already installed. Reads the environment variable `RUST_LOG`.
pub fn init(verbosity: u8, format: LogFormat) {
    let rust_log = std::env::var_os("RUST_LOG").unwrap_or_default();
    let logger = LOGGER.get_or_init(|| Logger::new(&rust_log.to_string_lossy(), Output::stderr(format)));
    if log::set_logger(logger).is_ok() {
        set_verbosity(verbosity);
    }
}

/// Changes how much is logged from now on.
pub fn set_verbosity(verbosity: u8) {
    log::set_max_level(match (LOGGER.get(), verbosity) {
        (Some(logger), _) => logger.set_verbosity(verbosity),
        // The daemon runs inside another program, whose logger has its own filter.
        (None, 0..=1) => LevelFilter::Info,
        (None, 2..=4) => LevelFilter::Debug,
        (None, _) => LevelFilter::Trace,
    });
}

/// Logs what a dry run would write, whatever `RUST_LOG` says. Otherwise an inherited `RUST_LOG=warn` would make it look
/// as if there were nothing to delete.
pub fn begin_dry_run() {
    if let Some(logger) = LOGGER.get() {
        log::set_max_level(logger.begin_dry_run());
    }
}

/// Logs panics instead of printing them.
pub fn log_panics() {
    std::panic::set_hook(Box::new(|panic| {
        let thread = std::thread::current();
        error!("thread {:?} {panic}", thread.name().unwrap_or_default());
    }));
}
