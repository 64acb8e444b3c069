//! The environment of a scenario: its namespace, its objects, and the collector.

use std::path::{Path, PathBuf};
use std::time::Duration;

use gc_client::ApiResource;
use serde_json::{Value, json};

use crate::api::{Api, Policy};
use crate::collector::{Collector, Duty, Launcher, WORKERS, eventually_while_running};
use crate::e2e::object::{Draft, Object, State};
use crate::failure::Failure;
use crate::kinds;
use crate::poll::{self, Poll};
use crate::rig::Audit;

/// A finalizer that only the tests remove.
pub const HOLD: &str = "article.example/hold";

/// The timeout of each wait. Collection usually takes milliseconds, but slow machines and back-off need a margin.
pub const DEADLINE: Duration = Duration::from_secs(60);

/// The environment of a scenario.
pub struct World<'s> {
    api: Api,
    kubeconfig: PathBuf,
    launcher: &'s mut Launcher,
    collector: &'s mut Option<Collector>,
    namespace: String,
    /// How many garbage objects ("canaries") [`World::catch_up`] has created.
    canaries: u32,
    /// The paths of objects that need explicit cleanup: cluster-scoped objects, which are not deleted with the
    /// namespace, and objects with finalizers, which would block its deletion.
    leftovers: Vec<String>,
    other_namespaces: Vec<String>,
    audit_log: PathBuf,
}

impl<'s> World<'s> {
    /// Creates the environment and its namespace.
    pub fn new(
        api: Api,
        kubeconfig: PathBuf,
        launcher: &'s mut Launcher,
        collector: &'s mut Option<Collector>,
        namespace: &str,
        audit_log: PathBuf,
    ) -> Result<World<'s>, Failure> {
        api.create_namespace(namespace)?;
        let (leftovers, other_namespaces) = (Vec::new(), Vec::new());
        let namespace = namespace.into();
        Ok(World {
            api,
            kubeconfig,
            launcher,
            collector,
            namespace,
            canaries: 0,
            leftovers,
            other_namespaces,
            audit_log,
        })
    }

    /// Creates a second namespace, for owner references between namespaces.
    pub fn second_namespace(&mut self) -> Result<String, Failure> {
        let name = format!("{}-second", self.namespace);
        self.api.create_namespace(&name)?;
        self.other_namespaces.push(name.clone());
        Ok(name)
    }

    /// A client with the permissions of an administrator.
    pub fn api(&self) -> &Api {
        &self.api
    }

    /// The kubeconfig of an administrator.
    pub fn kubeconfig(&self) -> &Path {
        &self.kubeconfig
    }

    /// The DELETE requests of all collectors since the start of the suite, including those of earlier scenarios.
    pub fn audit(&self) -> Result<Audit, Failure> {
        Audit::read(&self.audit_log, 0)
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
        Draft::new(&self.api, &mut self.leftovers, resource, namespace, name)
    }

    /// Creates a CustomResourceDefinition, and waits until the resource is served.
    pub fn define(&mut self, resource: &ApiResource, definition: &Value) -> Result<(), Failure> {
        self.leftovers.push(kinds::definition_path(resource));
        self.api.define(resource, definition)
    }

    /// Registers the object at the URL path `path` for deletion after the scenario. Objects from [`World::object`] and
    /// [`World::define`] do not need this call.
    pub fn remove_at_the_end(&mut self, path: String) {
        self.leftovers.push(path);
    }

    /// The state of an object, or `None` if it was deleted or replaced.
    pub fn state(&self, object: &Object) -> Result<Option<State>, Failure> {
        let found = self.api.get(&object.path)?.map(|value| State::of(&value));
        Ok(found.filter(|state| state.uid == object.uid))
    }

    pub fn delete(&self, object: &Object, policy: Policy) -> Result<(), Failure> {
        if self.api.delete(&object.path, policy)? {
            return Ok(());
        }
        Err(Failure::new(format!("{object} was gone before it was deleted")))
    }

    /// Removes the finalizer [`HOLD`] from an object, and keeps all others.
    pub fn release(&self, object: &Object) -> Result<(), Failure> {
        // Retry on a conflict, because the collector may remove its own finalizer between the read and the write.
        poll::eventually(&format!("{object} is released"), DEADLINE, || {
            let Some(state) = self.state(object)? else {
                return Err(Failure::new(format!("{object} was gone before its finalizer was removed")));
            };
            let finalizers: Vec<&String> = state.finalizers.iter().filter(|name| *name != HOLD).collect();
            let metadata = json!({ "resourceVersion": state.resource_version, "finalizers": finalizers });
            Ok(match self.api.merge_patch(&object.path, &json!({ "metadata": metadata })) {
                Ok(_) => Poll::Done(()),
                Err(failure) if failure.is_conflict() => Poll::NotYet(failure.to_string()),
                Err(failure) => return Err(failure),
            })
        })
    }

    /// Replaces the owner references of an object.
    pub fn set_owners(&self, object: &Object, references: &[Value]) -> Result<(), Failure> {
        let patch = json!({ "metadata": { "uid": object.uid, "ownerReferences": references } });
        match self.api.merge_patch(&object.path, &patch)? {
            Some(_) => Ok(()),
            None => Err(Failure::new(format!("{object} was gone before it got its owners"))),
        }
    }
}

/// Checks what the collector does.
impl World<'_> {
    /// Polls until a condition is true. Fails after [`DEADLINE`], or if the collector exits.
    pub fn eventually<T>(
        &mut self,
        what: &str,
        mut look: impl FnMut(&Api) -> Result<Poll<T>, Failure>,
    ) -> Result<T, Failure> {
        eventually_while_running(self.collector, what, DEADLINE, || look(&self.api))
    }

    /// Waits until the object's state satisfies the predicate `is`. Fails if the object disappears.
    pub fn becomes(
        &mut self,
        object: &Object,
        what: &str,
        is: impl Fn(&State) -> bool,
    ) -> Result<(), Failure> {
        self.eventually(&format!("{object} {what}"), |api| {
            let found = api.get(&object.path)?.map(|value| State::of(&value));
            match found.filter(|state| state.uid == object.uid) {
                None => Err(Failure::new(format!("{object} is gone; expected: {what}"))),
                Some(state) if is(&state) => Ok(Poll::Done(())),
                Some(state) => Ok(Poll::NotYet(state.to_string())),
            }
        })
    }

    /// Waits until all `objects` are deleted.
    pub fn all_gone(&mut self, objects: &[&Object]) -> Result<(), Failure> {
        for object in objects {
            self.eventually(&format!("{object} is gone"), |api| {
                let found = api.get(&object.path)?.map(|value| State::of(&value));
                let there = found.filter(|state| state.uid == object.uid);
                Ok(there.map_or(Poll::Done(()), |state| Poll::NotYet(state.to_string())))
            })?;
        }
        Ok(())
    }

    /// Lets the collector catch up with [`World::settle`], then checks that `objects` exist and are not being deleted.
    pub fn all_stay(&mut self, objects: &[&Object]) -> Result<(), Failure> {
        self.settle()?;
        self.exist(objects)
    }

    /// Checks that `objects` exist now and are not being deleted.
    pub fn exist(&self, objects: &[&Object]) -> Result<(), Failure> {
        for object in objects {
            match self.state(object)? {
                None => return Err(Failure::new(format!("WRONG DELETE: {object} is gone"))),
                Some(state) if state.being_deleted => {
                    return Err(Failure::new(format!("WRONG DELETE: {object} is {state}")));
                }
                Some(_) => {}
            }
        }
        Ok(())
    }

    /// Waits until the collector has processed all earlier events for ConfigMaps and ClusterRoles. Each watch delivers
    /// events in order, so it is enough to create one garbage object of each kind and to wait for its deletion. This is
    /// done twice, because other work may still be queued when the first objects are deleted.
    ///
    /// To wait for events of another kind too, call [`World::catch_up`] first. To wait for a TTL controller, first
    /// create a finished job and wait until the controller deletes it.
    pub fn settle(&mut self) -> Result<(), Failure> {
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
    pub fn catch_up(&mut self, resource: &ApiResource, body: Value) -> Result<(), Failure> {
        let nobody = Object::nonexistent(resource, &self.namespace);
        self.canaries += 1;
        let name = format!("canary-{}", self.canaries);
        let canary = self.object(resource, &name).body(body).owner(&nobody).create()?;
        self.all_gone(&[&canary])
    }

    /// Waits for a Kubernetes Event about `object` with the given `reason`, and returns its message.
    pub fn event(&mut self, object: &Object, reason: &str) -> Result<String, Failure> {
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
    pub fn start_collector(&mut self) -> Result<(), Failure> {
        if self.collector.is_some() {
            return Err(Failure::new("a collector runs already"));
        }
        *self.collector = Some(self.launcher.start()?);
        Ok(())
    }

    /// Like [`World::start_collector`], but with only two workers. Cascades then take so long that a scenario can
    /// disrupt them, for example by killing the collector.
    pub fn start_slow_collector(&mut self) -> Result<(), Failure> {
        self.launcher.set_workers(2);
        let started = self.start_collector();
        self.launcher.set_workers(WORKERS);
        started
    }

    /// Like [`World::start_collector`], but runs the controllers that `duty` selects.
    pub fn start_for_duty(&mut self, duty: Duty) -> Result<(), Failure> {
        let duty = self.launcher.set_duty(duty);
        let started = self.start_collector();
        self.launcher.set_duty(duty);
        started
    }

    /// Starts an additional collector with `flags`, and waits until it is ready. The collector runs until the caller
    /// stops or drops it.
    pub fn start_instance(&mut self, flags: &[&str]) -> Result<Collector, Failure> {
        self.launcher.start_with(flags)
    }

    /// Starts an additional gc-daemon with `--dry-run`, and waits until it is ready.
    pub fn start_dry_run(&mut self) -> Result<Collector, Failure> {
        let duty = self.launcher.set_duty(Duty::Garbage);
        let started = self.start_instance(&["--dry-run"]);
        self.launcher.set_duty(duty);
        started
    }

    /// Starts a collector with the given `ulimit` options, for example `-n 256`. Does not wait until it is ready.
    pub fn spawn_collector_with_ulimit(&mut self, ulimit: &str) -> Result<(), Failure> {
        if self.collector.is_some() {
            return Err(Failure::new("a collector runs already"));
        }
        self.launcher.set_ulimit(ulimit);
        let collector = self.launcher.spawn();
        self.launcher.set_ulimit("");
        *self.collector = Some(collector?);
        Ok(())
    }

    /// Waits until the collector's response for `path` contains `text`, and returns the response. The HTTP status is
    /// ignored.
    pub fn wait_for_page(&mut self, path: &str, text: &str) -> Result<String, Failure> {
        let collector = self.collector.as_mut().ok_or_else(|| Failure::new("no collector runs"))?;
        poll::eventually(&format!("{path} says {text:?}"), DEADLINE, || {
            collector.check_alive()?;
            let page = collector.page(path).unwrap_or_else(|failure| failure.to_string());
            Ok(if page.contains(text) { Poll::Done(page) } else { Poll::NotYet(page) })
        })
    }

    /// Kills the collector with SIGKILL.
    pub fn kill_collector(&mut self) {
        if let Some(collector) = self.collector.take() {
            collector.kill();
        }
    }

    /// The sum of all samples of a metric whose labels contain `label`.
    pub fn metric(&self, name: &str, label: &str) -> Result<f64, Failure> {
        let collector = self.collector.as_ref().ok_or_else(|| Failure::new("no collector runs"))?;
        collector.metric(name, label)
    }
}

impl Drop for World<'_> {
    /// Deletes the objects in `leftovers` and the scenario's namespaces. Ignores errors, because a failed scenario may
    /// have left objects in any state. Does not wait, because a namespace stays `Terminating` unless a namespace
    /// controller runs.
    fn drop(&mut self) {
        for path in &self.leftovers {
            self.api.merge_patch(path, &json!({ "metadata": { "finalizers": null } })).ok();
            self.api.delete(path, Policy::Background).ok();
        }
        for namespace in self.other_namespaces.iter().chain([&self.namespace]) {
            self.api.delete(&kinds::namespace().path("", namespace), Policy::Background).ok();
        }
    }
}
