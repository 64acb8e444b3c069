//! Deletions that wait for another object: claims for pods, volumes for claims, and pods for Nodes.

use gc_client::Propagation::{self, Background, Foreground, Orphan};
use serde_json::{Value, json};

use crate::e2e::object::Object;
use crate::e2e::world::{HOLD, World};
use crate::support::collector::Duty;
use crate::support::failure::{Result, ensure};
use crate::support::kinds;
use crate::support::workloads::{claim_body, create_workloads, mount, pod_body};

const CLAIM_FINALIZER: &str = "kubernetes.io/pvc-protection";
const VOLUME_FINALIZER: &str = "kubernetes.io/pv-protection";

fn start(world: &mut World<'_>) -> Result<()> {
    world.start_collector_with(|settings| settings.duty = Duty::Protection)
}

fn node(world: &mut World<'_>) -> Result<Object> {
    world.object(&kinds::node(), "node").create()
}

fn claim(world: &mut World<'_>, name: &str) -> Result<Object> {
    world.object(&kinds::claim(), name).body(claim_body()).create()
}

fn pod(world: &mut World<'_>, name: &str, node: &str, volumes: &Value) -> Result<Object> {
    world.object(&kinds::pod(), name).body(pod_body(node, volumes)).create()
}

/// Unlike [`World::delete`], this leaves a pod its grace period.
fn delete(world: &World<'_>, object: &Object, policy: Propagation) -> Result<()> {
    world.api().delete_with(&object.path, &json!({ "propagationPolicy": policy.as_str() })).map(drop)
}

/// Deletes a pod as its kubelet does when the containers have stopped.
fn stop(world: &World<'_>, pod: &Object) -> Result<()> {
    world.api().delete_with(&pod.path, &json!({ "gracePeriodSeconds": 0 })).map(drop)
}

fn set_phase(world: &World<'_>, object: &Object, phase: &str) -> Result<()> {
    world.api().patch_existing(&format!("{}/status", object.path), &json!({ "status": { "phase": phase } }))
}

/// Deletes `canary`, waits until it is gone, and then checks that `objects`, which were deleted earlier, still exist.
fn outlive(world: &mut World<'_>, objects: &[&Object], canary: &Object) -> Result<()> {
    delete(world, canary, Background)?;
    world.all_gone(&[canary])?;
    world.settle()?;
    objects.iter().try_for_each(|object| world.becomes(object, "is terminating", |it| it.being_deleted))
}

fn regains(world: &mut World<'_>, object: &Object, finalizer: &str) -> Result<()> {
    world.api().patch_existing(&object.path, &json!({ "metadata": { "finalizers": null } }))?;
    world.becomes(object, "is protected again", |state| state.has(finalizer))
}

/// A deleted claim stays until no pod with a node uses it.
pub fn claims(world: &mut World<'_>) -> Result<()> {
    start(world)?;
    let node = node(world)?.name;
    let [used, finished, pending] = ["used", "finished", "pending"].map(|name| claim(world, name));
    let (used, finished, pending) = (used?, finished?, pending?);
    regains(world, &used, CLAIM_FINALIZER)?;
    let first = pod(world, "first", &node, &mount("used"))?;
    let second = pod(world, "second", &node, &mount("used"))?;
    let job = pod(world, "job", &node, &mount("finished"))?;
    set_phase(world, &job, "Succeeded")?;
    pod(world, "unscheduled", "", &mount("pending"))?;
    let template = json!({ "volumeClaimTemplate": claim_body() });
    let volumes = ["own", "foreign"].map(|name| json!({ "name": name, "ephemeral": template }));
    let cache =
        world.object(&kinds::pod(), "cache").body(pod_body(&node, &json!(volumes))).held().create()?;
    let own = world.object(&kinds::claim(), "cache-own").body(claim_body()).controller(&cache).create()?;
    let foreign = claim(world, "cache-foreign")?;

    for object in [&used, &finished, &own, &foreign, &second, &cache] {
        delete(world, object, Background)?;
    }
    stop(world, &first)?;
    world.all_gone(&[&foreign])?;
    outlive(world, &[&used, &finished, &own], &pending)?;

    stop(world, &second)?;
    delete(world, &job, Background)?;
    world.all_gone(&[&used, &finished])?;
    // The finalizer keeps this pod, but its ephemeral claim does not wait for that.
    stop(world, &cache)?;
    world.all_gone(&[&own])?;
    world.becomes(&cache, "is still held", |state| state.has(HOLD))
}

/// A deleted volume stays while it is bound. The reference needs its volume binder for this scenario.
pub fn volumes(world: &mut World<'_>) -> Result<()> {
    start(world)?;
    let volume = |world: &mut World<'_>, name, claim: Value| {
        let spec = json!({
            "accessModes": ["ReadWriteOnce"],
            "capacity": { "storage": "1Gi" },
            "hostPath": { "path": "/none" },
            "storageClassName": if claim.is_null() { "other" } else { "" },
            "claimRef": claim,
        });
        world.object(&kinds::volume(), name).body(json!({ "spec": spec })).create()
    };
    let data = claim(world, "data")?;
    let bound =
        volume(world, "bound", json!({ "namespace": data.namespace, "name": data.name, "uid": data.uid }))?;
    set_phase(world, &bound, "Bound")?;
    let free = volume(world, "free", Value::Null)?;
    regains(world, &free, VOLUME_FINALIZER)?;
    delete(world, &bound, Background)?;
    outlive(world, &[&bound], &free)?;
    delete(world, &data, Background)?;
    world.all_gone(&[&data, &bound])
}

/// A deleted pod stays only while its Node exists. Its finalizers keep their meaning.
pub fn nodeless_pods(world: &mut World<'_>) -> Result<()> {
    start(world)?;
    let node = node(world)?;
    let nodeless = |world: &mut World<'_>, name| pod(world, name, "no-such-node", &Value::Null);
    let (live, plain) = (nodeless(world, "live")?, nodeless(world, "plain")?);
    let (orphaning, waiting) = (nodeless(world, "orphaning")?, nodeless(world, "waiting")?);
    let orphan = world.config_map("orphan").owner(&orphaning).create()?;
    let blocking = world.config_map("blocking").blocking_owner(&waiting).held().create()?;
    let held =
        world.object(&kinds::pod(), "held").body(pod_body("no-such-node", &Value::Null)).held().create()?;
    let placed = pod(world, "placed", &node.name, &Value::Null)?;
    world.settle()?;
    for (pod, policy) in
        [(&placed, Background), (&held, Background), (&waiting, Foreground), (&orphaning, Orphan)]
    {
        delete(world, pod, policy)?;
    }
    world.all_gone(&[&orphaning])?;
    outlive(world, &[&placed, &held, &waiting], &plain)?;
    world.all_stay(&[&live, &orphan])?;
    world.becomes(&waiting, "waits for its dependent", |state| state.has("foregroundDeletion"))?;

    world.release(&held)?;
    world.release(&blocking)?;
    delete(world, &node, Background)?;
    world.all_gone(&[&held, &waiting, &placed])
}

/// A namespace goes although no kubelet and no kube-controller-manager runs. The journal still has the cause of the pod's
/// deletion after the second DELETE.
pub fn namespace(world: &mut World<'_>) -> Result<()> {
    start(world)?;
    let name = world.second_namespace()?;
    create_workloads(world.api(), &name)?;
    let path = kinds::namespace().path("", &name);
    world.api().delete(&path, Background)?;
    world.eventually(&format!("namespace {name} is deleted"), |api| api.is_gone(&path))?;
    let page =
        world.wait_for_page(&format!("/debug/journal?resource=pods&namespace={name}"), "namespaceDeleted")?;
    ensure(page.matches("\"delete\"").count() == 2, || format!("the journal must have two requests: {page}"))
}
