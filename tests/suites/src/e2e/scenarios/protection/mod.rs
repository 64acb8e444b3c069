//! What `deploy/protection.yaml` prevents, and what it does not. docs/prevent.md has the same cases.

mod policy;
mod rescue;
mod words;

use gc_client::Propagation;
use serde_json::json;

use crate::e2e::scenario::{Scenario, own};
use crate::e2e::scenarios::chains::unschedulable_pod;
use crate::e2e::scenarios::kubectl::Programs;
use crate::e2e::scenarios::observer::OWN_SERVER;
use crate::e2e::world::World;
use crate::support::collector::Duty;
use crate::support::failure::{Result, ensure};
use crate::support::kinds::{self, simple_definition};
use crate::support::poll::Poll;
use policy::{REFUSAL, label, protect, refuses, unprotect};
use words::says;

pub const SCENARIOS: &[Scenario] = &[
    own("rescue_of_claims", rescue::rescue)
        .needs("ValidatingAdmissionPolicy", 30)
        .only_on_rig(OWN_SERVER)
        .not_for_reference(),
    own("protection", protection)
        .runs(&["kubectl"])
        .needs("ValidatingAdmissionPolicy", 30)
        .disturbs("it installs an admission policy, and runs a namespace controller for all namespaces")
        .replaces(&["namespace-controller"]),
];

/// What `kubectl gc why` says if the ConfigMap `data` blocks a deletion.
const BLOCKED: [&str; 3] = ["is stuck", "Protected from deletion: configmap/data", "gc-daemon/protected-"];
/// What `kubectl gc preview delete` says before the names of protected objects.
const PREVIEWED: &str = "Protected by the label gc-daemon/protected=true";

fn protection(world: &mut World<'_>) -> Result<()> {
    let programs = &match world.cluster().as_rig() {
        Ok(_) => Programs::find(world.flags()),
        Err(_) => Programs::with_installed_kubectl(world.flags()),
    }?;
    world.start_collector_with(|settings| settings.duty = Duty::Namespaces)?;
    let probe = policy::install(world)?;
    requests(world)?;
    eviction(world)?;
    definition(world, programs)?;
    dependents(world, programs)?;
    namespace(world, programs)?;
    policy::remove(world, &probe)
}

/// No option of a DELETE gets past the policy. Only the value `true` protects, in any case, and EndpointSlices are exempt.
fn requests(world: &mut World<'_>) -> Result<()> {
    let before = world.config_map("a").labels(json!({ "set": "x", policy::LABEL: "false" })).create()?;
    let kept = world.config_map("b").labels(json!({ "set": "x", policy::LABEL: "True" })).create()?;
    for policy in [Propagation::Background, Propagation::Foreground, Propagation::Orphan] {
        refuses(world.api().delete(&kept.path, policy), "b")?;
    }
    let collection = kinds::config_map().path(world.namespace(), "") + "?labelSelector=set%3Dx";
    refuses(world.api().delete(&collection, Propagation::Background), "b")?;
    world.all_gone(&[&before])?;
    world.exist(&[&kept])?;
    unprotect(world, &kept.path)?;
    world.delete(&kept, Propagation::Background)?;

    let slices = kinds::namespaced("discovery.k8s.io", "v1", "endpointslices", "EndpointSlice");
    let body = json!({ "addressType": "IPv4", "endpoints": [] });
    let slice = world.object(&slices, "web").labels(label()).body(body).create()?;
    world.delete(&slice, Propagation::Background)
}

/// An eviction is not a DELETE. The kubelet's DELETE that follows it must succeed.
fn eviction(world: &mut World<'_>) -> Result<()> {
    let pod =
        world.object(&kinds::pod(), "evicted").labels(label()).body(unschedulable_pod()).held().create()?;
    refuses(world.api().delete(&pod.path, Propagation::Background), "evicted")?;
    let eviction =
        json!({ "apiVersion": "policy/v1", "kind": "Eviction", "metadata": { "name": "evicted" } });
    world.api().create(&format!("{}/eviction", pod.path), &eviction)?;
    world.becomes(&pod, "is being deleted", |state| state.being_deleted)?;
    world.delete(&pod, Propagation::Background)?;
    world.release(&pod)?;
    world.all_gone(&[&pod])
}

/// The API server deletes the objects of a definition without asking any policy.
fn definition(world: &mut World<'_>, programs: &Programs) -> Result<()> {
    let databases = kinds::namespaced("gc-e2e-protection.example", "v1", "databases", "Database");
    world.define(&databases, &simple_definition(&databases))?;
    let database = world.object(&databases, "orders").labels(label()).create()?;
    refuses(world.api().delete(&database.path, Propagation::Background), "orders")?;
    let path = kinds::definition_path(&databases);
    protect(world, &path)?;
    refuses(world.api().delete(&path, Propagation::Background), "databases.gc-e2e-protection.example")?;
    unprotect(world, &path)?;
    says(
        world,
        programs,
        "preview delete crd/databases.gc-e2e-protection.example",
        &[PREVIEWED, "bypasses the policy"],
    )?;
    world.api().undefine(&databases)?;
    world.define(&databases, &simple_definition(&databases))?;
    world.all_gone(&[&database])?;
    world.api().undefine(&databases)
}

/// The garbage collector is refused too. It deletes the dependent when the label is removed.
fn dependents(world: &mut World<'_>, programs: &Programs) -> Result<()> {
    let owner = world.config_map("owner").create()?;
    let data = world.config_map("data").blocking_owner(&owner).labels(label()).create()?;
    let below = world.config_map("below").owner(&data).create()?;
    let plain = world.config_map("plain").blocking_owner(&owner).create()?;
    says(world, programs, "preview delete cm/owner", &[&format!("{PREVIEWED}: configmap/data")])?;
    world.settle()?;
    world.delete(&owner, Propagation::Foreground)?;
    world.all_gone(&[&plain])?;
    world.all_stay(&[&data, &below])?;
    world.becomes(&owner, "waits for its dependent", |state| state.has("foregroundDeletion"))?;
    says(world, programs, "why cm/owner", &BLOCKED)?;
    unprotect(world, &data.path)?;
    world.all_gone(&[&data, &below, &owner])
}

/// A labelled namespace stays. An unlabelled one loses other objects, and stays terminating with the labelled one.
fn namespace(world: &mut World<'_>, programs: &Programs) -> Result<()> {
    let name = world.second_namespace()?;
    let path = kinds::namespace().path("", &name);
    let data = world.config_map("data").in_namespace(&name).labels(label()).create()?;
    let secret = world.object(&kinds::secret(), "plain").in_namespace(&name).create()?;
    protect(world, &path)?;
    refuses(world.api().delete(&path, Propagation::Background), &name)?;
    says(world, programs, &format!("preview delete ns/{name}"), &[PREVIEWED, "configmap/data"])?;
    unprotect(world, &path)?;
    ensure(world.api().delete(&path, Propagation::Background)?, || format!("namespace {name} was gone"))?;
    world.all_gone(&[&secret])?;
    world.eventually("a condition of the namespace names the label", |api| {
        let status = api.get(&path)?.unwrap_or_default()["status"].to_string();
        Ok(if status.contains(&format!("data {REFUSAL}")) { Poll::Done(()) } else { Poll::NotYet(status) })
    })?;
    world.exist(&[&data])?;
    says(world, programs, &format!("why ns/{name}"), &BLOCKED)?;
    unprotect(world, &data.path)?;
    world.eventually(&format!("namespace {name} is deleted"), |api| api.is_gone(&path))
}
