//! The environment of a scenario: its namespace, its objects, and the collector.

use std::borrow::Borrow;
use std::time::Duration;

use gc_client::{ApiResource, Propagation};
use serde_json::{Value, json};

use crate::e2e::cluster::Cluster;
pub use crate::e2e::object::HOLD;
use crate::e2e::object::{Draft, Object, State};
use crate::support::api::Api;
use crate::support::collector::{Collector, Duty, Settings, Supervisor};
use crate::support::failure::{Failure, Result, ensure};
use crate::support::flags::E2e;
use crate::support::kinds;
use crate::support::poll::{self, Poll};
use crate::support::rig::Audit;

/// The timeout of each wait. Collection usually takes milliseconds, but slow machines and back-off need a margin.
pub const DEADLINE: Duration = Duration::from_secs(60);

/// The environment of a scenario.
pub struct World<'s> {
    flags: &'s E2e,
    cluster: &'s Cluster,
    supervisor: &'s mut Supervisor,
    namespace: String,
    /// How many garbage objects ("canaries") [`World::catch_up`] has created.
    canaries: u32,
    /// The paths of objects that need explicit cleanup: cluster-scoped objects, which are not deleted with the
    /// namespace, and objects with finalizers, which would block its deletion.
    leftovers: Vec<String>,
    other_namespaces: Vec<String>,
}

impl<'s> World<'s> {
    /// Creates the environment and its namespace.
    pub fn new(
        flags: &'s E2e,
        cluster: &'s Cluster,
        supervisor: &'s mut Supervisor,
        namespace: String,
    ) -> Result<World<'s>> {
        cluster.create_namespace(&namespace)?;
        let (leftovers, other_namespaces) = (Vec::new(), Vec::new());
        Ok(World { flags, cluster, supervisor, namespace, canaries: 0, leftovers, other_namespaces })
    }

    /// Creates a second namespace, for owner references between namespaces.
    pub fn second_namespace(&mut self) -> Result<String> {
        let name = format!("{}-second", self.namespace);
        self.cluster.create_namespace(&name)?;
        self.other_namespaces.push(name.clone());
        Ok(name)
    }

    /// A client with the permissions of an administrator.
    pub fn api(&self) -> &Api {
        &self.cluster.api
    }

    /// The cluster in which the scenario runs.
    pub fn cluster(&self) -> &Cluster {
        self.cluster
    }

    /// The command line of the suite.
    pub fn flags(&self) -> &E2e {
        self.flags
    }

    /// The DELETE requests of all collectors since the start of the suite, including those of earlier scenarios.
    pub fn audit(&self) -> Result<Audit> {
        Audit::read(&self.cluster.as_rig()?.audit_log(), 0)
    }

    /// The scenario's namespace.
    pub fn namespace(&self) -> &str {
        &self.namespace
    }
}

/// Creates, reads and changes objects.
impl World<'_> {
    /// Returns a builder for a ConfigMap.
    pub fn config_map(&mut self, name: &str) -> Draft<'_> {
        self.object(&kinds::config_map(), name)
    }

    /// Returns a builder for an object. Names of cluster-scoped objects are prefixed with the scenario's namespace, so
    /// that scenarios do not conflict.
    pub fn object(&mut self, resource: &ApiResource, name: &str) -> Draft<'_> {
        let (namespace, name) = if resource.namespaced {
            (self.namespace.clone(), name.to_owned())
        } else {
            (String::new(), format!("{}-{name}", self.namespace))
        };
        Draft::new(&self.cluster.api, &mut self.leftovers, resource, namespace, name)
    }

    /// Returns a builder for an object whose owner has never existed.
    pub fn garbage(&mut self, resource: &ApiResource, name: &str) -> Draft<'_> {
        let nobody = Object::nonexistent(resource, &self.namespace);
        self.object(resource, name).owner(&nobody)
    }

    /// Creates the objects in the YAML text `manifests`, and deletes them after the scenario.
    pub fn create_manifests(&mut self, manifests: &str) -> Result<()> {
        self.leftovers.extend(self.cluster.api.create_manifests(manifests)?);
        Ok(())
    }

    /// Creates a CustomResourceDefinition, and waits until the resource is served.
    pub fn define(&mut self, resource: &ApiResource, definition: &Value) -> Result<()> {
        self.api().create_definition(definition)?;
        self.leftovers.push(kinds::definition_path(resource));
        self.api().wait_until_served(resource)
    }

    /// Registers the object at the URL path `path` for deletion after the scenario. Objects from [`World::object`] and
    /// [`World::define`] do not need this call.
    pub fn remove_at_the_end(&mut self, path: String) {
        self.leftovers.push(path);
    }

    pub fn delete(&self, object: &Object, policy: Propagation) -> Result<()> {
        let existed = self.api().delete(&object.path, policy)?;
        ensure(existed, || format!("{object} was gone before it was deleted"))
    }

    /// Removes the finalizer [`HOLD`] from an object, and keeps all others.
    pub fn release(&self, object: &Object) -> Result<()> {
        // Retry on a conflict, because the collector may remove its own finalizer between the read and the write.
        poll::eventually(&format!("{object} is released"), DEADLINE, || {
            let Some(state) = object.state(self.api())? else {
                return Err(Failure::new(format!("{object} was gone before its finalizer was removed")));
            };
            let finalizers: Vec<&String> = state.finalizers.iter().filter(|name| *name != HOLD).collect();
            let metadata = json!({ "resourceVersion": state.resource_version, "finalizers": finalizers });
            Ok(match self.api().merge_patch(&object.path, &json!({ "metadata": metadata })) {
                Ok(_) => Poll::Done(()),
                Err(failure) if failure.is_conflict() => Poll::NotYet(failure.to_string()),
                Err(failure) => return Err(failure),
            })
        })
    }

    /// Replaces the owner references of an object.
    pub fn set_owners(&self, object: &Object, references: &[Value]) -> Result<()> {
        let patch = json!({ "metadata": { "uid": object.uid, "ownerReferences": references } });
        self.api().patch_existing(&object.path, &patch)
    }
}

/// Checks what the collector does.
impl World<'_> {
    /// Polls until a condition is true. Fails after [`DEADLINE`], or if the collector exits.
    pub fn eventually<T>(&mut self, what: &str, mut look: impl FnMut(&Api) -> Result<Poll<T>>) -> Result<T> {
        self.supervisor.eventually(what, DEADLINE, || look(&self.cluster.api))
    }

    /// Waits until the object's state satisfies the predicate `is`. Fails if the object disappears.
    pub fn becomes(&mut self, object: &Object, what: &str, is: impl Fn(&State) -> bool) -> Result<()> {
        self.eventually(&format!("{object} {what}"), |api| match object.state(api)? {
            None => Err(Failure::new(format!("{object} is gone; expected: {what}"))),
            Some(state) if is(&state) => Ok(Poll::Done(())),
            Some(state) => Ok(Poll::NotYet(state.to_string())),
        })
    }

    /// Waits until all `objects` are deleted.
    pub fn all_gone(&mut self, objects: &[impl Borrow<Object>]) -> Result<()> {
        for object in objects.iter().map(Borrow::<Object>::borrow) {
            self.eventually(&format!("{object} is gone"), |api| {
                Ok(object.state(api)?.map_or(Poll::Done(()), |state| Poll::NotYet(state.to_string())))
            })?;
        }
        Ok(())
    }

    /// Calls [`World::settle`], then checks that `objects` exist and are not being deleted.
    pub fn all_stay(&mut self, objects: &[impl Borrow<Object>]) -> Result<()> {
        self.settle()?;
        self.exist(objects)
    }

    /// Checks that `objects` exist now and are not being deleted.
    pub fn exist(&self, objects: &[impl Borrow<Object>]) -> Result<()> {
        for object in objects.iter().map(Borrow::<Object>::borrow) {
            let state = object.state(self.api())?;
            let state = state.ok_or_else(|| Failure::new(format!("WRONG DELETE: {object} is gone")))?;
            ensure(!state.being_deleted, || format!("WRONG DELETE: {object} is {state}"))?;
        }
        Ok(())
    }

    /// Waits until the collector has processed all earlier events for ConfigMaps and ClusterRoles. Each watch delivers
    /// events in order, so it is enough to create one garbage object of each kind and to wait for its deletion. This is
    /// done twice, because other work may still be queued when the first objects are deleted.
    ///
    /// To wait for events of another kind too, call [`World::catch_up`] first. To wait for a TTL controller, first
    /// create a finished job and wait until the controller deletes it.
    pub fn settle(&mut self) -> Result<()> {
        for _ in 0..2 {
            for resource in [kinds::config_map(), kinds::cluster_role()] {
                self.catch_up(&resource, json!({}))?;
            }
        }
        Ok(())
    }

    /// Waits until the garbage collector has seen all earlier events for `resource`. To detect this, creates an object
    /// whose owner does not exist, and waits until the collector deletes the object. `body` has any other fields that
    /// the object needs, such as a Pod's spec.
    pub fn catch_up(&mut self, resource: &ApiResource, body: Value) -> Result<()> {
        self.canaries += 1;
        let name = format!("canary-{}", self.canaries);
        let canary = self.garbage(resource, &name).body(body).create()?;
        self.all_gone(&[&canary])
    }

    /// Waits for a Kubernetes Event about `object` with the given `reason`, and returns its message.
    pub fn event(&mut self, object: &Object, reason: &str) -> Result<String> {
        // Events about cluster-scoped objects are in the namespace `default`.
        let namespace = if object.namespace.is_empty() { "default" } else { &object.namespace };
        let selector = format!("involvedObject.uid%3D{}%2Creason%3D{reason}", object.uid);
        let path = format!("{}?fieldSelector={selector}", kinds::event().path(namespace, ""));
        self.eventually(&format!("an event {reason} about {object}"), |api| {
            let events = api.get(&path)?.unwrap_or_default();
            let message = events["items"][0]["message"].as_str().map(str::to_owned);
            Ok(message.map_or_else(|| Poll::NotYet("no such event".into()), Poll::Done))
        })
    }
}

/// Starts and stops the collector.
impl World<'_> {
    /// Starts a collector and waits until it is ready. Fails if one is already running, as in the scenarios that share
    /// a collector.
    pub fn start_collector(&mut self) -> Result<()> {
        self.start_collector_with(|_| {})
    }

    /// Like [`World::start_collector`], with changed settings.
    pub fn start_collector_with(&mut self, change: impl FnOnce(&mut Settings)) -> Result<()> {
        ensure(self.supervisor.collector.is_none(), || "a collector runs already".into())?;
        self.supervisor.collector = Some(self.supervisor.launcher.start_with(change)?);
        Ok(())
    }

    /// Like [`World::start_collector`], but with only two workers. Cascades then take so long that a scenario can
    /// disrupt them, for example by killing the collector.
    pub fn start_slow_collector(&mut self) -> Result<()> {
        self.start_collector_with(|settings| settings.workers = 2)
    }

    /// Starts a collector with `flags`, and waits until it is ready. Unlike with [`World::start_collector`], the caller
    /// owns this collector, and can run several at once.
    pub fn start_instance(&mut self, flags: &[&str]) -> Result<Collector> {
        self.supervisor.launcher.start_with(|settings| settings.add_flags(flags))
    }

    /// Like [`World::start_instance`], but runs only the garbage collector, with `--dry-run`.
    pub fn start_dry_run(&mut self) -> Result<Collector> {
        self.supervisor.launcher.start_with(|settings| {
            settings.duty = Duty::Garbage;
            settings.add_flags(&["--dry-run"]);
        })
    }

    /// Starts a collector with the given `ulimit` options, for example `-n 256`. Does not wait until it is ready.
    pub fn spawn_collector_with_ulimit(&mut self, ulimit: &'static str) -> Result<()> {
        ensure(self.supervisor.collector.is_none(), || "a collector runs already".into())?;
        self.supervisor.collector = Some(self.supervisor.launcher.spawn_with(|it| it.ulimit = Some(ulimit))?);
        Ok(())
    }

    /// Waits until the page `path` of `instance` contains `text`. Fails if a response has a status other than 200.
    pub fn wait_for_instance_page(&mut self, instance: &Collector, path: &str, text: &str) -> Result<()> {
        self.eventually(&format!("{path} says {text:?}"), |_| {
            let page = instance.page(path)?;
            Ok(if page.contains(text) { Poll::Done(()) } else { Poll::NotYet(page) })
        })
    }

    /// Waits until the collector's page `path` contains `text`, and returns the page. Ignores the HTTP status.
    pub fn wait_for_page(&mut self, path: &str, text: &str) -> Result<String> {
        let collector = self.supervisor.running()?;
        poll::eventually(&format!("{path} says {text:?}"), DEADLINE, || {
            collector.process.check_alive()?;
            let page = collector.page(path).unwrap_or_else(|failure| failure.to_string());
            Ok(if page.contains(text) { Poll::Done(page) } else { Poll::NotYet(page) })
        })
    }

    /// Kills the collector with SIGKILL.
    pub fn kill_collector(&mut self) {
        self.supervisor.kill();
    }

    /// Sums the samples of the collector's metric `name` that have `label`, such as `code="429"`.
    pub fn metric(&mut self, name: &str, label: &str) -> Result<f64> {
        self.supervisor.running()?.metric(name, label)
    }
}

impl Drop for World<'_> {
    /// Deletes the objects in `leftovers` and the scenario's namespaces. Ignores errors, because a failed scenario may
    /// have left objects in any state. Does not wait, because a namespace stays `Terminating` unless a namespace
    /// controller runs.
    fn drop(&mut self) {
        let definitions = kinds::custom_resource_definition().path("", "");
        for path in &self.leftovers {
            // Without its finalizer, a terminating definition would leave its objects in etcd.
            if !path.starts_with(&definitions) {
                self.api().merge_patch(path, &json!({ "metadata": { "finalizers": null } })).ok();
            }
            self.api().delete(path, Propagation::Background).ok();
        }
        for namespace in self.other_namespaces.iter().chain([&self.namespace]) {
            self.api().delete(&kinds::namespace().path("", namespace), Propagation::Background).ok();
        }
    }
}
