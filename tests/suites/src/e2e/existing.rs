//! A cluster that belongs to somebody else. The tests must change only their own objects there, and leave none behind.
//!
//! The tests own all namespaces and cluster-scoped objects whose name or API group starts with [`PREFIX`]. They refuse a
//! cluster that already has such an object, so the cleanup cannot delete an object that existed before.

use std::thread;
use std::time::{Duration, Instant};

use gc_client::{ApiResource, Propagation};
use serde_json::{Value, json};

use crate::e2e::object::Object;
use crate::support::api::Api;
use crate::support::collector::Launcher;
use crate::support::failure::{Failure, Result, ensure};
use crate::support::interrupt;
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};

/// The start of the names of the tests' objects. The namespace with exactly this name exists during the whole run. It
/// contains the Lease, and keeps a second run from starting.
pub const PREFIX: &str = "gc-e2e";

/// How long garbage must stay to show that no collector runs. A collector needs milliseconds.
const GARBAGE_STAYS: Duration = Duration::from_secs(5);
/// How long the dry run may take to examine all objects.
const DRY_RUN_DEADLINE: Duration = Duration::from_secs(120);
/// How long the namespace controller may take to delete all namespaces of the tests.
const REMOVE_DEADLINE: Duration = Duration::from_secs(120);
const REMOVE_INTERVAL: Duration = Duration::from_secs(1);

/// The cluster-scoped resources of which the scenarios for existing clusters create objects.
const CLUSTER_SCOPED: [fn() -> ApiResource; 4] =
    [kinds::namespace, kinds::custom_resource_definition, kinds::cluster_role, kinds::cluster_role_binding];
/// The built-in namespaced resources whose objects can have finalizers in those scenarios.
const WITH_FINALIZERS: [fn() -> ApiResource; 5] =
    [kinds::config_map, kinds::secret, kinds::deployment, kinds::replica_set, kinds::pod];

/// The tests' objects in an existing cluster. Dropping this value calls [`Reservation::remove`].
pub struct Reservation {
    api: Api,
    needs_removal: bool,
}

impl Reservation {
    /// Checks that no object has a name with [`PREFIX`], and creates the namespace of the run.
    pub fn new(api: &Api) -> Result<Reservation> {
        let taken: Vec<String> = own_objects(api)?.iter().map(name).collect();
        ensure(taken.is_empty(), || {
            format!(
                "the tests need all names that start with {PREFIX}, but the cluster has {}; wait until the other run \
                 has ended, or delete these objects",
                taken.join(", ")
            )
        })?;
        api.create_namespace(PREFIX)?;
        Ok(Reservation { api: api.clone(), needs_removal: true })
    }

    /// Deletes all objects of the tests, and waits until they are gone. The first signal does not interrupt this.
    pub fn remove(&mut self) -> Result<()> {
        if !std::mem::take(&mut self.needs_removal) {
            return Ok(());
        }
        let start = Instant::now();
        loop {
            let problem = match delete_own_objects(&self.api) {
                Ok(left) if left.is_empty() => return Ok(()),
                Ok(left) => {
                    format!("{} still exist; check that the namespace controller runs", left.join(", "))
                }
                Err(failure) => failure.to_string(),
            };
            ensure(start.elapsed() < REMOVE_DEADLINE, || {
                format!("cannot remove the objects whose names start with {PREFIX}: {problem}")
            })?;
            thread::sleep(REMOVE_INTERVAL);
        }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        if let Err(failure) = self.remove() {
            eprintln!("error: {failure}");
        }
    }
}

/// Fails if another garbage collector runs, because the scenarios would pass without gc-daemon. Also fails if the
/// cluster has garbage, because gc-daemon collects in all namespaces. Needs the namespace [`PREFIX`].
pub fn check_is_idle(api: &Api, launcher: &mut Launcher) -> Result<()> {
    let mut dry_run = launcher.start_with(|settings| settings.add_flags(&["--dry-run"]))?;
    let config_maps = kinds::config_map();
    let nobody = Object::nonexistent(&config_maps, PREFIX).reference(false);
    api.create_owned(&config_maps, PREFIX, "garbage", &[nobody])?;
    interrupt::sleep(GARBAGE_STAYS)?;
    let (path, garbage) = (config_maps.path(PREFIX, "garbage"), format!("configmaps {PREFIX}/garbage"));
    eventually("a dry run examines all objects", DRY_RUN_DEADLINE, || {
        ensure(api.get(&path)?.is_some(), || {
            "another garbage collector runs in this cluster; add -garbage-collector-controller to --controllers of \
             kube-controller-manager and stop gc-daemon, or use a cluster of the tests' own"
                .into()
        })?;
        dry_run.process.check_alive()?;
        let is_done = dry_run.process.whole_log().contains(&garbage)
            && dry_run.metric("workqueue_depth", "name=\"garbage_collector")? == 0.0;
        Ok(if is_done { Poll::Done(()) } else { Poll::NotYet(dry_run.process.log_tail()) })
    })?;
    api.delete(&path, Propagation::Background)?;
    let log = dry_run.process.whole_log();
    match log.lines().find(|line| line.contains(" would ") && !line.contains(&garbage)) {
        None => Ok(()),
        Some(line) => Err(Failure::new(format!(
            "gc-daemon would change objects that do not belong to the tests; use a cluster without garbage \
             (`gc-daemon --dry-run` shows all of it):\n{line}"
        ))),
    }
}

/// Deletes the tests' objects. Returns the names of those that still existed.
fn delete_own_objects(api: &Api) -> Result<Vec<String>> {
    let objects = own_objects(api)?;
    for (resource, object) in &objects {
        if object["metadata"]["deletionTimestamp"].is_null() {
            api.delete(&resource.path("", object.meta("name")), Propagation::Background)?;
        } else {
            remove_finalizers(api, resource, object)?;
        }
    }
    if objects.is_empty() {
        // Events about cluster-scoped objects are in the namespace `default`.
        let events = api.list(&kinds::event().path("default", ""))?;
        for event in events.iter().filter(|it| is_own_name(it["involvedObject"]["name"].text())) {
            api.delete(&kinds::event().path("default", event.meta("name")), Propagation::Background)?;
        }
    }
    Ok(objects.iter().map(name).collect())
}

/// Removes the finalizers that a terminating `object` waits for. No garbage collector runs that would remove its own.
fn remove_finalizers(api: &Api, resource: &ApiResource, object: &Value) -> Result<()> {
    let (name, spec) = (object.meta("name"), &object["spec"]);
    let patch = json!({ "metadata": { "finalizers": null } });
    let (contents, namespace) = match resource.kind.as_str() {
        "Namespace" => (WITH_FINALIZERS.map(|resource| resource()).to_vec(), name),
        "CustomResourceDefinition" => {
            let (version, names) = (spec["versions"][0]["name"].text(), &spec["names"]);
            let defined = kinds::namespaced(spec["group"].text(), version, names["plural"].text(), "");
            (vec![defined], "")
        }
        _ => return api.merge_patch(&resource.path("", name), &patch).map(drop),
    };
    for resource in contents {
        let items = api.list(&resource.path(namespace, ""))?;
        for item in items.iter().filter(|item| item["metadata"]["finalizers"].is_array()) {
            api.merge_patch(&resource.path(item.meta("namespace"), item.meta("name")), &patch)?;
        }
    }
    Ok(())
}

fn own_objects(api: &Api) -> Result<Vec<(ApiResource, Value)>> {
    let mut own = Vec::new();
    for resource in CLUSTER_SCOPED.map(|resource| resource()) {
        let objects = api.list(&resource.path("", ""))?.into_iter();
        own.extend(objects.filter(|it| is_own_name(it.meta("name"))).map(|it| (resource.clone(), it)));
    }
    Ok(own)
}

/// The name of a CustomResourceDefinition is `RESOURCE.GROUP`, and the tests' groups end in `.example`.
fn is_own_name(name: &str) -> bool {
    let group = name.strip_suffix(".example").and_then(|name| name.split_once('.')).map(|(_, group)| group);
    group.unwrap_or(name).strip_prefix(PREFIX).is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
}

fn name((resource, object): &(ApiResource, Value)) -> String {
    format!("{}/{}", resource.resource, object.meta("name"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_with_the_prefix_are_deleted() {
        for own in ["gc-e2e", "gc-e2e-chain", "widgets.gc-e2e.example", "widgets.gc-e2e-held.example"] {
            assert!(is_own_name(own), "{own}");
        }
        for other in ["", "default", "my-gc-e2e", "gc-e2eish", "jobs.batch.volcano.sh", "a.gc-e2e.io"] {
            assert!(!is_own_name(other), "{other}");
        }
    }
}
