//! `cargo xtask bench-delete --undo-secret`: what the undo of one named Secret costs over a slow link.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use gc_client::Propagation;
use serde_json::json;

use crate::bench::load::Loader;
use crate::bench::slow_link::{self, Traffic};
use crate::bench::undo::{DEFINITIONS, custom_kind};
use crate::support::compaction::compact;
use crate::support::dirs::RunDir;
use crate::support::failure::{Doing, Result, ensure};
use crate::support::json::ValueExt;
use crate::support::poll::{Poll, eventually};
use crate::support::process::Process;
use crate::support::rig::{Binaries, Extras, Rig, start_controllers};
use crate::support::{kinds, kubeconfig};

const GOAL_SAVED: Duration = Duration::from_secs(2);
const GOAL_REQUESTS: usize = 800;
const GOAL_CONNECTIONS: usize = 50;
const ROUND_TRIP: Duration = Duration::from_millis(60);
const BITS_PER_SECOND: f64 = 1e8;
/// Afterwards, the set-up is outside of the minute in which `undo` looks for other deletions.
const QUIET: Duration = Duration::from_secs(80);
/// One line for each request.
pub const AUDIT: &str = r#"{"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "Metadata"}],
    "omitStages": ["ResponseStarted", "ResponseComplete"]}"#;

/// Prints each round. Returns whether all meet the goals.
pub fn run(binaries: Binaries, cli: &Path, dir: &RunDir, rounds: u32) -> Result<bool> {
    let rig = Rig::start_with(binaries, Extras { audit_policy: Some(AUDIT), ..Extras::default() })?;
    Loader::new(&rig.admin_kubeconfig())?.define(DEFINITIONS, custom_kind)?;
    let _controllers = start_controllers(&rig, "garbagecollector,serviceaccount", dir.path())?;
    let namespaces: Vec<String> = (0..rounds).map(|round| format!("shop-{round}")).collect();
    for namespace in &namespaces {
        fill(&rig, namespace)?;
    }
    // As in a cluster that has run for more than five minutes.
    let last = rig.api().create_bare(&kinds::config_map(), "default", &json!({"name": "last"}))?;
    compact(rig.etcd_address(), last["metadata"]["resourceVersion"].text().parse().unwrap_or(1))?;
    std::thread::sleep(QUIET);
    let mut is_met = true;
    for namespace in &namespaces {
        is_met &= measure(&rig, cli, dir, namespace)?;
    }
    println!(
        "goal {GOAL_SAVED:?}, {GOAL_REQUESTS} requests and {GOAL_CONNECTIONS} connections: {}",
        if is_met { "met" } else { "MISSED" }
    );
    Ok(is_met)
}

/// Creates the Secret with a dependent, and two objects that nothing links to it.
fn fill(rig: &Rig, namespace: &str) -> Result<()> {
    let api = rig.api();
    api.create_namespace(namespace)?;
    let secret = api.create_bare(&kinds::secret(), namespace, &json!({"name": "key"}))?;
    let owner = kinds::reference_to(&kinds::secret(), &secret, false);
    api.create_bare(&custom_kind(1), namespace, &json!({"name": "dependent", "ownerReferences": [owner]}))?;
    api.create_bare(&custom_kind(2), namespace, &json!({"name": "neighbor"}))?;
    api.create_bare(&kinds::config_map(), namespace, &json!({"name": "neighbor"})).map(drop)
}

fn measure(rig: &Rig, cli: &Path, dir: &RunDir, namespace: &str) -> Result<bool> {
    let api = rig.api();
    api.delete(&custom_kind(2).path(namespace, "neighbor"), Propagation::Background)?;
    api.delete(&kinds::config_map().path(namespace, "neighbor"), Propagation::Background)?;
    api.delete(&kinds::secret().path(namespace, "key"), Propagation::Background)?;
    let dependent = custom_kind(1).path(namespace, "dependent");
    eventually("the dependent is gone", QUIET, || api.is_gone(&dependent))?;

    let traffic = Arc::new(Traffic::default());
    let link = slow_link::start_counting(rig.address(), BITS_PER_SECOND, ROUND_TRIP, traffic.clone())?;
    let slow = dir.file(&format!("{namespace}.kubeconfig"));
    kubeconfig::redirect(&rig.admin_kubeconfig(), &slow, link)?;
    let file = dir.file(&format!("{namespace}.yaml"));
    let mut command = Command::new(cli);
    command
        .args(["undo", "secret/key", "--yes", "-n", namespace, "--save"])
        .arg(&file)
        .env("KUBECONFIG", slow);

    let earlier_requests = count_requests(rig)?;
    let start = Instant::now();
    let mut saved = None;
    let mut process = Process::start("undo", command, &file.with_extension("log"))?;
    while let Poll::NotYet(_) = process.poll()? {
        saved = saved.or_else(|| file.exists().then(|| start.elapsed()));
        std::thread::sleep(Duration::from_millis(5));
    }
    let whole = start.elapsed();

    let output = process.whole_log();
    let names_neighbors = output.contains("configmap/neighbor") && output.contains("k2.g0.example/neighbor");
    ensure(names_neighbors && api.get(&dependent)?.is_some(), || {
        format!("undo has missed an object:\n{output}")
    })?;
    let saved = saved.unwrap_or(whole);
    let requests = count_requests(rig)? - earlier_requests;
    let connections = traffic.connections.load(Ordering::Relaxed);
    println!(
        "saved after {saved:.2?}, done after {whole:.2?}, {requests} requests, {connections} connections"
    );
    Ok(saved <= GOAL_SAVED && requests <= GOAL_REQUESTS && connections <= GOAL_CONNECTIONS)
}

/// The requests of kubectl and the plugin so far.
pub fn count_requests(rig: &Rig) -> Result<usize> {
    let log = std::fs::read_to_string(rig.audit_log()).doing(|| "cannot read the audit log".into())?;
    Ok(log.matches(r#""userAgent":"kubectl"#).count())
}
