//! The checks that are no part of the gate.

use super::gate::CHAOS;
use super::{CLI, DAEMON, PROGRAMS, SIMULATE, SUITES, Step, Tier, repeat_flag};

/// With those of the gate, these are all chaos scenarios but the ones about fairness.
const OTHER_CHAOS: [&str; 8] = [
    "proxy-falls-silent",
    "proxy-forgets",
    "half-frozen",
    "balancer-forgets-idle",
    "balancer-keeps-frozen",
    "hanging-start",
    "token-rotates",
    "authority-rotates",
];
const VERSION: &str = env!("CARGO_PKG_VERSION");
/// A seed beyond those of the gate.
const NEW_SEED: &str = "$((10000+RANDOM*32768+RANDOM))";

/// Checks for which the gate has no time on two cores. They test the tests, the API server, the packages, other
/// versions of tools, and the answers of `kubectl gc why` to public reports.
pub(super) fn extra() -> Vec<Step> {
    let doctests = "cargo test --doc --locked --offline --target-dir target";
    let steps = [
        Step::new("doc", &["RUSTDOCFLAGS='-D warnings' cargo doc --workspace --no-deps --locked"]),
        // The step `test` checks the same figures, but does not print them.
        Step::new(
            "audit",
            &["cargo test --package gc-tests --test architecture --locked size_of_an_audit -- --nocapture"],
        ),
        // This also builds the unpacked packages, which shows that they need no other file of this repository.
        Step::new(
            "package",
            &[
                "cargo package --package gc-queue --package gc-graph --package gc-owners --locked --offline --allow-dirty",
                &format!(
                    "{doctests} --all-features --manifest-path target/package/gc-queue-{VERSION}/Cargo.toml"
                ),
                &format!(
                    "{doctests} --features fixture,serde --manifest-path target/package/gc-graph-{VERSION}/Cargo.toml"
                ),
                &format!(
                    "cargo test --locked --offline --target-dir target --manifest-path target/package/gc-owners-{VERSION}/Cargo.toml"
                ),
                "cargo run --package gc-graph --features fixture --example tree --locked",
            ],
        ),
        // The gate builds gc-daemon with all features, and with none.
        Step::new(
            "features",
            &["for feature in '' journal namespaces page protection recording trash verdict; do \
               cargo clippy --package gc-daemon --no-default-features --features \"$feature\" --locked -- -D warnings; done"],
        ),
        Step::new("assumptions", &["cargo xtask assumptions"]),
        Step::new("providers", &[&format!("{PROGRAMS} .ci/test-providers")]).needs(&["tools", "build"]),
        Step::new("reports", &[&format!("{PROGRAMS} {SUITES} e2e {DAEMON} {CLI} --only reports")])
            .needs(&["tools", "build"]),
        // `cargo test` uses the seed 1.
        Step::new("fuzz", &[&format!("{SUITES} fuzz --seed 2 --cases 2000")]).needs(&["build"]),
        // With the oldest client-go that gctest supports.
        Step::new("gctest-oldest", &["CGO_ENABLED=0 go -C contrib/gctest vet -trimpath ."]),
        // Takes longer if a change of the decisions hides a mistake from the seed that found it before.
        Step::new("mistakes", &[&format!("{SIMULATE} --mistakes")]).needs(&["optimized"]),
        // The same macros serve the other versions of k8s-openapi, each of which takes as long to build.
        Step::new(
            "k8s-openapi",
            &[
                "K8S_OPENAPI_ENABLED_VERSION=1.36 cargo test --package gc-api --package gc-graph --package gc-owners \
               --tests --features k8s-openapi-0_29 --locked --target-dir target/k8s-openapi converted",
            ],
        ),
        Step::new("kube-examples", &[".ci/kube-examples"]),
    ];
    steps.map(|step| Step { tier: Tier::Extra, ..step }).into()
}

/// Checks that can fail without a change, or that take very long. They must not stop a merge or a release.
pub(super) fn scheduled() -> Vec<Step> {
    // `chaos`, `soak` and `bench` have limits for times and memory, so they build gc-daemon with the profile `dist`.
    let chaos = "cargo xtask chaos";
    let faults = [&CHAOS[..], &OTHER_CHAOS].concat();
    let steps = [
        // A failure prints its seed or its input.
        Step::new(
            "new-seeds",
            &[
                &format!("{SIMULATE} --from {NEW_SEED} --seeds 50000"),
                &format!("PROPTEST_RNG_SEED={NEW_SEED} cargo test --workspace --locked"),
                &format!("first={NEW_SEED}; RESCUES=$first..$((first+1000)) cargo test --workspace --locked rescues::"),
                "cargo xtask fuzz",
            ],
        )
        .needs(&["optimized"]),
        Step::new("faults", &[&format!("{chaos} {}", repeat_flag("--only", &faults))]),
        Step::new("fairness", &[&format!("{chaos} --only fair-")]),
        Step::new("operators", &["cargo xtask differential --operators"]).needs(&["tools"]),
        Step::new(
            "previews",
            &[
                &format!("{SUITES} differential --previews {DAEMON}"),
                &format!("{SUITES} simulate --previews"),
            ],
        )
        .needs(&["tools", "build"]),
        Step::new(
            "rollouts",
            &[&format!(
                "first={NEW_SEED}; ROLLOUTS=$first..$((first+200)) {PROGRAMS} {SUITES} e2e {DAEMON} {CLI} --only generated_rollouts"
            )],
        )
        .needs(&["tools", "build"]),
        Step::new("replays", &[&format!("{PROGRAMS} {SUITES} e2e {DAEMON} {CLI} --only public_replays")])
            .needs(&["tools", "build"]),
        Step::new(
            "alone-suites",
            &[
                &format!("{SUITES} conformance --daemon $PWD/target/ci/gc-daemon-alone --garbage-only"),
                &format!("{SUITES} differential --daemon $PWD/target/ci/gc-daemon-alone"),
            ],
        )
        .needs(&["tools", "build", "programs"]),
        with_servers("kine", "--storage kine"),
        with_servers("kubernetes-1-34", "--kubernetes 1.34"),
        with_servers("kubernetes-1-37", "--kubernetes 1.37"),
        Step::new("all-worlds", &[&format!("{SIMULATE} --small-worlds all")])
            .needs(&["optimized"]),
        Step::new("soak", &["cargo xtask soak"]),
        Step::new("bench", &["cargo xtask bench --quick"]),
        // With the versions of docs/dev/testing.md.
        Step::new(
            "kind",
            &[
                "GOBIN=$PWD/target/tools/bin go install sigs.k8s.io/kind@v0.30.0",
                "cargo xtask e2e --provider kind --image kindest/node:v1.34.3",
            ],
        )
        .needs(&["tools"]),
        // Only the code that decides about volumes, because all mutants take longer than a job may run.
        Step::new(
            "mutants",
            &[
                "cargo install --locked --debug --root target/tools cargo-mutants@27.1.0",
                "cargo xtask mutants --crate gc-retain",
                "cargo xtask mutants --crate gc-volumes",
            ],
        ),
        Step::new(
            "deny",
            &[
                "micromamba create -qy -c conda-forge -p $PWD/target/tools/deny cargo-deny=0.19.0",
                "target/tools/deny/bin/cargo-deny --locked check",
            ],
        ),
    ];
    steps.map(|step| Step { tier: Tier::Scheduled, ..step }).into()
}

/// The suites that depend on the API server, with the servers that `flags` choose.
fn with_servers(name: &'static str, flags: &str) -> Step {
    let e2e = format!("{PROGRAMS} {SUITES} e2e {DAEMON} {CLI} {flags} --skip public_replays");
    let conformance = format!("{SUITES} conformance {DAEMON} {flags}");
    let assumptions = format!("{SUITES} assumptions {flags}");
    Step::new(name, &[&e2e, &conformance, &assumptions]).needs(&["tools", "build"])
}
