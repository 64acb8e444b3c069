//! Attacks by a tenant who can only create, change and delete their own objects (F1 to F3). Each attack used to stall
//! garbage collection, for one kind or for all.

use std::collections::BTreeMap;
use std::time::Duration;

use gc_client::{ApiResource, Propagation};
use serde_json::{Value, json};

use crate::chaos::fairness::{ATTACKERS, Attack, absent_owner_references, reference};
use crate::chaos::scenario_run::{Figures, Setup};
use crate::e2e::HOLD;
use crate::support::api::Api;
use crate::support::failure::{Failure, Result};
use crate::support::kinds;
use crate::support::poll::Poll;
use crate::support::threads::in_parallel;

const WRITERS: usize = 4;
const LASTS: Duration = Duration::from_secs(10);

/// The attacker creates 300 objects, each owned by all earlier ones. Finalizers keep the objects in foreground deletion
/// while the attacker changes them repeatedly. After each change, gc-daemon searches them for an ownership cycle.
pub fn nested_owners(setup: &mut Setup<'_>) -> Result<Figures> {
    const OBJECTS: usize = 300;
    let mut attack = Attack::start(setup, "fair-nested", false)?;
    let path = |i: usize| kinds::config_map().path("fair-nested", &format!("held-{i}"));
    let (config_map, mut owners) = (kinds::config_map(), Vec::new());
    for i in 0..OBJECTS {
        let metadata =
            json!({ "name": format!("held-{i}"), "ownerReferences": owners, "finalizers": [HOLD] });
        let created = attack.api.create_bare(&config_map, attack.namespace, &metadata)?;
        owners.push(kinds::reference_to(&config_map, &created, true));
    }
    in_parallel(ATTACKERS, OBJECTS, |i| attack.api.delete(&path(i), Propagation::Foreground).map(drop))?;
    let writes = attack.while_writing(WRITERS, LASTS, |api, write| {
        let change = json!({ "metadata": { "annotations": { "write": write.to_string() } } });
        api.merge_patch(&path(write % OBJECTS), &change).ok();
    });
    // Clean up even after a failure, because these objects would slow down gc-daemon in all later scenarios.
    let released = json!({ "metadata": { "finalizers": null, "ownerReferences": null } });
    in_parallel(ATTACKERS, OBJECTS, |i| attack.api.merge_patch(&path(i), &released).map(drop))?;
    attack.note(format!("{} writes", writes?));
    attack.finish()
}

/// Six objects with 10,000 owner references each are in foreground deletion. gc-daemon removes a finalizer from each,
/// and the API server needs seconds for each such patch.
pub fn large_objects(setup: &mut Setup<'_>) -> Result<Figures> {
    const OBJECTS: usize = 6;
    const OWNERS: usize = 10_000;
    let mut attack = Attack::start(setup, "fair-large", false)?;
    let config_map = kinds::config_map();
    let path = |i: usize| config_map.path("fair-large", &format!("large-{i}"));
    // Create the objects one at a time, because the API server needs seconds to create each one.
    for i in 0..OBJECTS {
        let owners = absent_owner_references(&config_map, i * OWNERS, OWNERS);
        let metadata =
            json!({ "name": format!("large-{i}"), "ownerReferences": owners, "finalizers": [HOLD] });
        attack.api.create_bare(&config_map, attack.namespace, &metadata)?;
    }
    (0..OBJECTS).try_for_each(|i| attack.api.delete(&path(i), Propagation::Foreground).map(drop))?;
    let outcome = attack.wait_for_finalizers(OBJECTS);
    let released = json!({ "metadata": { "finalizers": null, "ownerReferences": null } });
    (0..OBJECTS).try_for_each(|i| attack.api.merge_patch(&path(i), &released).map(drop))?;
    outcome?;
    attack.finish()
}

/// Six objects have as many owner references as fit into etcd. One of their owners is deleted with the Orphan policy.
pub fn huge_objects(setup: &mut Setup<'_>) -> Result<Figures> {
    const OBJECTS: usize = 6;
    const OWNERS: usize = 45_000;
    let mut attack = Attack::start(setup, "fair-huge", false)?;
    let path = kinds::config_map().path(attack.namespace, "");
    let mut owners = vec![attack.create("owner", &[])?];
    // The other owners have a kind that is not served, so gc-daemon sends no reads for them.
    let other = |i: usize| json!({ "apiVersion": "v1", "kind": "K", "name": "n", "uid": i.to_string() });
    owners.extend((1..OWNERS).map(other));
    for i in 0..OBJECTS {
        let metadata =
            json!({ "name": format!("huge-{i}"), "ownerReferences": owners, "managedFields": [{}] });
        attack.api.create(&path, &json!({ "metadata": metadata }))?;
    }
    attack.api.delete(&format!("{path}/owner"), Propagation::Orphan)?;
    let outcome = attack.wait_for_finalizers(1);
    let released = json!({ "metadata": { "ownerReferences": null } });
    (0..OBJECTS)
        .try_for_each(|i| attack.api.merge_patch(&format!("{path}/huge-{i}"), &released).map(drop))?;
    outcome?;
    attack.finish()
}

/// An owner outside the attacker's namespace is deleted with the Orphan policy, while the attacker keeps adding
/// references to it. The references are invalid, because they cross namespaces.
pub fn foreign_dependents(setup: &mut Setup<'_>) -> Result<Figures> {
    orphan_under_attack(setup, "fair-foreign", &kinds::config_map(), "default")
}

/// Like `foreign_dependents`, but the owner is cluster-scoped, so the attacker's references are valid.
pub fn cluster_scoped_owner(setup: &mut Setup<'_>) -> Result<Figures> {
    orphan_under_attack(setup, "fair-cluster", &kinds::cluster_role(), "")
}

/// Deletes an owner with the Orphan policy while the attacker keeps adding references to it. One of the attacker's
/// dependents has a name that is too long for a URL. The deletion must still complete.
fn orphan_under_attack(
    setup: &mut Setup<'_>,
    namespace: &'static str,
    resource: &ApiResource,
    owner_namespace: &str,
) -> Result<Figures> {
    const OBJECTS: usize = 50;
    const NAME_BYTES: usize = 30_000;
    // Allow 30 s, because orphaning the dependents of a cluster-scoped owner takes several cluster-wide searches, a few
    // seconds apart.
    const NAMED_FOR: Duration = Duration::from_secs(30);
    let mut attack = Attack::start(setup, namespace, false)?;
    let created = attack.api.create_bare(resource, owner_namespace, &json!({ "name": namespace }))?;
    let owner = kinds::reference_to(resource, &created, false);
    let role = json!({ "name": "r".repeat(NAME_BYTES), "ownerReferences": [owner] });
    attack.api.create_bare(&kinds::role(), namespace, &role)?;
    let config_map = kinds::config_map();
    let path = config_map.path(attack.namespace, "");
    for i in 0..OBJECTS {
        // The finalizer keeps the object from disappearing when gc-daemon deletes it as garbage.
        let metadata = json!({ "name": format!("foreign-{i}"), "finalizers": [HOLD] });
        attack.api.create(&path, &json!({ "metadata": metadata }))?;
    }
    let change = |api: &Api, i: usize, metadata: &Value| {
        api.merge_patch(&format!("{path}/foreign-{}", i % OBJECTS), &json!({ "metadata": metadata }))
    };
    (0..OBJECTS)
        .try_for_each(|i| change(&attack.api, i, &json!({ "ownerReferences": [owner] })).map(drop))?;
    let owner_path = resource.path(owner_namespace, namespace);
    attack.api.delete(&owner_path, Propagation::Orphan)?;
    let writes = attack.while_writing(WRITERS, NAMED_FOR, |api, i| {
        change(api, i, &json!({ "ownerReferences": [owner], "annotations": { "write": i.to_string() } }))
            .ok();
    });
    let is_gone = attack.api.is_gone(&owner_path)?;
    in_parallel(ATTACKERS, OBJECTS, |i| {
        change(&attack.api, i, &json!({ "finalizers": null, "ownerReferences": null })).map(drop)
    })?;
    attack.api.delete(&kinds::role().path(namespace, ""), Propagation::Background)?;
    attack.note(format!("{} writes", writes?));
    if !matches!(is_gone, Poll::Done(())) {
        return Err(Failure::new(format!("{owner_path} still exists after {} s", NAMED_FOR.as_secs())));
    }
    attack.finish()
}

/// 750 objects have 30,000 owner references in total, all with the same UID but each with a different invalid name. The
/// attacker repeatedly gives one more object an owner reference with that UID, and removes the reference again.
pub fn impossible_names(setup: &mut Setup<'_>) -> Result<Figures> {
    const OBJECTS: usize = 750;
    const NAMES: usize = 40;
    // Create the objects before gc-daemon starts, so that its initial list contains all invalid names.
    setup.api.create_namespace("fair-impossible")?;
    in_parallel(ATTACKERS, OBJECTS, |i| {
        let names = (0..NAMES).map(|name| format!("/{i}-{name}"));
        let owners: Vec<Value> = names.map(|name| reference(&kinds::config_map(), &name, 0)).collect();
        let name = format!("dependent-{i}");
        setup.api.create_owned(&kinds::config_map(), "fair-impossible", &name, &owners)
    })?;
    let mut attack = Attack::start(setup, "fair-impossible", false)?;
    attack.create("changing", &[])?;
    let path = kinds::config_map().path(attack.namespace, "changing");
    let mut owner = reference(&kinds::config_map(), "/", 0);
    owner["blockOwnerDeletion"] = true.into();
    attack.while_writing(1, LASTS, |api, write| {
        let owners = if write.is_multiple_of(2) { json!([owner]) } else { Value::Null };
        api.merge_patch(&path, &json!({ "metadata": { "ownerReferences": owners } })).ok();
    })?;
    attack.finish()
}

/// A hundred owners with the same 300 dependents are deleted at once with the Orphan policy.
pub fn shared_dependents(setup: &mut Setup<'_>) -> Result<Figures> {
    const OWNERS: usize = 100;
    const DEPENDENTS: usize = 300;
    let mut attack = Attack::start(setup, "fair-shared", false)?;
    let owners = (0..OWNERS).map(|i| attack.create(&format!("owner-{i}"), &[]));
    let owners = owners.collect::<Result<Vec<Value>>>()?;
    in_parallel(ATTACKERS, DEPENDENTS, |i| attack.create(&format!("dependent-{i}"), &owners).map(drop))?;
    in_parallel(ATTACKERS, OWNERS, |i| {
        let path = kinds::config_map().path(attack.namespace, &format!("owner-{i}"));
        attack.api.delete(&path, Propagation::Orphan).map(drop)
    })?;
    attack.wait_for_finalizers(OWNERS)?;
    attack.finish()
}

/// Two hundred objects have an owner that cannot be read, because its name is too long for a URL.
pub fn long_names(setup: &mut Setup<'_>) -> Result<Figures> {
    const OBJECTS: usize = 200;
    const NAME_BYTES: usize = 70_000;
    let mut attack = Attack::start(setup, "fair-names", false)?;
    let name = "n".repeat(NAME_BYTES);
    in_parallel(ATTACKERS, OBJECTS, |i| {
        let owner = reference(&kinds::config_map(), &name, i);
        attack.create(&format!("dependent-{i}"), &[owner]).map(drop)
    })?;
    attack.measure()?;
    attack.finish()
}

/// An owner is deleted, and its dependents are as large as the API server allows. The server cannot add a
/// deletionTimestamp to them, so it answers each DELETE with 500.
pub fn full_objects(setup: &mut Setup<'_>) -> Result<Figures> {
    const OBJECTS: usize = 24;
    let mut attack = Attack::start(setup, "fair-full", false)?;
    let config_map = kinds::config_map();
    let owner = attack.create("owner", &[])?;
    let labels: BTreeMap<String, String> =
        (0..2_700).map(|i| (format!("{i:013}{}", "n".repeat(50)), "v".repeat(63))).collect();
    let create = |i: usize, bytes: usize| {
        let metadata = json!({
            "name": format!("full-{i:02}"),
            "ownerReferences": [owner],
            "finalizers": [HOLD],
            "labels": labels,
            "annotations": { "filler": "a".repeat(200_000) },
            "managedFields": [{}],
        });
        let object = json!({ "metadata": metadata, "data": { "filler": "d".repeat(bytes) } });
        attack.api.create(&config_map.path("fair-full", ""), &object)
    };
    let (mut fits, mut is_refused, mut objects) = (1_000_000, 1_048_000, 0);
    while fits + 1 < is_refused {
        let bytes = usize::midpoint(fits, is_refused);
        match create(objects, bytes) {
            Ok(_) => (fits, objects) = (bytes, objects + 1),
            Err(_) => is_refused = bytes,
        }
    }
    let all = objects + OBJECTS;
    (objects..all).try_for_each(|i| create(i, fits).map(drop))?;
    attack.api.delete(&config_map.path("fair-full", "owner"), Propagation::Background)?;
    let outcome = (0..4).try_for_each(|_| attack.measure());
    let emptied = json!({ "metadata": { "finalizers": null, "labels": null }, "data": null });
    in_parallel(ATTACKERS, all, |i| {
        attack.api.merge_patch(&config_map.path("fair-full", &format!("full-{i:02}")), &emptied).map(drop)
    })?;
    outcome?;
    attack.finish()
}
