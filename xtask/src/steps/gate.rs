//! The checks for each change. All their seeds are fixed: a fault that only chance finds is no fault of the change.
//!
//! The gate needs more CPU time than anything else, so it keeps the processors busy from start to end:
//!
//! ```text
//! build ─┬▶ test ─┬▶ three lanes of suites, each with servers of its own
//!        │        └▶ steps that only compute, at the lowest priority
//!        └▶ rig ───▶ suites that mostly wait
//! ```

use super::{CLI, DAEMON, PROGRAMS, SIMULATE, SUITES, Step, repeat_flag};

/// End-to-end tests that wait for timeouts.
const WAITING: [&str; 4] =
    ["aggregated_api_down", "aggregated_wrong_date", "few_open_files", "undecodable_object"];
/// End-to-end tests of the plugin that start their own API server, in two groups.
const ANSWERS: [&str; 11] = [
    "uninstall",
    "like_kubectl_pods",
    "like_kubectl_names",
    "like_kubectl_failures",
    "like_kubectl_kubeconfigs",
    "like_kubectl_certificates",
    "like_kubectl_exec_plugins",
    "like_kubectl_routes",
    "like_kubectl_flags",
    "like_kubectl_selectors",
    "like_kubectl_manifests",
];
const RESCUES: [&str; 5] = ["restore_after_delete", "undo", "generated_rollouts", "trash", "trash_volumes"];
/// The scenarios of the step `chaos`. They include all that docs/dev/hazards.md names.
pub(super) const CHAOS: [&str; 6] =
    ["mixed", "apiserver-killed", "proxy-truncates", "certificate-rotates", "list-of-300-mb", "restarts"];
/// The servers, kubectl and Helm collect their garbage less often, which saves CPU time. No benchmark may use this.
const GO_MEMORY: &str = "GOGC=400 GOMEMLIMIT=2GiB";

pub(super) fn steps(test_command: &str) -> Vec<Step> {
    [first(test_command), waiting(), with_servers(), computing(), vec![alone()]].concat()
}

/// The steps that fail most often, and the builds for later steps.
fn first(test_command: &str) -> Vec<Step> {
    // The copies in target/ci stay the same while later steps build these programs in other ways.
    let build = [
        "cargo build --workspace --bins --locked",
        "cp target/debug/{suites,gc-daemon,kubectl-gc} target/ci/",
    ];
    vec![
        Step::new("tools", &[".ci/install-tools"]),
        Step::new("format", &["cargo fmt --all --check"]).quick(),
        Step::new("lint", &[".ci/lint"]).needs(&["tools"]),
        Step::new("build", &build),
        Step::new("rig", &[&format!("{SUITES} rig --with-tests")]).needs(&["build"]),
        // These tests include the first 50 seeds of the simulation, and the first cases of each fuzz target. Some use
        // the tools if they are installed.
        Step::new("test", &[test_command]).quick().after("build").after("tools"),
    ]
}

/// Suites that need little CPU time. Their deadlines are minutes, so the step `test` does not disturb them.
fn waiting() -> Vec<Step> {
    let conformance = format!("{GO_MEMORY} {SUITES} conformance {DAEMON} --seed 1");
    let steps =
        [Step::new("conformance", &[&conformance]).needs(&["build"]), e2e("e2e-waiting", "--only", &WAITING)];
    steps.map(|step| step.after("rig")).into()
}

/// Suites in which a plugin or an operator races with a controller. They begin when the step `test` has ended, and at
/// most three run at once, so that no server lacks CPU time for long.
fn with_servers() -> Vec<Step> {
    let elsewhere = [&WAITING[..], &ANSWERS, &RESCUES, &["public_replays", "reports"]].concat();
    let differential = format!("{GO_MEMORY} {SUITES} differential --histories 40 --dry-runs {DAEMON}");
    let deploy = format!("{GO_MEMORY} {PROGRAMS} .ci/with-deploy-tools {SUITES} deploy");
    let scenarios = repeat_flag("--only", &CHAOS);
    let chaos = format!("{GO_MEMORY} {SUITES} chaos {DAEMON} {scenarios} --seed 1 --no-time-limits");
    vec![
        e2e("e2e", "--skip", &elsewhere).after("test").after("conformance"),
        Step::new("chaos", &[&chaos]).needs(&["build"]).after("e2e"),
        e2e("e2e-answers", "--only", &ANSWERS).after("test").after("e2e-waiting"),
        Step::new("differential", &[&differential]).needs(&["tools", "build"]).after("e2e-answers"),
        Step::new("deploy", &[&deploy]).needs(&["tools", "build"]).after("differential"),
        playground().after("test"),
        gctest().after("playground").after("rig"),
        e2e("e2e-rescues", "--only", &RESCUES).after("gctest"),
    ]
}

/// Steps without deadlines. Those that lock target/debug begin after `playground` and `gctest`, which run cargo too, and
/// would otherwise wait for a step that gets no CPU time.
fn computing() -> Vec<Step> {
    let clippy = "cargo clippy --workspace --all-targets --locked -- -D warnings";
    let programs = [
        // As `cargo install` builds them: without the features that a build of the whole workspace enables.
        "cargo check --package gc-cli --locked",
        "cargo clippy --package gc-graph --locked -- -D warnings",
        "cargo build --package gc-daemon --no-default-features --locked",
        "cp target/debug/gc-daemon target/ci/gc-daemon-alone",
        ".ci/static-program",
    ];
    let simulator = [
        "cargo build --package suites --locked --profile simulation",
        "mkdir -p target/ci/optimized",
        "cp target/simulation/suites target/ci/optimized/",
    ];
    let steps = [
        Step::new("clippy", &[clippy]).quick().after("gctest"),
        Step::new("released-examples", &[".ci/released-examples"]).after("clippy"),
        Step::new("programs", &programs).after("released-examples"),
        // It has a directory of its own, and uses the time in which the tests wait.
        Step::new("optimized", &simulator).after("build"),
        Step::new("small-worlds", &[&format!("{SIMULATE} --small-worlds")]).needs(&["optimized"]),
        Step::new("simulate", &[&format!("{SIMULATE} --seeds 1500")]).needs(&["optimized"]),
    ];
    steps.map(Step::idle).into()
}

/// The end-to-end tests, with `--only` or `--skip` for each of `tests`.
fn e2e(name: &'static str, flag: &str, tests: &[&str]) -> Step {
    let command = format!("{GO_MEMORY} {PROGRAMS} {SUITES} e2e {DAEMON} {CLI} {}", repeat_flag(flag, tests));
    Step::new(name, &[&command]).needs(&["tools", "build"])
}

/// Runs the build of gc-daemon without features.
fn alone() -> Step {
    let check = format!("{GO_MEMORY} .ci/collector-alone $PWD/target/ci/gc-daemon-alone");
    Step::new("alone", &[&check]).needs(&["tools", "build", "programs"]).after("e2e-rescues")
}

fn playground() -> Step {
    let commands = [
        "cargo xtask demo",
        "cargo xtask play --check",
        "cargo xtask play --browser",
        "cargo xtask play --background",
        "cargo xtask play --stop",
    ];
    Step::new("playground", &commands).needs(&["tools"])
}

/// The tests of gctest need envtest, which only the module of its example depends on.
fn gctest() -> Step {
    // With the flags that the rig is built with, Go reuses the packages that it has compiled for kube-apiserver.
    let envtest = format!("KUBEBUILDER_ASSETS=$({SUITES} rig) KUBEBUILDER_CONTROLPLANE_START_TIMEOUT=90s");
    let vet = "CGO_ENABLED=0 go -C contrib/gctest/example vet -trimpath gc-daemon.invalid/gctest .";
    // One test compiles gc-daemon. Beside the other suites, that can take longer than Go's default of ten minutes.
    let test = format!(
        "{GO_MEMORY} {PROGRAMS} {envtest} CGO_ENABLED=0 go -C contrib/gctest/example test -trimpath -count=1 -timeout=30m gc-daemon.invalid/gctest ."
    );
    let verify = "go -C contrib/gctest/example mod verify";
    Step::new("gctest", &[vet, verify, &test]).needs(&["build"])
}
