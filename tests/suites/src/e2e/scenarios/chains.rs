//! Chains of owners and dependents.

use gc_client::Propagation;
use serde_json::{Value, json};

use crate::e2e::object::Object;
use crate::e2e::world::{DEADLINE, HOLD, World};
use crate::support::failure::{Doing, Result};
use crate::support::kinds;

/// Runs the scenario of `cargo xtask demo` against the real server.
pub fn experiment(world: &mut World<'_>) -> Result<()> {
    let (client, namespace) = (world.api().client(), world.namespace());
    gc_tests::experiment::run(client, namespace, DEADLINE, &mut std::io::stdout())
        .doing(|| "the experiment".into())
}

/// Background deletion proceeds top-down: first the Deployment, then the ReplicaSet, then the Pod.
pub fn background(world: &mut World<'_>) -> Result<()> {
    let bystander = Chain::create(world, "bystander")?;
    let chain = Chain::create(world, "chain")?;
    chain.collect(world, Propagation::Background)?;
    wait_until_seen(world)?;
    world.all_stay(&[&bystander.deployment, &bystander.replica_set, &bystander.pod])
}

/// Foreground deletion removes the objects bottom-up. While a finalizer blocks the Pod's deletion, the ReplicaSet and
/// the Deployment stay in foreground deletion.
pub fn foreground(world: &mut World<'_>) -> Result<()> {
    let chain = Chain::create_held(world, "chain")?;
    world.delete(&chain.deployment, Propagation::Foreground)?;
    world.becomes(&chain.pod, "is being deleted", |state| state.being_deleted && state.has(HOLD))?;
    wait_until_seen(world)?;
    world.settle()?;
    for above in [&chain.deployment, &chain.replica_set] {
        world.becomes(above, "waits for its dependents", |state| {
            state.being_deleted && state.has("foregroundDeletion")
        })?;
    }
    world.release(&chain.pod)?;
    world.all_gone(&[&chain.pod, &chain.replica_set, &chain.deployment])
}

/// The Deployment is deleted with the Orphan policy. The ReplicaSet loses its owner reference, and the Pod does not
/// change.
pub fn orphan(world: &mut World<'_>) -> Result<()> {
    let chain = Chain::create(world, "chain")?;
    world.delete(&chain.deployment, Propagation::Orphan)?;
    world.all_gone(&[&chain.deployment])?;
    world.becomes(&chain.replica_set, "has no owner", |state| state.owners.is_empty())?;
    wait_until_seen(world)?;
    world.all_stay(&[&chain.replica_set, &chain.pod])?;
    world.becomes(&chain.pod, "keeps its owner", |state| state.is_owned_by(&[&chain.replica_set]))
}

/// A Deployment that owns a ReplicaSet, which owns a Pod. They look as if the built-in controllers had created them.
pub struct Chain {
    pub deployment: Object,
    pub replica_set: Object,
    pub pod: Object,
}

impl Chain {
    /// Creates a chain without finalizers.
    pub fn create(world: &mut World<'_>, name: &str) -> Result<Chain> {
        Chain::create_with(world, name, false)
    }

    /// Creates a chain whose Pod has the finalizer [`HOLD`].
    pub fn create_held(world: &mut World<'_>, name: &str) -> Result<Chain> {
        Chain::create_with(world, name, true)
    }

    /// Deletes the Deployment, and waits until the whole chain is gone.
    pub fn collect(&self, world: &mut World<'_>, policy: Propagation) -> Result<()> {
        world.delete(&self.deployment, policy)?;
        world.all_gone(&[&self.deployment, &self.replica_set, &self.pod])
    }

    /// Creates a chain that built-in controllers would not change. The Deployment is paused and has no replicas. The
    /// Pod has finished before it gets its owner, so the ReplicaSet controller ignores it. The Pod is unschedulable, so
    /// its deletion needs no kubelet.
    fn create_with(world: &mut World<'_>, name: &str, held: bool) -> Result<Chain> {
        let labels = json!({ "app": name });
        let mut paused = workload(&labels);
        paused["spec"]["paused"] = json!(true);
        let deployment = world.object(&kinds::deployment(), name).body(paused).create()?;
        let pod = world.object(&kinds::pod(), name).body(unschedulable_pod());
        let pod = if held { pod.held() } else { pod }.create()?;
        let finished = json!({ "status": { "phase": "Succeeded" } });
        world.api().patch_existing(&format!("{}/status", pod.path), &finished)?;
        let replica_set = world.object(&kinds::replica_set(), name).body(workload(&labels));
        let replica_set = replica_set.labels(labels).controller(&deployment).create()?;
        world.set_owners(&pod, &[replica_set.controller_reference()])?;
        wait_until_seen(world)?;
        Ok(Chain { deployment, replica_set, pod })
    }
}

/// The body of a Pod that cannot be scheduled.
pub fn unschedulable_pod() -> Value {
    json!({ "spec": {
        "nodeSelector": { "article.example/no-such-node": "x" },
        "containers": [{ "name": "c", "image": "example.invalid/none" }],
    } })
}

/// The body of a Deployment or a ReplicaSet without replicas, whose selector is `labels`.
fn workload(labels: &Value) -> Value {
    let template = json!({ "metadata": { "labels": labels }, "spec": unschedulable_pod()["spec"] });
    json!({ "spec": { "replicas": 0, "selector": { "matchLabels": labels }, "template": template } })
}

/// Waits until the collector has seen all earlier events for ReplicaSets and Pods.
fn wait_until_seen(world: &mut World<'_>) -> Result<()> {
    world.catch_up(&kinds::replica_set(), workload(&json!({ "app": "canary" })))?;
    world.catch_up(&kinds::pod(), unschedulable_pod())
}
