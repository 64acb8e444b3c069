//! Combines the filters of `RUST_LOG` and of `-v`.

use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};

use env_logger::Builder;
use log::{LevelFilter, Log, Metadata, Record};

use super::output::Output;
use super::rust_log;
use super::targets::{is_safe, shown_target};

/// The lowest verbosity of each step, and the lines that the step adds, in the syntax of `RUST_LOG`.
const STEPS: [(u8, &str); 4] = [
    (
        2,
        "gc_daemon::workers=debug,gc_daemon::protection::worker=debug,gc_daemon::request_report=debug,gc_daemon::deletion_log=debug",
    ),
    (4, "debug"),
    (5, "trace,gc_client=debug"),
    (8, "trace"),
];
/// The lines that say what a dry run would write.
const DRY_RUN: &str = "gc_daemon::request_report=info,gc_daemon::deletion_log=info,gc_daemon::protection::report=info,gc_daemon::retain=info,gc_daemon::verdict=info";

/// Passes each record to the first `env_logger` that accepts it. The filter of an `env_logger` cannot change, so there
/// is one for each step of the verbosity.
pub(super) struct Logger {
    /// The level `info`, as changed by `RUST_LOG`.
    base: env_logger::Logger,
    steps: [(u8, env_logger::Logger); STEPS.len()],
    verbosity: AtomicU8,
    dry_run: env_logger::Logger,
    is_dry_run: AtomicBool,
    output: Output,
}

impl Logger {
    /// Creates a logger with the verbosity 0, and warns about the parts of `rust_log` that have no effect.
    pub(super) fn new(rust_log: &str, output: Output) -> Logger {
        let mut base = Builder::new();
        for ignored in rust_log::apply(rust_log, base.filter_level(LevelFilter::Info)) {
            output.warn(ignored.to_string());
        }
        let steps = STEPS.map(|(from, filter)| (from, output.logger(Builder::new().parse_filters(filter))));
        Logger {
            base: output.logger(&mut base),
            steps,
            verbosity: AtomicU8::new(0),
            dry_run: output.logger(Builder::new().parse_filters(DRY_RUN)),
            is_dry_run: AtomicBool::new(false),
            output,
        }
    }

    /// Adds the lines of [`DRY_RUN`], and returns the most detailed level that any target has.
    pub(super) fn begin_dry_run(&self) -> LevelFilter {
        self.is_dry_run.store(true, Ordering::Relaxed);
        self.max_level()
    }

    /// Changes the verbosity, and returns the most detailed level that any target has.
    pub(super) fn set_verbosity(&self, verbosity: u8) -> LevelFilter {
        self.verbosity.store(verbosity, Ordering::Relaxed);
        self.max_level()
    }

    fn max_level(&self) -> LevelFilter {
        self.active().map(env_logger::Logger::filter).max().unwrap_or(LevelFilter::Off)
    }

    fn active(&self) -> impl Iterator<Item = &env_logger::Logger> {
        let verbosity = self.verbosity.load(Ordering::Relaxed);
        let step = self.steps.iter().rfind(|(from, _)| *from <= verbosity);
        let dry_run = self.is_dry_run.load(Ordering::Relaxed).then_some(&self.dry_run);
        step.map(|(_, logger)| logger).into_iter().chain(dry_run).chain([&self.base])
    }
}

impl Log for Logger {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        let target = shown_target(metadata.target());
        let shown = Metadata::builder().level(metadata.level()).target(&target).build();
        is_safe(metadata) && self.active().any(|logger| logger.enabled(&shown))
    }

    fn log(&self, record: &Record<'_>) {
        if !is_safe(record.metadata()) {
            return;
        }
        let target = shown_target(record.target());
        let shown = Record::builder().level(record.level()).target(&target).args(*record.args()).build();
        if let Some(logger) = self.active().find(|logger| logger.enabled(shown.metadata())) {
            logger.log(&shown);
        }
    }

    fn flush(&self) {
        self.output.drain();
    }
}
