//! A namespace is pruned, and a definition is dropped. The log and the alerts must say so, whoever collects the garbage.

use gc_client::{ApiResource, Propagation};
use serde_json::json;

use super::{alerts, launcher, wait_for_line, wait_for_metric};
use crate::e2e::world::{DEADLINE, HOLD, World};
use crate::support::api::Api;
use crate::support::collector::Collector;
use crate::support::dirs::RunDir;
use crate::support::failure::{Result, ensure};
use crate::support::kinds::{self, simple_definition};
use crate::support::poll::{Poll, eventually};
use crate::support::rig::{self, Program, Rig, start_controllers};

/// The log line of a deletion by gc-daemon has these words.
const DELETED: &str = " deleted configmaps ";
const CONFIG_MAPS: u32 = 150;
const DELETIONS: &str = "gc_observed_deletions_total";
const CASCADES: &str = "gc_observed_cascades_total";

pub fn as_observer(world: &mut World<'_>) -> Result<()> {
    replay(world, true)
}

pub fn as_replacement(world: &mut World<'_>) -> Result<()> {
    replay(world, false)
}

/// Uses its own API server, because kube-controller-manager would empty the namespaces of earlier scenarios.
fn replay(world: &World<'_>, is_observer: bool) -> Result<()> {
    let rig = Rig::start(rig::binaries_of(&world.flags().suite.servers, &[Program::KubeControllerManager])?)?;
    let (api, dir) = (rig.api(), RunDir::new("gc-accidents")?);
    let (collector, flags): (_, &[&str]) = match is_observer {
        true => (",garbage-collector-controller", &["--dry-run", "--cascade-limit=5"]),
        false => ("", &[]),
    };
    create_shop(api)?;
    create_databases(api)?;
    let controllers = format!("namespace-controller,serviceaccount-controller{collector}");
    let _controllers = start_controllers(&rig, &controllers, dir.path())?;
    let mut launcher = launcher(world, rig.daemon_kubeconfig(), &dir)?;
    let daemon = launcher.start_with(|settings| settings.add_flags(flags))?;
    prune_namespace(api, &daemon)?;
    drop_definition(api, &daemon, is_observer)?;
    if !is_observer {
        // This shows that the search below has the words of a real deletion.
        return wait_for_line(&daemon, &[DELETED]);
    }
    let log = daemon.process.whole_log();
    let false_claims = ["are not deleted", DELETED, "held keep", "held confirm"];
    let claim = log.lines().find(|line| false_claims.iter().any(|it| line.contains(it)));
    ensure(claim.is_none(), || format!("the dry run claims an effect: {claim:?}"))
}

fn create_shop(api: &Api) -> Result<()> {
    api.create_namespace("shop")?;
    let config_map = |n| api.create_bare(&kinds::config_map(), "shop", &json!({ "name": format!("c{n}") }));
    (0..CONFIG_MAPS).try_for_each(|n| config_map(n).map(drop))?;
    // Its finalizer keeps the claim, but it is lost nevertheless.
    let spec = json!({ "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": "1Gi" } } });
    let claim = json!({ "metadata": { "name": "orders", "finalizers": [HOLD] }, "spec": spec });
    api.create("/api/v1/namespaces/shop/persistentvolumeclaims", &claim).map(drop)
}

fn databases() -> ApiResource {
    kinds::namespaced("db.example", "v1", "databases", "Database")
}

/// Two databases with ten ConfigMaps each.
fn create_databases(api: &Api) -> Result<()> {
    api.define(&databases(), &simple_definition(&databases()))?;
    api.create_namespace("data")?;
    for name in ["orders", "users"] {
        let database = api.create_bare(&databases(), "data", &json!({ "name": name }))?;
        let owners = [kinds::reference_to(&databases(), &database, false)];
        for n in 0..10 {
            let metadata = json!({ "name": format!("{name}-{n}"), "ownerReferences": owners });
            api.create_bare(&kinds::config_map(), "data", &metadata)?;
        }
    }
    Ok(())
}

fn prune_namespace(api: &Api, daemon: &Collector) -> Result<()> {
    eventually("shop has its service account", DEADLINE, || {
        Ok(Poll::done_if_ok(api.text(&kinds::service_account().path("shop", "default"))))
    })?;
    let before = daemon.page("/metrics")?;
    api.delete(&kinds::namespace().path("", "shop"), Propagation::Background)?;
    wait_for_line(daemon, &["observed the deletion of namespace shop"])?;
    let objects = CONFIG_MAPS + 2;
    wait_for_metric(daemon, DELETIONS, "cause=\"namespace\"", objects)?;
    wait_for_metric(daemon, CASCADES, "cause=\"namespace\",over=\"100\"", 1)?;
    let line = format!(
        "observed the deletion of namespace shop, which has taken {objects} objects along so far: {CONFIG_MAPS} \
         configmaps, 1 persistentvolumeclaims, 1 serviceaccounts; to list them, run: kubectl gc deleted --because \
         namespace/shop"
    );
    wait_for_line(daemon, &["INFO", &line])?;
    alerts::check(&before, &daemon.page("/metrics")?, 1, &["GcDaemonDataDeleted"])
}

fn drop_definition(api: &Api, daemon: &Collector, is_observer: bool) -> Result<()> {
    let before = daemon.page("/metrics")?;
    api.undefine(&databases())?;
    wait_for_metric(daemon, DELETIONS, "cause=\"definition\"", 22)?;
    wait_for_metric(daemon, CASCADES, "cause=\"definition\",over=\"10\"", 1)?;
    let line = "observed the deletion of the CustomResourceDefinition databases.db.example, which has taken 22 \
                objects along so far: 20 configmaps, 2 databases.db.example; to list them, run: kubectl gc deleted \
                --because customresourcedefinition/databases.db.example";
    wait_for_line(daemon, &["INFO", line])?;
    if is_observer {
        wait_for_line(daemon, &["WARN", "would have held"])?;
        wait_for_metric(daemon, "gc_held_cascades", "", 0)?;
        let holds = daemon.metric("gc_dry_run_held_cascades_total", "")?;
        ensure(0.0 < holds, || "the metric does not count what would have been held".into())?;
    }
    alerts::check(&before, &daemon.page("/metrics")?, 1, &["GcDaemonLargeDeletion"])
}
