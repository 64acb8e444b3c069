//! `cargo xtask bench-trash`: the time and memory of `kubectl gc undo` with a full trash, over a slow link.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use gc_tests::random::Random;
use gc_trash::Limits;
use gc_trash_store::{PrivateKey, PublicKey, Store};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::bench::median;
use crate::support::cargo::{build_release_cli, build_release_daemon, run_optimized};
use crate::support::compaction::compact;
use crate::support::dirs::RunDir;
use crate::support::failure::{Doing, Failure, Result, ensure};
use crate::support::net::ReservedPort;
use crate::support::poll::{Poll, eventually};
use crate::support::process::{Process, tied};
use crate::support::proxy::{Mode, Proxy};
use crate::support::rig::{self, Rig, Servers};

const LATENCY: Duration = Duration::from_millis(60);
const GOAL_MB: f64 = 100.0;
const ROUNDS: usize = 3;
/// The trash has deletions of this many minutes: a week without its first hour, which would expire during the run.
const MINUTES: i64 = 167 * 60;
/// Each of these namespaces has one deletion an hour. All the rest of the trash belongs to the namespace `ci`.
const QUIET_NAMESPACES: i64 = 200;
/// The entries share this many resourceVersions. They must have expired, and a new API server is only at about 200.
const VERSIONS: u64 = 100;
/// The named Secret is in `ci`, and was deleted six days ago.
const NEEDLE_MINUTE: i64 = 23 * 60;

/// `cargo xtask bench-trash`
#[derive(clap::Args, Debug)]
pub struct Flags {
    #[command(flatten)]
    servers: Servers,
    /// The size of the trash in MiB
    #[arg(long, default_value_t = 1_024)]
    mebibytes: u64,
    /// Use this gc-daemon instead of building one
    #[arg(long, value_name = "FILE")]
    daemon: Option<PathBuf>,
    /// Use this kubectl-gc instead of building one
    #[arg(long, value_name = "FILE")]
    cli: Option<PathBuf>,
}

struct Case {
    arguments: &'static str,
    /// The output must have this.
    expected: &'static str,
    goal_s: f64,
}

const CASES: [Case; 2] = [
    Case { arguments: "undo secret/needle -n ci", expected: "Create 1 object", goal_s: 5.0 },
    Case { arguments: "undo", expected: "in the trash", goal_s: 10.0 },
];

/// Prints the medians. Returns whether they meet the goals.
pub fn run(flags: &Flags) -> Result<bool> {
    if cfg!(debug_assertions) {
        // Without optimization, filling the trash takes an hour.
        return Err(run_optimized());
    }
    let dir = RunDir::new("gc-bench-trash")?;
    let daemon = flags.daemon.clone().map_or_else(build_release_daemon, Ok)?;
    let cli = flags.cli.clone().map_or_else(build_release_cli, Ok)?;
    let rig = Rig::start(rig::binaries_of(&flags.servers, &[])?)?;
    rig.api().create_namespace("ci")?;
    let key = create_key(&rig)?;
    fill(&dir.file("trash"), &key, flags.mebibytes << 20)?;
    compact(rig.etcd_address(), VERSIONS + 10)?;

    let port = ReservedPort::new()?;
    let address = port.address();
    let _daemon = start_daemon(&rig, &daemon, &dir, address)?;
    let proxy = Proxy::start(address, 0)?;
    proxy.set(Mode::Far(LATENCY));
    let mut is_met = true;
    for case in &CASES {
        let runs = (0..ROUNDS).map(|_| measure(&rig, &cli, &dir, &proxy, case));
        let runs: Vec<Run> = runs.collect::<Result<_>>()?;
        let times: Vec<f64> = runs.iter().map(|run| run.seconds).collect();
        let seconds = median(&times).unwrap_or(f64::MAX);
        let megabytes = runs.iter().map(|run| run.megabytes).fold(0.0, f64::max);
        let is_case_met = seconds <= case.goal_s && megabytes <= GOAL_MB;
        println!(
            "{:<26}{seconds:>7.2} s{megabytes:>8.1} MB   goal {} s and {GOAL_MB} MB: {}; each round: {times:.2?}",
            case.arguments,
            case.goal_s,
            if is_case_met { "met" } else { "MISSED" }
        );
        is_met &= is_case_met;
    }
    Ok(is_met)
}

fn create_key(rig: &Rig) -> Result<PublicKey> {
    let mut secret = PrivateKey::complete(&json!({})).unwrap_or_default();
    secret["metadata"]["name"] = "gc-daemon-trash".into();
    rig.api().create("/api/v1/namespaces/kube-system/secrets", &secret)?;
    PublicKey::of_secret(&secret).ok_or_else(|| Failure::new("no key was made"))
}

/// Writes a week of deletions, at a steady rate that ends with a trash of `bytes`.
fn fill(directory: &Path, key: &PublicKey, bytes: u64) -> Result<()> {
    let now_s = Timestamp::now().as_second();
    let start_s = now_s - MINUTES * 60;
    let failed = || "cannot write the trash".to_owned();
    let mut store = Store::open(directory, Limits { age_s: 168 * 3_600, bytes }, start_s).doing(failed)?;
    let mut deletions = Deletions { random: Random::new(1), count: 0, version: 0 };
    let mut per_minute: usize = 1;
    for minute in 1..=MINUTES {
        let time_s = start_s + minute * 60;
        deletions.version = 2 + VERSIONS * minute.unsigned_abs() / MINUTES.unsigned_abs();
        for namespace in (minute % 60..QUIET_NAMESPACES).step_by(60) {
            let namespace = format!("team-{namespace}");
            store.append(key, &namespace, &deletions.next(&namespace, None, time_s), time_s).doing(failed)?;
        }
        let mut lines: Vec<u8> = (0..per_minute).flat_map(|_| deletions.next("ci", None, time_s)).collect();
        if minute == NEEDLE_MINUTE {
            lines.extend(deletions.next("ci", Some("needle"), time_s));
        }
        store.append(key, "ci", &lines, time_s).doing(failed)?;
        // The size of an entry is only known afterwards, so the rate adapts.
        let is_behind = store.bytes() < bytes / MINUTES.unsigned_abs() * minute.unsigned_abs();
        per_minute = if is_behind { per_minute + 1 } else { per_minute * 9 / 10 };
    }
    store.commit(now_s).doing(failed)?;
    let files = fs::read_dir(directory).doing(failed)?.count();
    println!("the trash has {} objects in {files} files, and {} MiB", deletions.count, store.bytes() >> 20);
    Ok(())
}

/// Makes up deleted objects: ConfigMaps with 3 KB of text, and as every fourth a Secret with 2 KB of random bytes.
struct Deletions {
    random: Random,
    count: u64,
    version: u64,
}

impl Deletions {
    /// The line of an entry. With a `name`, the object is a Secret.
    fn next(&mut self, namespace: &str, name: Option<&str>, time_s: i64) -> Vec<u8> {
        self.count += 1;
        let created = Timestamp::from_second(time_s - 600).unwrap_or_default();
        let mut object =
            if name.is_some() || self.count.is_multiple_of(4) { self.secret() } else { self.config_map() };
        object["metadata"] = json!({
            "name": name.map_or_else(|| format!("run-{}", self.count), String::from),
            "namespace": namespace,
            "uid": format!("{:08x}-0000-4000-8000-{:012x}", self.random.number_below(1 << 32), self.count),
            "resourceVersion": self.version.to_string(),
            "creationTimestamp": created.to_string(),
        });
        format!("{}\n", json!({"type": "DELETED", "after": time_s, "time": time_s, "object": object}))
            .into_bytes()
    }

    fn secret(&mut self) -> Value {
        let bytes: Vec<u8> =
            (0..256).flat_map(|_| self.random.number_below(u64::MAX).to_le_bytes()).collect();
        json!({"apiVersion": "v1", "kind": "Secret", "type": "Opaque", "data": {"key": STANDARD.encode(bytes)}})
    }

    fn config_map(&mut self) -> Value {
        let lines: Vec<String> = (0..80)
            .map(|line| format!("pipeline.step.{line}.timeout-seconds: {}", self.random.below(100)))
            .collect();
        json!({"apiVersion": "v1", "kind": "ConfigMap", "data": {"settings": lines.join("\n")}})
    }
}

fn start_daemon(rig: &Rig, daemon: &Path, dir: &RunDir, address: SocketAddr) -> Result<Process> {
    let mut command = tied(daemon);
    command.arg("--kubeconfig").arg(rig.daemon_kubeconfig()).arg("--trash-dir").arg(dir.file("trash"));
    command.args(["--controllers=-garbage-collector-controller", "--leader-elect=false"]);
    command.arg(format!("--metrics-bind-address={address}"));
    let process = Process::start("gc-daemon", command, &dir.file("gc-daemon.log"))?;
    eventually("the trash records Secrets", Duration::from_secs(60), || {
        let state = fs::read_to_string(dir.file("trash/state.json")).unwrap_or_default();
        let is_ready = state.contains("\"secrets\":{") && !state.contains("cannot watch");
        Ok(if is_ready { Poll::Done(()) } else { Poll::NotYet("it is starting".into()) })
    })?;
    Ok(process)
}

struct Run {
    seconds: f64,
    megabytes: f64,
}

fn measure(rig: &Rig, cli: &Path, dir: &RunDir, proxy: &Proxy, case: &Case) -> Result<Run> {
    let mut command = Command::new(cli);
    command.args(case.arguments.split(' ')).arg("--dry-run=client").arg("--save").arg(dir.path());
    command.arg(format!("--trash=http://{}", proxy.address)).env("KUBECONFIG", rig.admin_kubeconfig());
    let log = dir.file("undo.log");
    let _ = fs::remove_file(&log);
    let start = Instant::now();
    let mut process = Process::start("undo", command, &log)?;
    let mut peak_bytes = 0;
    while let Poll::NotYet(_) = process.poll()? {
        peak_bytes = process.peak_bytes().unwrap_or(peak_bytes);
        std::thread::sleep(Duration::from_millis(5));
    }
    let seconds = start.elapsed().as_secs_f64();
    let output = process.whole_log();
    ensure(output.contains(case.expected), || format!("{}:\n{}", case.arguments, process.log_tail()))?;
    // This says how far back a list has reached.
    if let Some(line) = output.lines().find(|line| line.contains("too many deletions")) {
        println!("  at {:.0}: {line}", Timestamp::now());
    }
    Ok(Run { seconds, megabytes: peak_bytes as f64 / 1e6 })
}
