use expect_test::expect;
use log::{Level, LevelFilter, Log, Metadata, Record};
use serde_json::Value;

use super::line::MESSAGE_BYTES_MAX;
use super::line::Reader;
use super::{LogFormat, Logger, Output};

/// Logs the records, and returns the lines that are written.
fn written(rust_log: &str, verbosity: u8, records: &[(Level, &str, &str)]) -> Vec<Value> {
    let (sender, lines) = std::sync::mpsc::channel();
    let output = Output::start(LogFormat::Json, Reader::Other, move |lines| _ = sender.send(lines.to_vec()));
    let logger = Logger::new(rust_log, output);
    logger.set_verbosity(verbosity);
    for (level, target, message) in records {
        logger.log(&Record::builder().level(*level).target(target).args(format_args!("{message}")).build());
    }
    logger.flush();
    // The thread of the log ends with the logger, which closes the channel.
    drop(logger);
    let text = String::from_utf8(lines.iter().flatten().collect()).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// The most detailed level of each target.
fn levels(rust_log: &str, verbosity: u8, targets: &[&str]) -> Vec<LevelFilter> {
    let logger = Logger::new(rust_log, Output::start(LogFormat::Text, Reader::Other, |_| ()));
    let max = logger.set_verbosity(verbosity);
    let level_of = |target: &&str| {
        let is_enabled =
            |level: &Level| logger.enabled(&Metadata::builder().level(*level).target(target).build());
        Level::iter().filter(is_enabled).max().map_or(LevelFilter::Off, |it| it.to_level_filter()).min(max)
    };
    targets.iter().map(level_of).collect()
}

#[test]
fn r2_truncated_log_line_has_size_and_repeats() {
    let message = "é".repeat(MESSAGE_BYTES_MAX);
    let lines = written("", 0, &[(Level::Warn, "", message.as_str()); 2]);
    let ends: Vec<_> =
        lines.iter().map(|it| it["msg"].as_str().unwrap().split_at(MESSAGE_BYTES_MAX).1).collect();
    assert_eq!(ends, ["… (cut, 16384 bytes in all)", "… (cut, 16384 bytes in all) (repeated once)"]);
}

#[test]
fn r2_verbosity_raises_log_levels_by_module() {
    let mut actual = String::new();
    for verbosity in [0, 2, 4, 5, 8, 10] {
        actual += &format!("-v {verbosity}:");
        let targets = [
            "gc_daemon",
            "gc_daemon::workers",
            "gc_core::delete",
            "gc_client::http",
            "ureq",
            "rustls::client",
        ];
        for (target, level) in targets.iter().zip(levels("", verbosity, &targets)) {
            actual += &format!(" {target}={level}");
        }
        actual.push('\n');
    }
    expect![[r#"
        -v 0: gc_daemon=INFO gc_daemon::workers=INFO gc_core::delete=INFO gc_client::http=INFO ureq=WARN rustls::client=WARN
        -v 2: gc_daemon=INFO gc_daemon::workers=DEBUG gc_core::delete=INFO gc_client::http=INFO ureq=WARN rustls::client=WARN
        -v 4: gc_daemon=DEBUG gc_daemon::workers=DEBUG gc_core::delete=DEBUG gc_client::http=DEBUG ureq=WARN rustls::client=WARN
        -v 5: gc_daemon=TRACE gc_daemon::workers=TRACE gc_core::delete=TRACE gc_client::http=DEBUG ureq=WARN rustls::client=WARN
        -v 8: gc_daemon=TRACE gc_daemon::workers=TRACE gc_core::delete=TRACE gc_client::http=TRACE ureq=WARN rustls::client=WARN
        -v 10: gc_daemon=TRACE gc_daemon::workers=TRACE gc_core::delete=TRACE gc_client::http=TRACE ureq=WARN rustls::client=WARN
    "#]].assert_eq(&actual);
}

#[test]
fn r2_verbosity_adds_to_rust_log() {
    // The columns are the levels of these targets.
    let targets =
        ["gc_daemon::daemon", "gc_controllers::workers", "gc_serve::access", "gc_client::http", "ureq::run"];
    let table = expect![[r#"
        0 debug: DEBUG DEBUG DEBUG DEBUG WARN
        0 TRACE: TRACE TRACE TRACE TRACE WARN
        0 off: OFF OFF OFF OFF OFF
        0 warn: WARN WARN WARN WARN WARN
        2 warn: WARN DEBUG WARN WARN WARN
        4 warn: DEBUG DEBUG DEBUG DEBUG WARN
        4 gc_client=trace: DEBUG DEBUG DEBUG TRACE WARN
        0 gc_daemon=debug: DEBUG DEBUG DEBUG INFO WARN
        0 gc_daemon: TRACE TRACE TRACE INFO WARN
        0 gc_daemon::serve=off, gc_daemon=debug: DEBUG DEBUG OFF INFO WARN
        0 error,gc_daemon::workers=trace: ERROR TRACE ERROR ERROR ERROR
        0 gc_controllers::workers=trace: INFO TRACE INFO INFO WARN
        0 gc=debug,ureq=off: DEBUG DEBUG DEBUG DEBUG OFF
        0 ureq::run=trace: INFO INFO INFO INFO WARN
        0 gc_daemon=loud,gc_client=debug: INFO INFO INFO DEBUG WARN
    "#]];
    gc_fixtures::script::check_table(&table, |row| {
        let (verbosity, rust_log) = row.split_once(' ').unwrap();
        let levels = levels(rust_log, verbosity.parse().unwrap(), &targets);
        levels.iter().map(LevelFilter::as_str).collect::<Vec<_>>().join(" ")
    });
}

#[test]
fn r2_libraries_log_only_warnings_and_errors() {
    let targets = ["ureq::util", "ureq_proto", "rustls::client::hs"];
    let records: Vec<_> = Level::iter().flat_map(|level| targets.map(|it| (level, it, "token"))).collect();
    for rust_log in ["trace", "=trace", "ureq=trace,rustls", "trace/token"] {
        let lines = written(rust_log, 10, &records);
        let lines = lines.iter().filter(|line| line["msg"] == "token");
        let levels: Vec<_> = lines.map(|line| line["level"].as_str().unwrap()).collect();
        assert_eq!(levels, ["error", "error", "error", "warn", "warn", "warn"], "{rust_log}");
    }
}

#[test]
fn r2_parts_of_the_daemon_share_its_target() {
    let modules =
        ["gc_controllers::run", "gc_telemetry::deletion_log", "gc_serve::access", "gc_threads::threads"];
    // Both filters accept these records, and each is written once.
    let lines = written("debug", 4, &modules.map(|module| (Level::Debug, module, "x")));
    let targets: Vec<_> = lines.iter().map(|line| line["target"].as_str().unwrap()).collect();
    assert_eq!(
        targets,
        ["gc_daemon::run", "gc_daemon::deletion_log", "gc_daemon::serve::access", "gc_daemon::threads"]
    );
}

#[test]
fn r7_ignored_directives_get_a_warning() {
    let script = expect![[r#"
        off,gc_daemon=loud
        > RUST_LOG: "gc_daemon=loud" is ignored: the level must be off, error, warn, info, debug or trace
        gc_daemon=debug=1
        > RUST_LOG: "gc_daemon=debug=1" is ignored: the level must be off, error, warn, info, debug or trace
        > deleted a pod
        debgu
        > RUST_LOG: "debgu" is ignored: write a level (off, error, warn, info, debug or trace), gc_daemon=LEVEL or gc_client=LEVEL; other libraries log only warnings and errors, because their details can contain tokens
        > deleted a pod
        info/a/b
        > RUST_LOG: the text filter "a/b" is ignored: it must not contain a /
        > deleted a pod
        info/pod
        > deleted a pod
        info/job
        ,rustls=warn,
        > deleted a pod
    "#]];
    gc_fixtures::script::check(&script, |rust_log| {
        let lines = written(rust_log, 0, &[(Level::Info, "gc_daemon", "deleted a pod")]);
        lines.iter().map(|line| format!("{}\n", line["msg"].as_str().unwrap())).collect()
    });
}
