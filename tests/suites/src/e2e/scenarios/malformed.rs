//! Objects that a tenant can create, but that the collector cannot read in full (S9).

use gc_client::{ApiResource, OwnerReferenceRef, Propagation};
use gc_tests::encode::{EncodeMeta, full_object};
use serde_json::json;

use crate::e2e::object::Object;
use crate::e2e::world::World;
use crate::support::failure::{Result, ensure};
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::poll::Poll;

/// A placeholder that `create_in_protobuf` replaces with the byte 0xFF, which is not valid UTF-8.
const INVALID: &str = "~";

/// A malformed object, and an owner whose deletion it blocks.
struct Malformed {
    object: Object,
    owner: Object,
}

/// The metadata of a malformed object.
struct Metadata {
    /// apiVersion, kind, name and UID of each owner.
    owners: Vec<[String; 4]>,
    finalizers: Vec<String>,
}

impl Metadata {
    fn owned_by(owner: &Object) -> Metadata {
        let reference = [&owner.api_version, &owner.kind, &owner.name, &owner.uid].map(String::from);
        Metadata { owners: vec![reference], finalizers: Vec::new() }
    }
}

/// Malformed objects must not stop garbage collection, either before or after a restart of the collector. Covers each
/// entry of `FORMS` for three kinds.
pub fn do_not_stop_collection(world: &mut World<'_>) -> Result<()> {
    let resources = [kinds::config_map(), kinds::role(), kinds::cluster_role()];
    world.start_collector()?;
    let mut all = Vec::new();
    for resource in &resources {
        for form in &FORMS {
            all.push(create(world, resource, form)?);
        }
    }
    all.push(create_with_invalid_name(world)?);
    for Malformed { object, owner } in &all {
        // The Event shows that the collector has seen the dependent. Until then, the dependent would not block its
        // owner's deletion.
        world.event(object, "MalformedObject")?;
        world.delete(owner, Propagation::Foreground)?;
    }
    everything_else_is_collected(world, &resources, &all)?;
    world.kill_collector();
    world.start_collector()?;
    everything_else_is_collected(world, &resources, &all)?;

    for Malformed { object, owner } in &all {
        repair(world, object, owner)?;
        world.all_gone(&[object, owner])?;
    }
    Ok(())
}

/// Checks that the collector still deletes garbage for each of `resources`. Also checks that each malformed object
/// survives and blocks the deletion of its owner.
fn everything_else_is_collected(
    world: &mut World<'_>,
    resources: &[ApiResource],
    all: &[Malformed],
) -> Result<()> {
    for resource in resources {
        let garbage = world.garbage(resource, "garbage").create()?;
        world.all_gone(&[&garbage])?;
    }
    world.settle()?;
    for Malformed { object, owner } in all {
        let is_alive = object.state(world.api())?.is_some_and(|state| !state.being_deleted);
        ensure(is_alive, || format!("{object} is malformed and was deleted"))?;
        ensure(owner.state(world.api())?.is_some(), || format!("{owner} did not wait for {object}"))?;
    }
    let count = world.metric("gc_malformed_objects", "")?;
    let expected = all.len() as f64;
    ensure(count == expected, || format!("the collector counts {count} malformed objects, not {expected}"))
}

type Form = (&'static str, fn(&mut Metadata));

/// The ways in which an object can be malformed. The case of too many owner references is left to the decoder tests,
/// because the server needs half a minute to create such an object.
const FORMS: [Form; 5] = [
    ("owner-version", |it| it.owners[0][0] += INVALID),
    ("owner-kind", |it| it.owners[0][1] += INVALID),
    ("owner-name", |it| it.owners[0][2] += INVALID),
    ("owner-uid", |it| it.owners.insert(0, ["v1", "ConfigMap", "nobody", INVALID].map(String::from))),
    ("finalizers", |it| it.finalizers = vec!["a/a".to_owned(); 63_000]),
];

/// Creates a malformed object and its owner.
fn create(world: &mut World<'_>, resource: &ApiResource, (form, change): &Form) -> Result<Malformed> {
    let owners = if resource.namespaced { kinds::config_map() } else { kinds::cluster_role() };
    let name = format!("{}-{form}", resource.resource);
    let owner = world.object(&owners, &format!("owner-of-{name}")).create()?;
    let mut metadata = Metadata::owned_by(&owner);
    change(&mut metadata);
    let name = if resource.namespaced { name } else { format!("{}-{name}", world.namespace()) };
    Ok(Malformed { object: create_in_protobuf(world, resource, &name, &metadata)?, owner })
}

/// Creates a Role whose name is not valid UTF-8. This is possible because the API server barely validates Role names.
fn create_with_invalid_name(world: &mut World<'_>) -> Result<Malformed> {
    let owner = world.config_map("owner-of-invalid-name").create()?;
    let metadata = Metadata::owned_by(&owner);
    let mut object = create_in_protobuf(world, &kinds::role(), &format!("invalid{INVALID}"), &metadata)?;
    object.path = object.path.replace(INVALID, "%FF");
    Ok(Malformed { object, owner })
}

fn blocking_reference([api_version, kind, name, uid]: &[String; 4]) -> OwnerReferenceRef<'_> {
    OwnerReferenceRef { api_version, kind, name, uid, controller: None, block_owner_deletion: Some(true) }
}

fn create_in_protobuf(
    world: &mut World<'_>,
    resource: &ApiResource,
    name: &str,
    metadata: &Metadata,
) -> Result<Object> {
    let owners: Vec<OwnerReferenceRef<'_>> = metadata.owners.iter().map(blocking_reference).collect();
    let finalizers: Vec<&str> = metadata.finalizers.iter().map(String::as_str).collect();
    let (api_version, kind) = (resource.api_version(), &resource.kind);
    let meta = EncodeMeta {
        api_version: &api_version,
        kind,
        name,
        owner_references: &owners,
        finalizers: &finalizers,
        ..EncodeMeta::default()
    };
    let mut body = full_object(&meta, &[]);
    let invalid = INVALID.as_bytes()[0];
    body.iter_mut().filter(|byte| **byte == invalid).for_each(|byte| *byte = 0xFF);
    let created = world.api().create_protobuf(&resource.path(world.namespace(), ""), &body)?;
    let object = Object::new(resource, world.namespace(), name, created.meta("uid"));
    world.remove_at_the_end(object.path.clone());
    Ok(object)
}

/// Gives a malformed object valid finalizers and owner references. If its name is invalid, deletes the object instead,
/// because a name cannot be changed.
fn repair(world: &mut World<'_>, object: &Object, owner: &Object) -> Result<()> {
    if object.name.contains(INVALID) {
        world.api().delete(&object.path, Propagation::Background)?;
        return Ok(());
    }
    let metadata = json!({ "finalizers": null, "ownerReferences": [owner.reference(true)] });
    world.eventually(&format!("{object} is repaired"), |api| {
        let patched = api.merge_patch(&object.path, &json!({ "metadata": metadata }))?;
        Ok(patched.map_or_else(|| Poll::NotYet("not found".into()), |_| Poll::Done(())))
    })
}
