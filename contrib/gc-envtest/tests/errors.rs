//! Why a collector does not start.

use std::time::Duration;

use expect_test::expect;
use gc_envtest::{Builder, Error};
use gc_tests::sim::{Effect, FaultRule};

use crate::world::World;

fn error_of(builder: &Builder, world: &World) -> String {
    let error = builder.start_from_bytes(world.kubeconfig()).unwrap_err();
    format!("{error:?}\n").replace(&world.0.address().to_string(), "SERVER")
}

fn refusing(path: &str, code: u16, reason: &str) -> World {
    let world = World::new("");
    let effect = Effect::Status { code, reason: reason.into(), message: "no".into(), retry_after_s: None };
    world.0.with(|server| server.faults.push(FaultRule::new(path, effect)));
    world
}

#[test]
fn invalid_options_are_named() {
    let world = World::new("");
    let flags = ["--kubeconfig=x", "--context x", "--config=x", "--metrics-bind-address=127.0.0.1:0", "-v 2"];
    let others = ["--concurrent-gc-syncs=0", "--ttl-config=missing.yaml"];
    let builders = flags.iter().chain(&others).map(|it| Builder::new().flags(it.split(' ')));
    let builders = builders.chain([Builder::new().namespaces([""; 0])]);
    expect![[r#"
        --kubeconfig: not supported in a test: the kubeconfig is the argument of `start`
        --context: not supported in a test: use `Builder::context`
        --config: not supported in a test: it would install a handler for SIGHUP; pass the flags themselves
        --metrics-bind-address: not supported in a test: the collector serves no pages over plain HTTP
        -v: not supported in a test: install a logger, and set its level
        gc-daemon: --concurrent-gc-syncs 0: must be a whole number from 1 to 1000
        the garbage collector has ended: --ttl-config missing.yaml: no such file; check the path
        `Builder::namespaces`: the list is empty; name at least one namespace
    "#]]
    .assert_eq(&builders.map(|builder| error_of(&builder, &world)).collect::<String>());
}

#[test]
fn invalid_kubeconfig_is_named_without_its_secrets() {
    let contents = World::new("").kubeconfig();
    let errors = [
        gc_envtest::start("missing.kubeconfig"),
        gc_envtest::start(&contents),
        Builder::new().start_from_bytes("missing.kubeconfig"),
        Builder::new().start_from_bytes(""),
        Builder::new().context("other").start_from_bytes(&contents),
    ];
    expect![[r#"
        missing.kubeconfig: no such file; check the path
        the command line: --kubeconfig: it has the contents of a file instead of its path; write the contents to a file, and use the path of this file
        kubeconfig: line 1, column 1: expected a mapping; fix the YAML there
        kubeconfig: it has no contexts, clusters or users; check that this is the right file
        kubeconfig: --context: there is no context "other"; the file defines the contexts test
    "#]].assert_eq(&errors.map(|it| format!("{}\n", it.unwrap_err())).concat());
}

#[test]
fn refused_credentials_are_reported() {
    expect![[r#"
        cannot use the API server http://SERVER: the server answered 401 Unauthorized: no
    "#]]
    .assert_eq(&error_of(&Builder::new(), &refusing("", 401, "Unauthorized")));
}

#[test]
fn timeout_says_what_the_collector_waits_for() {
    let world = refusing("/api/v1/secrets", 403, "Forbidden");
    // On a busy machine, the collector may be at an earlier step when a short timeout ends.
    let errors = [1, 5, 20].into_iter().map(|seconds| {
        let error = error_of(&Builder::new().ready_timeout(Duration::from_secs(seconds)), &world);
        error.replace(&format!("after {seconds}s"), "after TIMEOUT")
    });
    let expected = "the garbage collector is not ready after TIMEOUT: waiting for the first lists; secrets cannot be \
                    listed: the server answered 403 Forbidden: no\n";
    assert!(errors.inspect(|error| println!("{error}")).any(|error| error == expected));
}

#[test]
fn causes_can_be_matched() {
    let (world, refusing) = (World::new(""), refusing("", 401, "Unauthorized"));
    let start = |flags: &[&str], world: &World| {
        Builder::new().flags(flags.iter().copied()).start_from_bytes(world.kubeconfig())
    };
    assert!(matches!(gc_envtest::start("missing.kubeconfig"), Err(Error::Kubeconfig(_))));
    assert!(matches!(start(&["--unknown"], &world), Err(Error::Options(_))));
    assert!(matches!(start(&["--ttl-config=missing.yaml"], &world), Err(Error::Ended(_))));
    assert!(matches!(start(&[], &refusing), Err(Error::Server { server, .. }) if server == refusing.0.url()));
}

#[test]
fn types_can_be_shared_between_threads() {
    fn is_error(_: &(impl std::error::Error + Clone + Send + Sync + std::panic::UnwindSafe + 'static)) {}
    is_error(&Error::NotPaused);
    let world = World::new("");
    let collector = Builder::new().start_from_bytes(world.kubeconfig()).unwrap();
    let shown = std::thread::scope(|scope| scope.spawn(|| format!("{collector:?}")).join().unwrap());
    assert!(!shown.contains("secret-token"), "{shown}");
}
