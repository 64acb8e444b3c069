//! `cargo xtask bench-why`: how long `kubectl gc why` takes on a real API server, with and without gc-daemon (X1c).
//!
//! This is the worst case: all objects are custom resources in one namespace, so any of them can affect the answer.
//! The command also measures `kubectl gc stuck` over a slow link, see [`crate::bench::stuck`].

use std::path::Path;
use std::process::Command;
use std::time::Instant;

use gc_client::Propagation;
use serde_json::json;

use crate::bench::load::CONNECTIONS;
use crate::bench::scale::resource;
use crate::bench::testbed::{Contender, Daemons, Testbed};
use crate::bench::{median, stuck};
use crate::support::cargo::{build_release_cli, build_release_daemon};
use crate::support::dirs::RunDir;
use crate::support::failure::{Doing, Failure, Result};
use crate::support::flags::MeasuredCommand;
use crate::support::json::ValueExt;
use crate::support::threads::in_parallel;
use crate::support::{flags, kinds, rig};

const KINDS: usize = 200;
const NAMESPACE: &str = "shop";
const ROUNDS: usize = 5;
const GOAL_S: f64 = 3.0;
const GOAL_WITH_DAEMON_S: f64 = 0.2;
const GOAL_SLOW_LINK_S: f64 = 15.0;

/// Prints the times. Returns whether all medians meet their goals.
pub fn run(flags: &flags::BenchWhy) -> Result<bool> {
    let cli = flags.cli.clone().map_or_else(build_release_cli, Ok)?;
    let mut is_met = true;
    if flags.only != Some(MeasuredCommand::Stuck) {
        is_met &= measure_why(flags, &cli)?;
    }
    if flags.only != Some(MeasuredCommand::Why) {
        is_met &= measure_stuck(&cli)?;
    }
    Ok(is_met)
}

fn measure_why(flags: &flags::BenchWhy, cli: &Path) -> Result<bool> {
    let daemon = flags.daemon.clone().map_or_else(build_release_daemon, Ok)?;
    let dir = RunDir::new("gc-bench-why")?;
    let mut testbed = Testbed::new(rig::binaries()?, Daemons { ours: &daemon, baseline: None }, dir.path())?;
    eprintln!("creating {} objects of {KINDS} kinds", flags.objects);
    let uid = fill(&testbed, flags.objects)?;
    let mut running = testbed.start_with(Contender::Ours, &["--dry-run"])?;
    testbed.api().delete(&kinds::config_map().path(NAMESPACE, "gone"), Propagation::Background)?;
    running.wait_until_quiet()?;
    let held = "Finalizer example.com/hold on configmap/held";
    let all = format!(" and {} more", flags.objects.saturating_sub(3));
    let kubeconfig = testbed.rig.admin_kubeconfig();
    let mut is_met = true;
    print_heading("why");
    for (name, object, expected) in [
        ("foreground deletion", "cm/owner", held),
        ("the same by UID", uid.as_str(), held),
        ("terminating namespace", "ns/shop", all.as_str()),
        ("deleted object", "cm/gone", "was deleted at"),
    ] {
        let with = ["--daemon", &running.collector.url];
        let modes = [("no", &[][..], GOAL_S), ("yes", &with[..], GOAL_WITH_DAEMON_S)];
        // The case `cm/gone` runs only with gc-daemon, because nothing else remembers deleted objects.
        for (mode, more, goal) in modes.into_iter().skip(usize::from(object == "cm/gone")) {
            let args = [&["why", object, "-n", NAMESPACE], more].concat();
            is_met &= measure(name, mode, goal, || time(cli, &kubeconfig, &args, expected))?;
        }
    }
    Ok(is_met)
}

fn measure_stuck(cli: &Path) -> Result<bool> {
    let cluster = stuck::Cluster::start()?;
    print_heading("stuck");
    let run = || time(cli, &cluster.kubeconfig, &["stuck"], stuck::EXPECTED);
    measure("5,000 pods, slow link", "no", GOAL_SLOW_LINK_S, run)
}

fn print_heading(command: &str) {
    println!("{command:<24}{:<11}{:>8}{:>9}{:>7}", "gc-daemon", "median", "slowest", "goal");
}

/// Calls `time` in each round, and prints a row. Returns whether the median meets `goal`, in seconds.
fn measure(name: &str, mode: &str, goal: f64, time: impl Fn() -> Result<f64>) -> Result<bool> {
    let times = (0..ROUNDS).map(|_| time()).collect::<Result<Vec<f64>>>()?;
    let (median, slowest) = (median(&times).unwrap_or(f64::MAX), times.into_iter().fold(0.0, f64::max));
    let verdict = if median <= goal { "met" } else { "MISSED" };
    println!("{name:<24}{mode:<11}{median:>6.2} s{slowest:>7.2} s{goal:>5.1} s  {verdict}");
    Ok(median <= goal)
}

/// Creates `objects` custom objects and three ConfigMaps: `gone`, `owner`, and its dependent `held`. Then deletes
/// `owner`, `held` and the namespace, but finalizers keep these three from disappearing. Returns the UID of `owner`.
fn fill(testbed: &Testbed<'_>, objects: usize) -> Result<String> {
    let api = testbed.api();
    api.create_namespace(NAMESPACE)?;
    testbed.loader.define(KINDS, resource)?;
    (0..KINDS).try_for_each(|kind| api.wait_until_served(&resource(kind)))?;
    in_parallel(CONNECTIONS, objects, |n| {
        let resource = resource(n % KINDS);
        let metadata =
            json!({ "name": format!("object-{n}"), "labels": { "app.kubernetes.io/name": "checkout" } });
        let object =
            json!({ "apiVersion": resource.api_version(), "kind": resource.kind, "metadata": metadata });
        testbed.loader.create(&resource.path(NAMESPACE, ""), &object.to_string()).map(drop)
    })?;
    let maps = kinds::config_map();
    let create = |metadata| api.create(&maps.path(NAMESPACE, ""), &json!({ "metadata": metadata }));
    create(json!({ "name": "gone" }))?;
    let owner = create(json!({ "name": "owner" }))?;
    let owners = [kinds::reference_to(&maps, &owner, true)];
    create(json!({ "name": "held", "finalizers": ["example.com/hold"], "ownerReferences": owners }))?;
    api.delete(&maps.path(NAMESPACE, "owner"), Propagation::Foreground)?;
    api.delete(&maps.path(NAMESPACE, "held"), Propagation::Background)?;
    api.delete(&kinds::namespace().path("", NAMESPACE), Propagation::Background)?;
    Ok(owner.meta("uid").to_owned())
}

/// Runs kubectl-gc and returns its wall-clock time in seconds. Fails if the answer is wrong or incomplete.
fn time(cli: &Path, kubeconfig: &Path, args: &[&str], expected: &str) -> Result<f64> {
    let start = Instant::now();
    let output = Command::new(cli).args(args).env("KUBECONFIG", kubeconfig).output();
    let seconds = start.elapsed().as_secs_f64();
    let output = output.doing(|| format!("cannot run {}", cli.display()))?;
    let [text, errors] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    if !text.contains(expected) || !errors.is_empty() {
        return Err(Failure::new(format!(
            "{}, after {seconds:.1} s: expected {expected:?}\n{text}{errors}",
            args.join(" ")
        )));
    }
    Ok(seconds)
}
