//! Garbage collection must continue while parts of the API fail.

use gc_client::Propagation;
use serde_json::{Value, json};

use crate::e2e::object::Object;
use crate::e2e::scenarios::chains::Chain;
use crate::e2e::world::{DEADLINE, World};
use crate::support::extension;
use crate::support::failure::Result;
use crate::support::kinds::{self, simple_definition};
use crate::support::net;
use crate::support::poll::{self, Poll};

/// Returns a patch for a definition that adds a conversion webhook. The webhook closes each connection. An API server
/// in a container cannot reach it at all, which has the same effect.
fn broken_webhook() -> Result<Value> {
    Ok(kinds::conversion_webhook(&format!("https://{}/convert", net::serve("webhook", |_| Ok(()))?)))
}

/// Collection must continue while one kind cannot be listed. Its objects are stored in a version that is no longer
/// served, and the webhook that converts them to the new version is down.
pub fn broken_conversion_webhook(world: &mut World<'_>) -> Result<()> {
    let gadgets = kinds::namespaced("gc-e2e-broken.example", "v1", "gadgets", "Gadget");
    world.start_collector()?;
    world.define(&gadgets, &simple_definition(&gadgets))?;
    let gadget = world.object(&gadgets, "stored-in-v1").create()?;
    let child = world.config_map("child-of-gadget").owner(&gadget).create()?;
    world.all_stay(&[&child])?;

    let path = kinds::definition_path(&gadgets);
    let mut broken = broken_webhook()?;
    broken["spec"]["versions"][0]["served"] = false.into();
    world.api().merge_patch(&path, &broken)?;
    // Kubernetes 1.32 answers a list without a limit with 429 for as long as the webhook is down.
    let preferred = "/apis/gc-e2e-broken.example/v2/gadgets?limit=500";
    world.eventually("lists of the preferred version fail", |api| {
        // Match the error message, because the HTTP status varies: first 404, then 429 (storage is initializing) or
        // 500, depending on the server's version.
        Ok(match api.get(preferred) {
            Err(failure) if failure.to_string().contains("conversion webhook") => Poll::Done(()),
            other => Poll::NotYet(format!("{other:?}")),
        })
    })?;

    collects(world, "while-broken")?;
    world.all_stay(&[&child])?;
    world.wait_for_page("/status", "gadgets.gc-e2e-broken.example since ")?;
    world.kill_collector();
    world.start_collector()?;
    collects(world, "started-while-broken")?;
    world.all_stay(&[&child])?;

    let mended = json!({ "spec": { "conversion": { "strategy": "None", "webhook": null } } });
    world.api().merge_patch(&path, &mended)?;
    world.api().undefine(&gadgets)
}

/// S10: the conversion webhook is down. The watch of the preferred version works while the kind has no objects, and
/// fails once an object has to be converted. The collector must still delete and orphan objects of that kind.
pub fn unconvertible_object(world: &mut World<'_>) -> Result<()> {
    let gadgets = kinds::namespaced("gc-e2e-stored.example", "v1", "gadgets", "Gadget");
    world.define(&gadgets, &simple_definition(&gadgets))?;
    world.api().merge_patch(&kinds::definition_path(&gadgets), &broken_webhook()?)?;
    world.eventually("the second version is served", |api| {
        Ok(match api.get("/apis/gc-e2e-stored.example/v2/gadgets") {
            Ok(Some(_)) => Poll::Done(()),
            other => Poll::NotYet(format!("{other:?}")),
        })
    })?;
    for name in ["created-while-watched", "started-while-broken"] {
        world.start_collector()?;
        let owner = world.config_map("owner").create()?;
        let orphaning = world.config_map("orphaning").create()?;
        let kept = world.object(&gadgets, name).owner(&orphaning).create()?;
        let garbage = world.object(&gadgets, "garbage").owner(&owner).create()?;
        world.delete(&owner, Propagation::Background)?;
        world.delete(&orphaning, Propagation::Orphan)?;
        world.all_gone(&[&garbage, &orphaning])?;
        world.becomes(&kept, "has no owner", |state| state.owners.is_empty())?;
        world.kill_collector();
    }
    world.api().undefine(&gadgets)
}

/// Collection continues while an APIService has no endpoints. A dependent whose owner belongs to that API survives.
pub fn aggregated_api_down(world: &mut World<'_>) -> Result<()> {
    world.start_collector()?;
    let ports = json!({ "spec": { "ports": [{ "port": 443 }] } });
    let service = world.object(&kinds::service(), "down").body(ports).create()?;
    let service = json!({ "namespace": service.namespace, "name": service.name });
    let path = extension::create_api_service(world.api(), "gc-e2e-down.example", &service)?;
    world.remove_at_the_end(path.clone());
    world.eventually("the API is known to be down", |api| {
        let found = api.get(&path)?.unwrap_or_default();
        let condition = &found["status"]["conditions"][0];
        let is_down = condition["type"] == "Available" && condition["status"] == "False";
        Ok(if is_down { Poll::Done(()) } else { Poll::NotYet(condition.to_string()) })
    })?;

    let things = kinds::namespaced("gc-e2e-down.example", "v1", "things", "Thing");
    let unknown = Object::nonexistent(&things, world.namespace());
    let child = world.config_map("child-of-unknown").owner(&unknown).create()?;
    collects(world, "while-down")?;
    world.all_stay(&[&child])?;
    world.kill_collector();
    world.start_collector()?;
    collects(world, "started-while-down")?;
    world.all_stay(&[&child])
}

/// D14: an object changes often while the API server refuses to delete it, and each change causes a failed attempt.
/// These failures must not increase the back-off, so the object is deleted soon after the API server allows it.
pub fn busy_object_during_outage(world: &mut World<'_>) -> Result<()> {
    const CHANGES: usize = 25;
    world.start_collector()?;
    let owner = world.config_map("owner").create()?;
    let busy = world.config_map("busy").owner(&owner).create()?;
    let binding = refuse_deletion(world, &busy)?;
    for i in 0..CHANGES {
        let deletes = |world: &mut World<'_>| world.metric("gc_requests_total", "verb=\"DELETE\"");
        let before = deletes(world)?;
        let absent = kinds::owner_reference(&kinds::config_map(), "nobody", &format!("absent-{i}"), false);
        world.set_owners(&busy, &[absent])?;
        poll::eventually("gc-daemon tries to delete the object", DEADLINE, || {
            Ok(if before < deletes(world)? { Poll::Done(()) } else { Poll::NotYet(format!("change {i}")) })
        })?;
    }
    world.exist(&[&busy])?;
    world.api().delete(&binding, Propagation::Background)?;
    world.all_gone(&[&busy])
}

/// Makes the API server refuse the deletion of a ConfigMap, with a ValidatingAdmissionPolicy. Returns the path of the
/// policy's binding. Delete the binding to allow the deletion again.
fn refuse_deletion(world: &mut World<'_>, object: &Object) -> Result<String> {
    const NAME: &str = "gc-e2e-refuse-deletion";
    let path = |resource: &str| format!("/apis/admissionregistration.k8s.io/v1/{resource}");
    let rule = json!({ "apiGroups": [""], "apiVersions": ["v1"], "operations": ["DELETE"], "resources": ["configmaps"] });
    let policy = json!({
        "matchConstraints": { "resourceRules": [rule] },
        "validations": [{ "expression": format!("oldObject.metadata.uid != '{}'", object.uid), "reason": "Forbidden" }],
    });
    let binding = json!({ "policyName": NAME, "validationActions": ["Deny"] });
    for (resource, spec) in
        [("validatingadmissionpolicies", policy), ("validatingadmissionpolicybindings", binding)]
    {
        world.remove_at_the_end(format!("{}/{NAME}", path(resource)));
        world.api().create(&path(resource), &json!({ "metadata": { "name": NAME }, "spec": spec }))?;
    }
    world.eventually("the API server applies the policy", |api| {
        Ok(match api.delete_with(&object.path, &json!({ "dryRun": ["All"] })) {
            Err(failure) if failure.to_string().contains(NAME) => Poll::Done(()),
            other => Poll::NotYet(format!("{other:?}")),
        })
    })?;
    Ok(format!("{}/{NAME}", path("validatingadmissionpolicybindings")))
}

/// Checks that background and foreground deletion still work for a Deployment, its ReplicaSet and its Pod.
fn collects(world: &mut World<'_>, name: &str) -> Result<()> {
    for (policy, suffix) in [(Propagation::Background, "background"), (Propagation::Foreground, "foreground")]
    {
        let chain = Chain::create(world, &format!("{name}-{suffix}"))?;
        chain.collect(world, policy)?;
    }
    Ok(())
}
