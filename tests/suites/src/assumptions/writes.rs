//! Checks what protects an object from a wrong delete or patch: preconditions, UIDs, resourceVersions and finalizers.

use std::thread;

use gc_client::{ApiResource, Error, OwnerReferenceRef, Propagation, Request};
use gc_tests::encode::{EncodeMeta, full_object};
use hashbrown::HashMap;
use serde_json::{Value, json};

use crate::assumptions::ask::{self, Reply, delete, get, patch, patch_as, put, version_of};
use crate::assumptions::extension::start_webhook;
use crate::assumptions::servers::{
    CreatedObject, DEADLINE, DISCOVERY, FINALIZER, NAMESPACE, Servers, ensure_refused, object, widgets,
};
use crate::support::api::Api;
use crate::support::failure::{Failure, Result, ensure};
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};

/// The number of races between a delete and a patch, for each kind.
const RACES: usize = 15;
/// A UID that no object has.
const OTHER_UID: &str = "00000000-0000-4000-8000-000000000000";
const JSON_PATCH: &str = "application/json-patch+json";
const STRATEGIC: &str = "application/strategic-merge-patch+json";

/// Resources that each have a separate deletion code path in kube-apiserver.
fn kinds_with_own_deletion() -> [ApiResource; 6] {
    [
        kinds::config_map(),
        widgets(),
        kinds::pod(),
        kinds::service(),
        kinds::namespace(),
        kinds::custom_resource_definition(),
    ]
}

/// The UID and the resourceVersion of an object.
fn identity(object: &Value) -> Value {
    json!({ "uid": object.meta("uid"), "resourceVersion": object.meta("resourceVersion") })
}

fn label(value: &str) -> Value {
    json!({ "labels": { "changed": value } })
}

pub fn delete_preconditions(servers: &Servers) -> Result<String> {
    for resource in kinds_with_own_deletion() {
        let made = servers.create(&resource, Value::Null)?;
        let changed = made.patch(&servers.first, &label("once"))?;
        refuses_deletes(servers, &made, &changed)?;
        for round in 0..RACES {
            race(servers, &resource, round)?;
        }
    }
    Ok(format!("{} kinds, {RACES} races each", kinds_with_own_deletion().len()))
}

/// Checks that both servers reject a DELETE with a stale resourceVersion or a wrong UID, and then deletes the object.
/// `made` is the object as it was created. `current` is its current state, or a replacement with the same name.
fn refuses_deletes(servers: &Servers, made: &CreatedObject, current: &Value) -> Result<()> {
    let other = json!({ "uid": OTHER_UID, "resourceVersion": current.meta("resourceVersion") });
    for policy in Propagation::ALL {
        for (preconditions, whose) in
            [(identity(&made.value), "a former object"), (other.clone(), "another UID")]
        {
            for (api, server) in [(&servers.first, "first"), (&servers.second, "second")] {
                let reply = delete(api, &made.path, policy, &preconditions);
                let what = || format!("{server} server, {policy:?} delete of {} as {whose}", made.path);
                ensure_refused(&reply, &[409], &what())?;
            }
        }
    }
    is_untouched(servers, made, current)?;
    // Retry on a conflict, because kube-apiserver itself updates objects of some kinds after their creation.
    eventually(&format!("{} can be deleted as it is", made.path), DEADLINE, || {
        let now = made.get(&servers.first)?;
        match delete(&servers.second, &made.path, Propagation::Background, &identity(&now)) {
            reply if reply.is_refused_with(&[409]) => Ok(Poll::NotYet(reply.to_string())),
            reply => reply.expect(&made.path).map(|_| Poll::Done(())),
        }
    })
}

fn is_untouched(servers: &Servers, made: &CreatedObject, current: &Value) -> Result<()> {
    let now = made.get(&servers.first)?;
    let fields = ["uid", "deletionTimestamp", "labels", "finalizers", "ownerReferences"];
    let changed = fields.iter().find(|field| now["metadata"][field] != current["metadata"][field]);
    ensure(changed.is_none(), || format!("{changed:?} of {} has changed", made.path))
}

/// Races a DELETE against a PATCH with the same preconditions, on different servers. At most one request may succeed.
fn race(servers: &Servers, resource: &ApiResource, round: usize) -> Result<()> {
    let made = servers.create(resource, Value::Null)?;
    let [one, other] = servers.in_alternating_order(round);
    let preconditions = identity(&made.value);
    let mut metadata = preconditions.clone();
    metadata["labels"] = json!({ "changed": "in a race" });
    let (patched, deleted) = thread::scope(|scope| {
        let patching = scope.spawn(|| patch(one, &made.path, &json!({ "metadata": metadata })));
        let deleted = delete(other, &made.path, Propagation::Background, &preconditions);
        (patching.join(), deleted)
    });
    let both = matches!((patched, deleted), (Ok(Reply::Ok(_)), Reply::Ok(_)));
    ensure(!both, || format!("{} was changed and deleted by the same resourceVersion", made.path))
}

pub fn on_a_stale_server(servers: &Servers) -> Result<String> {
    let resources = kinds_with_own_deletion();
    let mut made = Vec::new();
    for resource in &resources {
        made.push((servers.create(resource, Value::Null)?, servers.create(resource, with_owner())?));
    }
    // List each resource, so that the second server's watch cache has the objects before it becomes stale.
    for resource in &resources {
        ask::list(&servers.second, &resource.path("", ""))?;
    }
    servers.while_second_is_stale(|| {
        for (to_delete, to_patch) in &made {
            let changed = to_delete.patch(&servers.first, &label("late"))?;
            let cached = format!("{}?resourceVersion=0", to_delete.path);
            let cached = get(&servers.second, &cached).expect(&cached)?;
            ensure(version_of(&cached) < version_of(&changed), || {
                format!("the watch cache already has the change of {}", to_delete.path)
            })?;
            refuses_deletes(servers, to_delete, &changed)?;
            let changed = to_patch.patch(&servers.first, &label("late"))?;
            refuses_patches(servers, to_patch, &changed)?;
        }
        Ok::<(), Failure>(())
    })?;
    replaced_on_a_stale_server(servers)?;
    Ok(format!("{} kinds", resources.len()))
}

/// Deletes and recreates an object while the second server's watch cache is stale. A DELETE with the preconditions of
/// the old object must not delete the new one.
fn replaced_on_a_stale_server(servers: &Servers) -> Result<()> {
    for resource in [kinds::config_map(), widgets()] {
        let made = servers.create(&resource, Value::Null)?;
        // List the resource, so that the second server's watch cache has the old object before it becomes stale.
        ask::list(&servers.second, &resource.path("", ""))?;
        servers.while_second_is_stale(|| {
            made.delete(&servers.first, Propagation::Background)?;
            let again =
                ask::create_named(&servers.first, &resource, NAMESPACE, &made.name).expect(&made.path)?;
            refuses_deletes(servers, &made, &again)
        })?;
    }
    Ok(())
}

pub fn patch_preconditions(servers: &Servers) -> Result<String> {
    for resource in kinds_with_own_deletion() {
        let made = servers.create(&resource, with_owner())?;
        let changed = made.patch(&servers.first, &label("once"))?;
        refuses_patches(servers, &made, &changed)?;
    }
    Ok(format!("{} kinds", kinds_with_own_deletion().len()))
}

/// Metadata with an owner reference, which the patches in [`refuses_patches`] try to remove.
fn with_owner() -> Value {
    json!({ "ownerReferences": [{ "apiVersion": "v1", "kind": "ConfigMap", "name": "o", "uid": "o" }] })
}

/// Like [`refuses_deletes`], for merge patches, JSON patches and strategic merge patches.
fn refuses_patches(servers: &Servers, made: &CreatedObject, current: &Value) -> Result<()> {
    // Custom resources reject every strategic merge patch with 415.
    let is_custom = current["kind"] == widgets().kind;
    let remove_owner = |api: &Api, mut metadata: Value| {
        metadata["ownerReferences"] = json!([{ "$patch": "delete", "uid": "o" }]);
        patch_as(api, &made.path, STRATEGIC, &json!({ "metadata": metadata }))
    };
    let mut of_other = identity(current);
    of_other["uid"] = OTHER_UID.into();
    let only_uid = json!({ "uid": OTHER_UID });
    for (preconditions, whose) in [
        (identity(&made.value), "a former object"),
        (of_other, "another UID"),
        (only_uid, "only another UID"),
    ] {
        let mut metadata = preconditions.clone();
        metadata["finalizers"] = json!([]);
        let mut operations = vec![test("uid", &metadata["uid"])];
        if let Some(version) = metadata.get("resourceVersion") {
            operations
                .push(json!({ "op": "replace", "path": "/metadata/resourceVersion", "value": version }));
        }
        operations.push(json!({ "op": "add", "path": "/metadata/finalizers", "value": [FINALIZER] }));
        let merge = json!({ "metadata": metadata });
        for (api, server) in [(&servers.first, "first"), (&servers.second, "second")] {
            let what = |kind| format!("{server} server, {kind} patch of {} as {whose}", made.path);
            ensure_refused(&patch(api, &made.path, &merge), &[409, 422], &what("merge"))?;
            let reply = patch_as(api, &made.path, JSON_PATCH, &json!(operations));
            ensure_refused(&reply, &[409, 422], &what("JSON"))?;
            let codes: &[u16] = if is_custom { &[415] } else { &[409, 422] };
            ensure_refused(&remove_owner(api, preconditions.clone()), codes, &what("strategic merge"))?;
        }
    }
    is_untouched(servers, made, current)?;
    if !is_custom {
        // The same patch must succeed with the right UID. This proves that the server rejected the patches above
        // because of their preconditions.
        let now = remove_owner(&servers.second, json!({ "uid": current.meta("uid") })).expect(&made.path)?;
        ensure(now["metadata"]["ownerReferences"].is_null(), || {
            format!("{} still has its owner", made.path)
        })?;
    }
    let patch_now = json!({ "metadata": { "uid": current.meta("uid"), "labels": { "changed": "last" } } });
    patch(&servers.second, &made.path, &patch_now)
        .expect(&format!("patch of {} as it is", made.path))
        .map(drop)
}

pub fn uids(servers: &Servers) -> Result<String> {
    // Include Leases, because a PUT can create them, which might let a client choose the UID.
    for resource in [kinds::config_map(), widgets(), kinds::lease()] {
        let made = servers.create(&resource, json!({ "uid": OTHER_UID }))?;
        ensure(made.value.meta("uid") != OTHER_UID, || format!("{} has a chosen UID", made.path))?;
        let mut stolen = made.value.clone();
        stolen["metadata"]["uid"] = OTHER_UID.into();
        let what = format!("PUT of {} with another UID", made.path);
        ensure_refused(&put(&servers.second, &made.path, &stolen), &[409, 422], &what)?;

        let name = servers.fresh_name("put");
        let path = resource.path(NAMESPACE, &name);
        let chosen = object(&resource, &name, json!({ "uid": OTHER_UID }));
        put(&servers.first, &path, &chosen);
        let apply = format!("{path}?fieldManager=assumptions");
        patch_as(&servers.first, &apply, "application/apply-patch+yaml", &chosen);
        let has_chosen = get(&servers.first, &path).ok().is_some_and(|found| found.meta("uid") == OTHER_UID);
        ensure(!has_chosen, || format!("{path} has a chosen UID"))?;
    }
    let count = each_uid_belongs_to_one_resource(&servers.first)?;
    Ok(format!("{count} objects"))
}

/// Checks that no UID is listed twice, and returns the number of UIDs. Skips Events, because two API groups serve the
/// same Event objects. The collector does not watch Events.
fn each_uid_belongs_to_one_resource(api: &Api) -> Result<usize> {
    let mut found: HashMap<String, String> = HashMap::new();
    for root in ["/api", "/apis"] {
        let discovery = ask::get_as(api, root, DISCOVERY).expect("discovery")?;
        for path in listable(&discovery) {
            let Some(list) = get(api, &path).ok() else { continue };
            for item in list["items"].elements() {
                let uid = item.meta("uid");
                let before = found.insert(uid.to_owned(), path.clone()).filter(|_| !uid.is_empty());
                ensure(before.is_none(), || format!("{uid} is in {path} and in {before:?}"))?;
            }
        }
    }
    Ok(found.len())
}

/// The collection path of each listable resource in its preferred version. Skips `events`, and the hundreds of test
/// resources named `things`.
fn listable(discovery: &Value) -> Vec<String> {
    let mut paths = Vec::new();
    for group in discovery["items"].elements() {
        let name = group.meta("name");
        let mut seen = Vec::new();
        for version in group["versions"].elements() {
            let version_name = version["version"].text();
            for resource in version["resources"].elements() {
                let plural = resource["resource"].text();
                let has_list =
                    resource["verbs"].as_array().is_some_and(|verbs| verbs.contains(&"list".into()));
                if has_list && !seen.contains(&plural) && !matches!(plural, "events" | "things") {
                    seen.push(plural);
                    paths.push(kinds::namespaced(name, version_name, plural, "").path("", ""));
                }
            }
        }
    }
    paths
}

pub fn object_versions(servers: &Servers) -> Result<String> {
    let reference = |uid| json!({ "apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": uid });
    let changes = [
        json!({ "ownerReferences": [reference("a")] }),
        json!({ "ownerReferences": [reference("a"), reference("b")] }),
        json!({ "ownerReferences": [reference("b")] }),
        json!({ "finalizers": [FINALIZER] }),
        json!({ "finalizers": [FINALIZER, "assume.example/second"] }),
        json!({ "finalizers": ["assume.example/second", FINALIZER] }),
    ];
    for resource in [kinds::config_map(), widgets()] {
        let made = servers.create(&resource, Value::Null)?;
        let mut last = version_of(&made.value);
        for change in &changes {
            let changed = made.patch(&servers.first, change)?;
            ensure(version_of(&changed) > last, || format!("the same version after {change}"))?;
            last = version_of(&changed);
        }
        made.delete(&servers.first, Propagation::Foreground)?;
        let deleted = made.get(&servers.second)?;
        ensure(version_of(&deleted) > last, || "the same version after a delete".into())?;
    }
    Ok(format!("{} changes of 2 kinds", changes.len() + 1))
}

pub fn deletion_is_final(servers: &Servers) -> Result<String> {
    for resource in [kinds::config_map(), widgets()] {
        let made = servers.create(&resource, json!({ "finalizers": [FINALIZER] }))?;
        made.delete(&servers.first, Propagation::Background)?;
        let more = json!({ "metadata": { "finalizers": [FINALIZER, "assume.example/new"] } });
        let reply = patch(&servers.second, &made.path, &more);
        ensure_refused(&reply, &[422], "a new finalizer on a deleted object")?;

        let alive = json!({ "deletionTimestamp": null, "deletionGracePeriodSeconds": null });
        patch(&servers.first, &made.path, &json!({ "metadata": alive }));
        let mut alive = made.get(&servers.first)?;
        alive["metadata"]["deletionTimestamp"] = Value::Null;
        alive["metadata"]["labels"] = json!({ "changed": "to life" });
        put(&servers.first, &made.path, &alive);
        let now = made.get(&servers.first)?;
        ensure(!now.meta("deletionTimestamp").is_empty(), || format!("{} came back to life", made.path))?;

        let reply = ask::create_named(&servers.second, &resource, NAMESPACE, &made.name);
        ensure_refused(&reply, &[409], "an object with the name of one that is being deleted")?;
    }
    Ok("patches, PUT and POST".into())
}

pub fn deletion_policies(servers: &Servers) -> Result<String> {
    for resource in [kinds::config_map(), widgets()] {
        for (policy, finalizer) in
            [(Propagation::Orphan, "orphan"), (Propagation::Foreground, "foregroundDeletion")]
        {
            let made = servers.create(&resource, Value::Null)?;
            made.delete(&servers.first, policy)?;
            has_finalizers(servers, &made, &[finalizer])?;
            is_gone_without_finalizers(servers, &made)?;
        }
        // If a terminating object is deleted again, the new propagation policy replaces the previous one. The server
        // updates the finalizers to match.
        let made = servers.create(&resource, json!({ "finalizers": [FINALIZER] }))?;
        for (policy, finalizers) in [
            (Propagation::Foreground, &[FINALIZER, "foregroundDeletion"][..]),
            (Propagation::Orphan, &[FINALIZER, "orphan"]),
            (Propagation::Background, &[FINALIZER]),
        ] {
            made.delete(&servers.first, policy)?;
            has_finalizers(servers, &made, finalizers)?;
        }
        is_gone_without_finalizers(servers, &made)?;
    }
    Ok("the last DELETE decides".into())
}

pub fn background_delete_refused(servers: &Servers) -> Result<String> {
    for resource in [kinds::config_map(), widgets()] {
        for (finalizer, policy) in
            [("orphan", Propagation::Orphan), ("foregroundDeletion", Propagation::Foreground)]
        {
            let made = servers.create(&resource, json!({ "finalizers": [finalizer] }))?;
            let reply = delete(&servers.first, &made.path, Propagation::Background, &identity(&made.value));
            ensure_refused(&reply, &[409], &format!("delete of {} with {finalizer}", made.path))?;
            let only_uid = json!({ "uid": made.value.meta("uid") });
            delete(&servers.first, &made.path, Propagation::Background, &only_uid).expect(&made.path)?;
            // With both the UID and the resourceVersion as preconditions, a DELETE succeeds if its propagation policy
            // matches the object's finalizer. This is how gc-daemon deletes such objects (D10).
            let made = servers.create(&resource, json!({ "finalizers": [finalizer] }))?;
            delete(&servers.first, &made.path, policy, &identity(&made.value)).expect(&made.path)?;
            is_gone_without_finalizers(servers, &made)?;
        }
    }
    Ok("409 with the current version, success without it or with the policy that the finalizer names".into())
}

/// If an admission webhook rejects a request, the server responds with the webhook's status code. Therefore a DELETE
/// can return 404 for an object that still exists.
pub fn refused_with_404(servers: &Servers) -> Result<String> {
    let config_maps = kinds::config_map();
    let client = start_webhook(config_maps.clone())?;
    let webhook = webhook("refused-with-404", "DELETE", &json!({ "refused": "yes" }), &client);
    let webhooks = kinds::validating_webhook_configuration().path("", "");
    ask::create(&servers.first, &webhooks, &webhook).expect("a webhook")?;
    eventually("a deletion is refused", DEADLINE, || {
        let made = servers.create(&config_maps, json!({ "labels": { "refused": "yes" } }))?;
        match delete(&servers.first, &made.path, Propagation::Background, &identity(&made.value)) {
            Reply::Ok(_) => Ok(Poll::NotYet("the webhook is not called yet".into())),
            reply => {
                let name = made.value.meta("name");
                ensure(reply.proves_absent(&config_maps, name), || format!("{}: {reply}", made.path))?;
                made.get(&servers.first).map(|_| Poll::Done(()))
            }
        }
    })?;
    Ok("a 404 with the name of the object, which still exists".into())
}

/// A ValidatingWebhookConfiguration for each `operation` on a ConfigMap with `labels`. `client` is its `clientConfig`.
fn webhook(name: &str, operation: &str, labels: &Value, client: &Value) -> Value {
    let mut configuration = object(&kinds::validating_webhook_configuration(), name, Value::Null);
    configuration["webhooks"] = json!([{
        "name": "refuse.assume.example",
        "clientConfig": client,
        "rules": [{ "apiGroups": [""], "apiVersions": ["v1"], "operations": [operation], "resources": ["configmaps"] }],
        "objectSelector": { "matchLabels": labels },
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }]);
    configuration
}

fn has_finalizers(servers: &Servers, made: &CreatedObject, expected: &[&str]) -> Result<()> {
    let now = made.get(&servers.second)?;
    let found = &now["metadata"]["finalizers"];
    ensure(*found == json!(expected), || format!("{}: finalizers {found}, not {expected:?}", made.path))
}

fn is_gone_without_finalizers(servers: &Servers, made: &CreatedObject) -> Result<()> {
    made.patch(&servers.first, &json!({ "finalizers": [] }))?;
    ensure_refused(&get(&servers.second, &made.path), &[404], &format!("{} without finalizers", made.path))
}

pub fn strategic_merge(servers: &Servers) -> Result<String> {
    // The UID is the first letter of the name, so `b` and `b2` have the same UID.
    let reference =
        |name: &str| json!({ "apiVersion": "v1", "kind": "ConfigMap", "name": name, "uid": name.get(..1) });
    let owners = |names: &[&str]| names.iter().copied().map(reference).collect::<Vec<Value>>();
    let resources = [kinds::config_map(), kinds::pod(), kinds::service()];
    for resource in &resources {
        let before = json!({ "ownerReferences": owners(&["d", "b", "a", "a2", "c", "b2"]) });
        let made = servers.create(resource, before)?;
        for (gone, remain) in [
            (&["b", "b"][..], &["d", "a", "a2", "c"][..]),
            (&["unknown"], &["d", "a", "a2", "c"]),
            (&["c", "unknown", "d"], &["a", "a2"]),
        ] {
            let change: Value = gone.iter().map(|uid| json!({ "$patch": "delete", "uid": uid })).collect();
            let body = json!({ "metadata": { "uid": made.value.meta("uid"), "ownerReferences": change } });
            let changed = patch_as(&servers.second, &made.path, STRATEGIC, &body).expect(&made.path)?;
            let found = &changed["metadata"]["ownerReferences"];
            ensure(*found == json!(owners(remain)), || format!("without {gone:?}: {found}"))?;
        }
    }
    keeps_binary_text(servers)?;
    Ok(format!("{} kinds", resources.len()))
}

/// A protobuf client can store text that is not valid UTF-8. A strategic merge patch preserves such text, but a JSON
/// patch does not.
fn keeps_binary_text(servers: &Servers) -> Result<()> {
    const BINARY: [u8; 3] = [0xFF, 0xFE, 0x80];
    let owner = OwnerReferenceRef {
        api_version: "v1",
        kind: "ConfigMap",
        name: "o",
        uid: "o",
        ..OwnerReferenceRef::default()
    };
    let strategic = json!({ "metadata": { "ownerReferences": [{ "$patch": "delete", "uid": "o" }] } });
    let json = json!([{ "op": "remove", "path": "/metadata/ownerReferences/0" }]);
    for (name, patch_type, patch, is_kept) in
        [("binary-a", STRATEGIC, strategic, true), ("binary-b", JSON_PATCH, json, false)]
    {
        let meta = EncodeMeta {
            api_version: "v1",
            kind: "ConfigMap",
            name,
            owner_references: &[owner],
            ..EncodeMeta::default()
        };
        // The protobuf encoding of the ConfigMap field `data: {k: BINARY}`.
        let data = [&[0x12, 8, 0x0A, 1, b'k', 0x12, 3][..], &BINARY].concat();
        let path = kinds::config_map().path(NAMESPACE, name);
        servers
            .first
            .create_protobuf(&kinds::config_map().path(NAMESPACE, ""), &full_object(&meta, &data))?;
        patch_as(&servers.second, &path, patch_type, &patch).expect(&path)?;
        let request = Request::get(&path, "application/vnd.kubernetes.protobuf");
        let stored = servers.first.client().send(&request)?.body;
        let has_binary = stored.windows(BINARY.len()).any(|bytes| bytes == BINARY);
        ensure(has_binary == is_kept, || format!("{path}: binary text after {patch_type}: {has_binary}"))?;
    }
    Ok(())
}

pub fn json_patch(servers: &Servers) -> Result<String> {
    let reference = |uid: &str| json!({ "apiVersion": "v1", "kind": "ConfigMap", "name": uid, "uid": uid });
    let owners = |uids: &[&str]| uids.iter().copied().map(reference).collect::<Vec<Value>>();
    let place = |index: usize| format!("ownerReferences/{index}");
    let remove = |index: usize| json!({ "op": "remove", "path": format!("/metadata/{}", place(index)) });
    let resources = kinds_with_own_deletion();
    for resource in &resources {
        let made = servers.create(resource, json!({ "ownerReferences": owners(&["d", "b", "a", "c"]) }))?;
        let uid = test("uid", &made.value["metadata"]["uid"]);
        let owner = |index: usize, uid: &str| test(&format!("{}/uid", place(index)), &uid.into());
        let send = |operations: Value| patch_as(&servers.second, &made.path, JSON_PATCH, &operations);
        let removed =
            send(json!([uid, owner(3, "c"), remove(3), owner(1, "b"), remove(1)])).expect(&made.path)?;
        let wrong = [
            (
                "after a test of another owner",
                json!([uid, owner(0, "d"), remove(0), owner(0, "d"), remove(0)]),
            ),
            ("at a place that does not exist", json!([uid, owner(2, "c"), remove(2)])),
        ];
        for (what, operations) in wrong {
            ensure_refused(&send(operations), &[422], &format!("removal from {} {what}", made.path))?;
        }
        let now = made.get(&servers.first)?;
        for object in [&removed, &now] {
            let found = &object["metadata"]["ownerReferences"];
            ensure(*found == json!(owners(&["d", "a"])), || format!("{} has the owners {found}", made.path))?;
        }
    }
    Ok(format!("{} kinds", resources.len()))
}

fn test(field: &str, value: &Value) -> Value {
    json!({ "op": "test", "path": format!("/metadata/{field}"), "value": value })
}

/// An empty dry-run patch reaches admission webhooks and changes nothing. `kubectl gc why` uses it to find out whether
/// a webhook prevents the removal of a finalizer.
pub fn dry_run(servers: &Servers) -> Result<String> {
    let label = json!({ "assume.example/refuse": "true" });
    let metadata = json!({ "finalizers": [FINALIZER], "labels": label });
    let made = servers.create(&kinds::config_map(), metadata)?;
    delete(&servers.first, &made.path, Propagation::Background, &identity(&made.value)).expect(&made.path)?;
    let before = made.get(&servers.first)?;
    let check = || servers.first.client().check_update(&kinds::config_map(), NAMESPACE, &made.name);
    check()?;
    let webhooks = kinds::validating_webhook_configuration();
    let webhook = webhook(&made.name, "UPDATE", &label, &json!({ "url": "https://127.0.0.1:1/" }));
    servers.first.create(&webhooks.path("", ""), &webhook)?;
    let refused = eventually("the webhook is called", DEADLINE, || match check() {
        Err(Error::Status(status)) if status.message.contains("webhook ") => Ok(Poll::Done(())),
        other => Ok(Poll::NotYet(format!("{other:?}"))),
    });
    servers.first.delete(&webhooks.path("", &made.name), Propagation::Background)?;
    refused?;
    let after = made.get(&servers.first)?;
    ensure(before == after, || format!("{before} has become {after}"))?;
    // Retry, because the server may keep calling the webhook briefly after it was unregistered.
    eventually(&format!("{} can be deleted", made.path), DEADLINE, || {
        patch(&servers.first, &made.path, &json!({ "metadata": { "finalizers": [] } })).poll()
    })?;
    Ok("an empty patch reaches the webhook, and changes nothing".into())
}
