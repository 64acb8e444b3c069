//! Valid objects that a tenant could use to block the collection of other objects.

use gc_client::{ApiResource, Method, Propagation};
use gc_tests::encode::{EncodeMeta, full_object, nested};
use serde_json::json;

use crate::e2e::object::Object;
use crate::e2e::scenarios::ttl;
use crate::e2e::world::World;
use crate::support::collector::sum_of_samples;
use crate::support::failure::{Failure, Result, ensure};
use crate::support::kinds;
use crate::support::threads::in_parallel;
use crate::support::ttl_kinds::TtlKind;

const PROTOBUF: &str = "application/vnd.kubernetes.protobuf";

/// S5: the API server stores a Job, but cannot encode its watch events as JSON, because a field is nested too deeply.
/// Other Jobs must still expire.
pub fn job_that_ends_watches(world: &mut World<'_>) -> Result<()> {
    let batch = TtlKind::batch();
    world.start_collector()?;
    ttl::expires(world, &batch, "before")?;
    let deep = "[".repeat(9_999) + &"]".repeat(9_999);
    let managed_fields = [nested(&[1], b"manager"), nested(&[7, 1], deep.as_bytes())].concat();
    let container = [nested(&[1], b"name"), nested(&[2], b"image")].concat();
    let pod_spec = [nested(&[2], &container), nested(&[3], b"Never")].concat();
    let template = [nested(&[1, 17], &managed_fields), nested(&[2], &pod_spec)].concat();
    let meta = EncodeMeta { api_version: "batch/v1", kind: "Job", name: "deep", ..EncodeMeta::default() };
    let job = full_object(&meta, &nested(&[2, 6], &template));
    let jobs = batch.resource.path(world.namespace(), "");
    let created = world.api().send(Method::POST, &jobs, PROTOBUF, PROTOBUF, &job)?;
    ensure(created.code == 201, || format!("POST {jobs}: {}", created.code))?;
    let expired = ttl::expires(world, &batch, "after");
    // A Job's default policy adds the finalizer `orphan`, which the API server refuses to remove from this Job. The
    // policy is in the body, because the server ignores the query of a DELETE that has a body.
    let (path, options) = (format!("{jobs}/deep"), br#"{"propagationPolicy": "Background"}"#);
    world.api().send(Method::DELETE, &path, PROTOBUF, "application/json", options)?;
    expired?;
    ensure(world.api().get(&path)?.is_none(), || format!("{path} is left after its deletion"))
}

/// O1, F1: orphaning completes even if the collector cannot verify the dependents' other owners. One such owner is a
/// ComponentStatus, which has no UID. The others have names that are too long for a request.
pub fn unreadable_owners(world: &mut World<'_>) -> Result<()> {
    let name = world.namespace().to_owned();
    let owner = world.object(&kinds::cluster_role(), &name).create()?;
    let mut dependents = Vec::new();
    for (kind, name) in
        [("ComponentStatus", "etcd-0".into()), ("Node", "!".repeat(2_333)), ("Node", "!".repeat(3_000))]
    {
        let uid = format!("unreadable-{}", dependents.len());
        let nobody = Object::nonexistent(&kinds::config_map(), "");
        let other = Object { kind: kind.into(), name, uid: uid.clone(), ..nobody };
        dependents.push(world.config_map(&uid).owner(&owner).owner(&other).create()?);
    }
    let roles = kinds::role();
    let long_name = json!({ "name": "n".repeat(7_001), "ownerReferences": [owner.reference(false)] });
    world.api().create_bare(&roles, &name, &long_name)?;
    world.start_collector()?;
    world.delete(&owner, Propagation::Orphan)?;
    world.all_gone(&[&owner])?;
    world.api().delete(&roles.path(&name, &"n".repeat(7_001)), Propagation::Background)?;
    world.all_stay(&dependents)?;
    dependents.iter().try_for_each(|it| world.delete(it, Propagation::Background))
}

/// S5, O3: no object is missed when a page of a list ends with a very long name or with invalid UTF-8. The continue
/// token contains that name, and a PodDisruptionBudget can have any name.
pub fn odd_name_ends_a_page(world: &mut World<'_>) -> Result<()> {
    const PAGE_SIZE: usize = 5_000;
    let budgets = kinds::pod_disruption_budget();
    let (api, namespace) = (world.api().clone(), world.namespace().to_owned());
    let create = |i| api.create_bare(&budgets, &namespace, &json!({ "name": format!("a-{i}") })).map(drop);
    in_parallel(16, PAGE_SIZE - 1, create)?;
    // Each round creates the object that ends the first page. In the first round, its name is `c~`, with an invalid
    // UTF-8 byte in place of `~`. In the second round, it has a long name that sorts before `c~`.
    for (round, name) in ["c~".to_owned(), "b".repeat(7_000)].iter().enumerate() {
        let meta =
            EncodeMeta { api_version: "policy/v1", kind: &budgets.kind, name, ..EncodeMeta::default() };
        let body: Vec<u8> =
            full_object(&meta, &[]).into_iter().map(|it| if it == b'~' { 0x80 } else { it }).collect();
        api.create_protobuf(&budgets.path(&namespace, ""), &body)?;
        let owner = world.config_map("owner").create()?;
        // If the collector replaced the invalid byte in the continue token with U+FFFD, the next page would start too
        // late. It would skip `kept` and `garbage`, because `é` sorts between the invalid byte and U+FFFD.
        let kept = world.object(&budgets, &format!("cé-kept-{round}")).owner(&owner).create()?;
        let garbage = world.garbage(&budgets, "cé-garbage").create()?;
        world.start_collector()?;
        world.delete(&owner, Propagation::Orphan)?;
        world.all_gone(&[&owner, &garbage])?;
        world.becomes(&kept, "has no owner", |state| state.owners.is_empty())?;
        world.kill_collector();
    }
    Ok(())
}

/// S11: an object is nested so deeply that the API server can store it, but not decode it. The collector must still
/// collect other objects.
pub fn undecodable_object(world: &mut World<'_>) -> Result<()> {
    let gadgets = kinds::namespaced("gc-e2e-deep.example", "v1", "gadgets", "Gadget");
    // Do not use `World::define`, which deletes the CRD after the scenario. This CRD cannot be deleted, because the API
    // server cannot delete the undecodable object.
    world.api().define(&gadgets, &kinds::simple_definition(&gadgets))?;
    let hostile = world.second_namespace()?;
    let neighbor = world.object(&gadgets, "neighbor").in_namespace(&hostile).create()?;
    let kept = world.config_map("kept").in_namespace(&hostile).owner(&neighbor).create()?;
    world.start_collector()?;
    // Its managed fields then exceed Go's 10,000 levels. With Go 1.27, a server cannot even encode 9,998.
    let spec = r#"{"a":"#.repeat(9_995) + "1" + &"}".repeat(9_995);
    let deep = json!({ "apiVersion": gadgets.api_version(), "kind": "Gadget", "metadata": { "name": "z" }, "spec": "SPEC" });
    let (deep, json) = (deep.to_string().replace(r#""SPEC""#, &spec), "application/json");
    world.api().send(Method::POST, &gadgets.path(&hostile, ""), json, json, deep.as_bytes())?;
    world.wait_for_page("/status", "gadgets.gc-e2e-deep.example since ")?;

    let owner = world.config_map("owner").create()?;
    let child = world.object(&gadgets, "child").owner(&owner).create()?;
    let grandchild = world.config_map("grandchild").owner(&child).create()?;
    world.delete(&owner, Propagation::Background)?;
    world.all_gone(&[&child])?;
    let lists = cluster_wide_lists(world, &gadgets)?;
    world.all_gone(&[&grandchild])?;
    world.all_stay(&[&kept])?;
    // The cluster-wide list of Gadgets has failed, and the collector must not repeat it. A tenant can make each such
    // list take a minute, and no Gadget would be collected in that time.
    if lists == 0.0 || lists != cluster_wide_lists(world, &gadgets)? {
        return Err(Failure::new(format!("the whole cluster is listed again after {lists} failures")));
    }

    // After a restart, the undecodable object prevents the collector from listing all Gadgets. Owners in foreground
    // deletion must still wait for the Gadgets that block them.
    world.kill_collector();
    world.start_collector()?;
    let owner = world.config_map("waiting").create()?;
    let top = world.config_map("top").create()?;
    let middle = world.config_map("middle").blocking_owner(&top).create()?;
    let direct = world.object(&gadgets, "direct").blocking_owner(&owner).held().create()?;
    let indirect = world.object(&gadgets, "indirect").blocking_owner(&middle).held().create()?;
    world.delete(&owner, Propagation::Foreground)?;
    world.delete(&top, Propagation::Foreground)?;
    for (owner, blocker) in [(owner, direct), (top, indirect)] {
        world.becomes(&blocker, "is being deleted", |state| state.being_deleted)?;
        world.settle()?;
        world.becomes(&owner, "still waits", |state| state.has("foregroundDeletion"))?;
        world.release(&blocker)?;
        world.all_gone(&[&blocker, &owner])?;
    }
    Ok(())
}

/// The number of requests so far that list `resource` in all namespaces.
fn cluster_wide_lists(world: &World<'_>, resource: &ApiResource) -> Result<f64> {
    let ApiResource { group, resource, .. } = resource;
    let labels =
        format!(r#"group="{group}",resource="{resource}",scope="cluster",subresource="",verb="LIST""#);
    Ok(sum_of_samples(&world.api().metrics()?, "apiserver_request_total", &labels))
}
