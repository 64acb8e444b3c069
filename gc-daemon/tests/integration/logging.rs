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
    let (mut daemon, front) = start("warn", &["--dry-run", "--controllers=garbagecollector,pvc-protection"]);
    daemon.wait_for_log("would delete secret");
    let claim = "pvc/unused @ns deleting";
    front.with(|server| server.load(Timestamp::now(), claim)).unwrap();
    daemon.wait_for_log("would remove the finalizer kubernetes.io/pvc-protection");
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

#[test]
fn r9_log_says_deleted_only_for_gone_objects() {
    let text = "cm/owner @ns\nsecret/plain @ns owners=[cm/owner]\nsecret/held @ns owners=[cm/owner] finalizers=[x/y]";
    let world = World::new(text);
    world.delete("cm/owner @ns", "Background");
    world.daemon.wait_for_log("deleted secrets ns/plain ");
    world.daemon.wait_for_log("began to delete secrets ns/held ");
    let line = world.daemon.first_line_with("began to delete secrets ns/held ");
    assert!(line.ends_with("; it waits for the finalizer x/y"), "{line}");
    assert_eq!(world.daemon.log_count("deleted secrets ns/held"), 0);
}

#[test]
fn d17_misspelled_kind_of_owner_causes_a_warning() {
    let world = World::new("cm/owner @ns\nsecret/a @ns\nsecret/b @ns\nsecret/c @ns\nsecret/d @ns");
    let existing = world.uid("cm/owner @ns");
    let references = [
        ("a", "v1", "Configmap", existing.as_str()),
        ("b", "v1", "Deployment", "b"),
        ("c", "apps/v1", "replicasets", "c"),
        ("d", "example.com/v1", "Widget", "d"),
    ];
    for (name, api_version, kind, uid) in references {
        let owner = serde_json::json!({"apiVersion": api_version, "kind": kind, "name": "owner", "uid": uid});
        world.patch(
            &format!("secret/{name} @ns"),
            &serde_json::json!({"metadata": {"ownerReferences": [owner]}}),
        );
    }
    world.daemon.wait_for_log_count(" is not collected: ", 4);
    let lines = references.map(|(name, ..)| {
        let uid = world.uid(&format!("secret/{name} @ns"));
        world.daemon.first_line_with(&format!("Secret.v1 ns/{name} ")).replace(&uid, "UID")
    });
    expect_test::expect![[r#"
        Secret.v1 ns/a (UID) is not collected: the API server does not serve Configmap.v1, the kind of its owner; did you mean ConfigMap.v1?
        Secret.v1 ns/b (UID) is not collected: the API server does not serve Deployment.v1, the kind of its owner; did you mean Deployment.apps/v1?
        Secret.v1 ns/c (UID) is not collected: the API server does not serve replicasets.apps/v1, the kind of its owner; did you mean ReplicaSet.apps/v1?
        Secret.v1 ns/d (UID) is not collected: the API server does not serve Widget.example.com/v1, the kind of its owner"#]].assert_eq(&lines.join("\n"));
}
