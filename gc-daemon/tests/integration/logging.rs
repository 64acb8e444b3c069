//! What `-v` and `RUST_LOG` let into the log.

use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Timestamp};

use crate::process::{Daemon, TempFile, command, kubeconfig};
use crate::world::World;

const TOKEN: &str = "token-that-stays-secret";

/// Starts a server with one object to delete, and a daemon that sends a token.
fn start(rust_log: &str, flags: &[&str]) -> (Daemon, Front) {
    let mut server = ApiServer::new(7);
    server.load(Timestamp::now(), "secret/child @ns owners=[cm/gone#g]").unwrap();
    let front = Front::start(server).unwrap();
    let config =
        kubeconfig(&front.url()).replace(r#""user":{}"#, &format!(r#""user":{{"token":"{TOKEN}"}}"#));
    assert!(config.contains(TOKEN));
    let mut command = command();
    command.env("RUST_LOG", rust_log);
    (Daemon::start_with_kubeconfig(command, TempFile::new(&config), flags), front)
}

#[test]
fn r2_rust_log_trace_shows_no_token() {
    let (mut daemon, _front) = start("trace,ureq=trace,ureq_proto=trace", &["-v=10"]);
    daemon.wait_for_log("deleted secret");
    daemon.terminate();
    assert!(0 < daemon.log_count(" TRACE gc_client"));
    assert_eq!(daemon.log_count(r#"WARN gc_daemon::logging RUST_LOG: "ureq=trace" is ignored"#), 1);
    assert_eq!(daemon.log_count(TOKEN), 0);
    // ureq would split the token across the lines of a hex dump, so check the targets too.
    for level in ["INFO", "DEBUG", "TRACE"] {
        assert_eq!(daemon.log_count(&format!("Z {level} ")), daemon.log_count(&format!("Z {level} gc_")));
    }
}

#[test]
fn r2_rust_log_gc_daemon_includes_the_controllers() {
    let (mut daemon, _front) = start("gc_daemon=debug", &[]);
    daemon.wait_for_log("DEBUG gc_daemon::deletion_log deleted secret");
    daemon.terminate();
    assert_eq!(daemon.log_count("secrets is watched"), 1);
    assert_eq!(daemon.log_count(" TRACE ") + daemon.log_count(" DEBUG gc_client"), 0);
}

#[test]
fn r4_rust_log_does_not_hide_a_dry_run() {
    let (mut daemon, _front) = start("warn", &["--dry-run"]);
    daemon.wait_for_log("would delete secret");
    daemon.terminate();
    assert_eq!(daemon.log_count("collecting: "), 0);
}

#[test]
fn r2_verbosity_changes_although_rust_log_is_set() {
    let (mut daemon, front) = start("warn,gc_daemon::daemon=info", &[]);
    daemon.wait_until_ready();
    assert_eq!(daemon.put("/debug/flags/v", "2").0, 200);
    front.with(|server| server.load(Timestamp::now(), "secret/later @ns owners=[cm/gone#g]")).unwrap();
    daemon.wait_for_log("ns/later (Background");
    daemon.terminate();
    assert_eq!(daemon.log_count("collecting: "), 0);
}

/// `-v 2` selects its lines by module, so this fails if the code that logs a write moves to another one.
#[test]
fn r2_verbosity_2_logs_each_write() {
    let world = World::with(
        "cm/a @ns\ncm/b @ns\nsecret/kept @ns owners=[cm/a]\nsecret/child @ns owners=[cm/b]",
        &["-v=2"],
        |_| {},
    );
    world.delete("cm/a @ns", "Orphan");
    world.delete("cm/b @ns", "Background");
    world.daemon.wait_for_log("DEBUG gc_daemon::deletion_log deleted secret");
    world.daemon.wait_for_log(" patched secret");
    assert_eq!(world.daemon.log_count("secrets is watched") + world.daemon.log_count(" TRACE "), 0);
}
