//! Chains of owners and dependents.

use serde_json::{Value, json};

use crate::api::Policy;
use crate::e2e::object::Object;
use crate::e2e::world::{DEADLINE, HOLD, World};
use crate::failure::{Doing, Failure};
use crate::kinds;

/// Runs the scenario of `cargo xtask demo` against the real server.
pub fn experiment(world: &mut World<'_>) -> Result<(), Failure> {
    let (client, namespace) = (world.api().client(), world.namespace());
    gc_tests::experiment::run(client, namespace, DEADLINE, &mut std::io::stdout())
        .doing(|| "the experiment".into())
}

/// Background deletion proceeds top-down: first the Deployment, then the ReplicaSet, then the Pod.
pub fn background(world: &mut World<'_>) -> Result<(), Failure> {
    let bystander = Chain::create(world, "bystander")?;
    let chain = Chain::create(world, "chain")?;
    world.delete(&chain.deployment, Policy::Background)?;
    world.all_gone(&[&chain.deployment, &chain.replica_set, &chain.pod])?;
    wait_until_seen(world)?;
    world.all_stay(&[&bystander.deployment, &bystander.replica_set, &bystander.pod])
}

/// Foreground deletion removes the objects bottom-up. While a finalizer blocks the Pod's deletion, the ReplicaSet and
/// the Deployment stay in foreground deletion.
pub fn foreground(world: &mut World<'_>) -> Result<(), Failure> {
    let chain = Chain::create_held(world, "chain")?;
    world.delete(&chain.deployment, Policy::Foreground)?;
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
pub fn orphan(world: &mut World<'_>) -> Result<(), Failure> {
    let chain = Chain::create(world, "chain")?;
    world.delete(&chain.deployment, Policy::Orphan)?;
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
    pub fn create(world: &mut World<'_>, name: &str) -> Result<Chain, Failure> {
        Chain::create_with(world, name, false)
    }

    /// Creates a chain whose Pod has the finalizer [`HOLD`].
    pub fn create_held(world: &mut World<'_>, name: &str) -> Result<Chain, Failure> {
        Chain::create_with(world, name, true)
    }

    /// Creates a chain that built-in controllers would not change. The Deployment is paused. The Pod is created before
    /// the ReplicaSet, so the ReplicaSet controller would adopt this Pod instead of creating another one. The Pod is
    /// unschedulable, so its deletion needs no kubelet.
    fn create_with(world: &mut World<'_>, name: &str, held: bool) -> Result<Chain, Failure> {
        let labels = json!({ "app": name });
        let pod_spec = pod_spec();
        let template = json!({ "metadata": { "labels": labels }, "spec": pod_spec });
        let spec = |extra: Value| {
            let mut spec =
                json!({ "replicas": 1, "selector": { "matchLabels": labels }, "template": template });
            if let (Some(spec), Some(extra)) = (spec.as_object_mut(), extra.as_object()) {
                spec.extend(extra.clone());
            }
            json!({ "spec": spec })
        };
        let paused = spec(json!({ "paused": true }));
        let deployment = world.object(&kinds::deployment(), name).body(paused).create()?;
        let pod = world.object(&kinds::pod(), name).body(json!({ "spec": pod_spec })).labels(labels.clone());
        let pod = if held { pod.held() } else { pod }.create()?;
        let replica_set = world
            .object(&kinds::replica_set(), name)
            .body(spec(json!({})))
            .labels(labels)
            .controller(&deployment)
            .create()?;
        world.set_owners(&pod, &[replica_set.controller_reference()])?;
        wait_until_seen(world)?;
        Ok(Chain { deployment, replica_set, pod })
    }
}

/// The spec of a Pod that cannot be scheduled.
fn pod_spec() -> Value {
    json!({
        "nodeSelector": { "article.example/no-such-node": "x" },
        "containers": [{ "name": "c", "image": "example.invalid/none" }],
    })
}

/// Waits until the collector has seen all earlier events for ReplicaSets and Pods.
fn wait_until_seen(world: &mut World<'_>) -> Result<(), Failure> {
    let labels = json!({ "app": "canary" });
    let of_set = json!({ "spec": {
        "replicas": 0,
        "selector": { "matchLabels": labels },
        "template": { "metadata": { "labels": labels }, "spec": pod_spec() },
    } });
    world.catch_up(&kinds::replica_set(), of_set)?;
    world.catch_up(&kinds::pod(), json!({ "spec": pod_spec() }))
}
