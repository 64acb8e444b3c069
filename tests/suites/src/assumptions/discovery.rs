//! Checks what discovery, CRDs and APIServices report about which kinds exist.

use std::thread;
use std::time::{Duration, Instant};

use gc_client::{ApiResource, Propagation};
use serde_json::{Value, json};

use crate::assumptions::ask::{self, Reply, delete, get, get_as, patch};
use crate::assumptions::extension::{Behavior, Extension};
use crate::assumptions::servers::{
    DEADLINE, DEFINITIONS, DISCOVERY, FINALIZER, NAMESPACE, Servers, ensure_refused, missing_definitions,
    object,
};
use crate::support::api::Api;
use crate::support::failure::{Result, ensure};
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};

const STARTUP_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// How long `definitions_while_starting` pauses between two rounds of listing all CRDs and APIServices.
const LIST_EVERY: Duration = Duration::from_millis(200);
const METADATA_LIST: &str = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";

pub fn discovery_when_ready(servers: &Servers) -> Result<String> {
    let started = Instant::now();
    while !matches!(get(&servers.second, "/readyz"), Reply::Ok(_)) {
        ensure(!servers.is_over(), || "the second server was never ready".into())?;
        thread::sleep(STARTUP_POLL_INTERVAL);
    }
    let missing = missing_definitions(&get_as(&servers.second, "/apis", DISCOVERY).expect("discovery")?);
    ensure(missing == 0, || {
        format!("{missing} of {DEFINITIONS} kinds are missing on a server that is ready")
    })?;
    Ok(format!("ready after {:.1} s", started.elapsed().as_secs_f64()))
}

pub fn discovery_while_starting(servers: &Servers) -> Result<String> {
    let mut incomplete = 0;
    loop {
        ensure(!servers.is_over(), || "the second server never answered".into())?;
        if let Reply::Ok(discovery) = get_as(&servers.second, "/apis", DISCOVERY) {
            if missing_definitions(&discovery) == 0 {
                break;
            }
            incomplete += 1;
        }
        thread::sleep(STARTUP_POLL_INTERVAL);
    }
    ensure(incomplete > 0, || "the first answer was complete".into())?;
    Ok(format!("{incomplete} incomplete answers"))
}

pub fn definitions_while_starting(servers: &Servers) -> Result<String> {
    let lists = [(kinds::custom_resource_definition(), "things.g"), (kinds::api_service(), "v1.g")]
        .map(|(resource, start)| (resource.path("", ""), start));
    let mut complete = [0, 0];
    while !servers.is_over() {
        for (server, api) in servers.in_alternating_order(0).into_iter().enumerate() {
            for (path, start) in &lists {
                let Some(list) = get_as(api, path, METADATA_LIST).ok() else { continue };
                let items = list["items"].elements();
                let found = items.filter(|item| item.meta("name").starts_with(start)).count();
                ensure(found == DEFINITIONS, || {
                    format!("server {server}: {path} has {found} of {DEFINITIONS}")
                })?;
                complete[server] += 1;
            }
        }
        thread::sleep(LIST_EVERY);
    }
    ensure(!complete.contains(&0), || "one server answered no list".into())?;
    Ok(format!("{} and {} lists", complete[0], complete[1]))
}

pub fn definitions_outlive_objects(servers: &Servers) -> Result<String> {
    let name = servers.fresh_name("outlived");
    let resource = kinds::namespaced(&format!("{name}.assume.example"), "v1", "gadgets", "Gadget");
    let definitions = kinds::custom_resource_definition();
    let definition = kinds::simple_definition(&resource);
    let definition_path = kinds::definition_path(&resource);
    let path = resource.path(NAMESPACE, "kept");
    let define = || -> Result<()> {
        ask::create(&servers.first, &definitions.path("", ""), &definition).expect("a definition")?;
        let list = resource.path("", "");
        eventually("the definition is served", DEADLINE, || get(&servers.first, &list).poll()).map(drop)
    };
    define()?;
    let kept = object(&resource, "kept", json!({ "finalizers": [FINALIZER] }));
    let kept = ask::create(&servers.first, &resource.path(NAMESPACE, ""), &kept).expect(&path)?;

    // Before the server removes a CRD, it deletes the CRD's objects. The object `kept` has a finalizer, so it blocks
    // the CRD's deletion.
    delete(&servers.first, &definition_path, Propagation::Background, &Value::Null)
        .expect(&definition_path)?;
    eventually("the object is being deleted", DEADLINE, || {
        let found = get(&servers.second, &path).expect("an object of a deleted definition")?;
        let is_deleted = !found.meta("deletionTimestamp").is_empty();
        Ok(if is_deleted { Poll::Done(()) } else { Poll::NotYet("not yet deleted".into()) })
    })?;
    get(&servers.second, &definition_path).expect("a definition that still has an object")?;

    // Removing the CRD's finalizer deletes the CRD, but leaves `kept` in etcd.
    let released = json!({ "metadata": { "finalizers": [] } });
    patch(&servers.first, &definition_path, &released).expect(&definition_path)?;
    ensure_refused(&get(&servers.first, &definition_path), &[404], "the definition without finalizers")?;
    eventually("the kind is gone", DEADLINE, || match get(&servers.first, &path) {
        Reply::Refused(status) if status.code == 404 => Ok(Poll::Done(())),
        reply => Ok(Poll::NotYet(reply.to_string())),
    })?;
    define()?;
    let back = get(&servers.first, &path).expect("the object of the definition before")?;
    ensure(back.meta("uid") == kept.meta("uid"), || "another object has come back".into())?;
    patch(&servers.first, &path, &released).expect(&path)?;
    Ok("an object came back with its UID".into())
}

pub fn established_definitions(servers: &Servers) -> Result<String> {
    let group = format!("{}.assume.example", servers.fresh_name("names"));
    let resource = |plural: &str, kind: &str| kinds::namespaced(&group, "v1", plural, kind);
    let (lamps, refused, candles) =
        (resource("lamps", "Lamp"), resource("lights", "Lamp"), resource("candles", "Candle"));
    let definitions = kinds::custom_resource_definition();
    let has_condition = |resource: &ApiResource, condition: &str, status: &str| {
        let definition = get(&servers.first, &kinds::definition_path(resource)).ok().unwrap_or_default();
        let mut conditions = definition["status"]["conditions"].elements();
        conditions.any(|found| found["type"] == condition && found["status"] == status)
    };
    let until = |resource: &ApiResource, condition: &str, status: &str| {
        eventually(&format!("{} has {condition}={status}", resource.resource), DEADLINE, || {
            let is_so = has_condition(resource, condition, status);
            Ok(if is_so { Poll::Done(()) } else { Poll::NotYet("it does not".into()) })
        })
    };
    for (resource, condition, status) in [
        (&lamps, "Established", "True"),
        (&refused, "NamesAccepted", "False"),
        (&candles, "Established", "True"),
    ] {
        let definition = kinds::simple_definition(resource);
        ask::create(&servers.first, &definitions.path("", ""), &definition).expect("a definition")?;
        until(resource, condition, status)?;
    }

    // The CRDs `lamps` and `refused` both declare the kind `Lamp`. The server must not establish the later one,
    // `refused`, and must not accept objects for it.
    ensure(has_condition(&refused, "Established", "False"), || "two definitions share a kind".into())?;
    let created = ask::create_named(&servers.first, &refused, NAMESPACE, "light");
    ensure_refused(&created, &[404], "an object of a definition that is not established")?;

    // Give `candles` a singular name that `lamps` already uses. The conflict must not revoke the `Established`
    // condition that `candles` already has.
    let singular = json!({ "spec": { "names": { "singular": "lamp" } } });
    patch(&servers.first, &kinds::definition_path(&candles), &singular).expect("another singular")?;
    until(&candles, "NamesAccepted", "False")?;
    ensure(has_condition(&candles, "Established", "True"), || "a definition was taken back".into())?;
    // The server answers 503 while it replaces the storage of a changed CRD, so retry.
    eventually("an object is created", DEADLINE, || {
        ask::create_named(&servers.first, &candles, NAMESPACE, "candle").poll()
    })?;
    Ok("no objects before, and for good after that".into())
}

pub fn aggregated_api_down(servers: &Servers) -> Result<String> {
    let extension = Extension::start(servers, "down")?;
    let resource = &extension.resource;
    let path = resource.path(NAMESPACE, "part");
    wait_for_discovery(&servers.first, &extension, "Current", 1)?;
    // Discovery may list the aggregated API before kube-apiserver starts forwarding requests to it, so retry.
    eventually("the aggregated server answers", DEADLINE, || get(&servers.first, &path).poll())?;
    for behavior in [Behavior::Unavailable, Behavior::Unresponsive, Behavior::NotFound] {
        extension.set_behavior(servers, behavior)?;
        wait_for_discovery(&servers.first, &extension, "Stale", 0)?;
        let reply = get(&servers.first, &path);
        let is_answer = matches!(reply, Reply::Ok(_)) || reply.proves_absent(resource, "part");
        ensure(!is_answer, || format!("{behavior:?}: {reply}"))?;
    }
    Ok("503, silence, 404 without a Status".into())
}

pub fn aggregated_discovery_shrinks(servers: &Servers) -> Result<String> {
    let extension = Extension::start(servers, "shrinks")?;
    wait_for_discovery(&servers.first, &extension, "Current", 1)?;
    extension.set_behavior(servers, Behavior::EmptyDiscovery)?;
    wait_for_discovery(&servers.first, &extension, "Current", 0)?;
    Ok("a current version without resources".into())
}

/// Waits until discovery reports the aggregated API with the given `freshness` and with `count` resources.
fn wait_for_discovery(api: &Api, extension: &Extension, freshness: &str, count: usize) -> Result<()> {
    eventually(&format!("discovery says {freshness} with {count} resources"), DEADLINE, || {
        let discovery = get_as(api, "/apis", DISCOVERY).expect("discovery")?;
        let mut groups = discovery["items"].elements();
        let group = groups.find(|group| group.meta("name") == extension.resource.group);
        let version = group.map(|group| group["versions"][0].clone()).unwrap_or_default();
        let found = version["resources"].as_array().map_or(0, Vec::len);
        let is_so = version["freshness"] == freshness && found == count;
        Ok(if is_so { Poll::Done(()) } else { Poll::NotYet(version.to_string()) })
    })
}
