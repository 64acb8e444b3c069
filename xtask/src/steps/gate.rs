//! The checks for each change. All their seeds are fixed: a fault that only chance finds is no fault of the change.
//!
//! Tests with real servers wait much of the time, so they run side by side, each with servers of its own. Steps that
//! only compute run beside them, at the lowest priority.

use super::{CLI, DAEMON, OPTIMIZED, OPTIMIZED_SUITES, PROGRAMS, SUITES, Step, repeat_flag};

/// End-to-end tests that wait for timeouts.
const WAITING: [&str; 4] =
    ["aggregated_api_down", "aggregated_wrong_date", "few_open_files", "undecodable_object"];
/// The scenarios of the step `chaos`. They include all that docs/dev/hazards.md names.
pub(super) const CHAOS: [&str; 6] =
    ["mixed", "apiserver-killed", "proxy-truncates", "certificate-rotates", "list-of-300-mb", "restarts"];
/// The servers, kubectl and Helm collect their garbage less often, which saves CPU time. No benchmark may use this.
const GO_MEMORY: &str = "GOGC=400 GOMEMLIMIT=2GiB";
/// No step has this name, so only the end of the run waits.
const END: &str = "the end";

pub(super) fn steps(test_command: &str) -> Vec<Step> {
    [first(test_command), first_with_servers(), computing(), last_with_servers()].concat()
}

/// The steps that fail most often, and the builds for later steps.
fn first(test_command: &str) -> Vec<Step> {
    vec![
        Step::new("tools", &[".ci/install-tools"]).until("lint"),
        Step::new("format", &["cargo fmt --all --check"]).quick(),
        Step::new("clippy", &["cargo clippy --workspace --all-targets --locked -- -D warnings"]).quick(),
        Step::new("lint", &[".ci/lint"]).needs(&["tools"]),
        // The copies in target/ci stay the same while later steps build these programs in other ways.
        Step::new(
            "build",
            &[
                "cargo build --workspace --bins --locked",
                "cp target/debug/{suites,gc-daemon,kubectl-gc} target/ci/",
            ],
        ),
        Step::new("rig", &[&format!("{SUITES} rig")]).needs(&["build"]).idle_until("differential"),
        // In one command, so that the crates that both need are optimized only once.
        Step::new(
            "optimized",
            &[
                "cargo build --package gc-daemon --package suites --locked --profile simulation",
                "mkdir -p target/ci/optimized",
                "cp target/simulation/{gc-daemon,suites} target/ci/optimized/",
            ],
        )
        .idle_until("small-worlds"),
        // These tests include the first 50 seeds of the simulation, and the first cases of each fuzz target.
        Step::new("test", &[test_command]).quick(),
        Step::new(
            "playground",
            &[
                "cargo xtask demo",
                "cargo xtask play --check",
                "cargo xtask play --browser",
                "cargo xtask play --background",
                "cargo xtask play --stop",
            ],
        )
        .needs(&["tools"]),
    ]
}

fn first_with_servers() -> Vec<Step> {
    let differential = format!("{GO_MEMORY} {SUITES} differential --histories 40 --dry-runs {DAEMON}");
    vec![
        Step::new("differential", &[&differential]).needs(&["tools", "build"]).until("chaos"),
        Step::new("e2e-waiting", &[&e2e("--only")]).needs(&["tools", "build"]).until("chaos"),
        Step::new("deploy", &[&format!("{GO_MEMORY} {PROGRAMS} .ci/with-deploy-tools {SUITES} deploy")])
            .needs(&["tools", "build"]),
    ]
}

fn computing() -> Vec<Step> {
    let steps = [
        Step::new("small-worlds", &[&format!("{OPTIMIZED_SUITES} simulate --small-worlds")])
            .needs(&["optimized"]),
        Step::new("simulate", &[&format!("{OPTIMIZED_SUITES} simulate --seeds 1500")]).needs(&["optimized"]),
        Step::new("compat", &[".ci/compat --oldest-and-newest"]),
        // As `cargo install` builds them: without the features that a build of the whole workspace enables.
        Step::new("programs", &["cargo check --package gc-daemon --package gc-cli --locked"]),
    ];
    steps.map(|step| step.idle_until(END)).into()
}

fn last_with_servers() -> Vec<Step> {
    // With the flags that the rig is built with, Go reuses the packages that it has compiled for kube-apiserver.
    let envtest = format!(
        "KUBEBUILDER_ASSETS=$({SUITES} rig) KUBEBUILDER_CONTROLPLANE_START_TIMEOUT=90s CGO_ENABLED=0"
    );
    let chaos = format!(
        "{GO_MEMORY} {OPTIMIZED_SUITES} chaos {OPTIMIZED} {} --seed 1",
        repeat_flag("--only", &CHAOS)
    );
    vec![
        // The deadlines of these tests are minutes, so other steps at normal priority do not disturb them.
        Step::new("conformance", &[&format!("{GO_MEMORY} {OPTIMIZED_SUITES} conformance {OPTIMIZED} --seed 1")])
            .needs(&["optimized"])
            .until("chaos"),
        Step::new("e2e", &[&(e2e("--skip") + " --skip public_replays")])
            .needs(&["tools", "build"]),
        // The tests of gctest need envtest, which only the module of its example depends on.
        Step::new(
            "gctest",
            &[
                "CGO_ENABLED=0 go -C contrib/gctest/example vet -trimpath gc-daemon/contrib/gctest .",
                &format!("{GO_MEMORY} {PROGRAMS} {envtest} go -C contrib/gctest/example test -trimpath -count=1 gc-daemon/contrib/gctest ."),
            ],
        )
        .needs(&["build"]),
        // This has limits for times, so no other server runs beside it.
        Step::new("chaos", &[&chaos]).needs(&["optimized"]),
    ]
}

/// The end-to-end tests, with `--only` or `--skip` for those that wait.
fn e2e(flag: &str) -> String {
    format!("{GO_MEMORY} {PROGRAMS} {SUITES} e2e {DAEMON} {CLI} {}", repeat_flag(flag, &WAITING))
}
