//! A scenario that deletes three owners, each with a different propagation policy, and checks what happens to their
//! dependents.
//!
//! For each policy there are two ConfigMaps, an owner and a child. The child has `blockOwnerDeletion: true` and the
//! finalizer `article.example/hold`. The scenario runs against any API server with a garbage collector, simulated or
//! real. If all checks pass, it prints six lines:
//!
//! ```text
//! foreground: child terminating
//! foreground: owner retained by blocking child
//! background: owner absent
//! background: child terminating with finalizer
//! orphan: owner absent
//! orphan: child ownerReferences removed
//! ```
//!
//! Finally, the scenario removes the children's finalizers. It checks that the foreground and background children are
//! deleted, and that the orphaned child stays.

use std::io::Write;
use std::thread;
use std::time::{Duration, Instant};

use gc_client::wire::Parts;
use gc_client::{
    ApiResource, Client, DeleteOptions, Error, Method, ObjectMeta, PatchType, Propagation, Request, Writer,
};
use serde_json::{Value, json};

/// The finalizer that blocks the removal of each child until the end of the scenario.
pub const HOLD: &str = "article.example/hold";

/// The time between two reads of an object.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How many times an object is read to check that its state does not change.
const STABLE_READS: u32 = 10;

/// Why the scenario failed: a request and its error, or the expected and the actual state of an object.
pub type ExperimentError = Box<dyn std::error::Error>;

/// Runs the whole scenario within `timeout`. Creates the namespace if necessary. The six ConfigMaps must not exist yet,
/// and are deleted at the end.
///
/// Writes each of the six lines in the module's documentation to `out` as soon as its check has passed.
///
/// # Errors
///
/// Returns the first check or request that failed. The ConfigMaps are then left in place for inspection.
pub fn run(
    client: &Client,
    namespace: &str,
    timeout: Duration,
    out: &mut dyn Write,
) -> Result<(), ExperimentError> {
    let writer = Writer::new(client.clone());
    let world =
        World { client, writer, namespace, config_maps: config_maps(), deadline: Instant::now() + timeout };
    world.create_namespace()?;
    for policy in ["foreground", "background", "orphan"] {
        world.create_pair(policy)?;
    }
    foreground(&world, out)?;
    background(&world, out)?;
    orphan(&world, out)?;
    release(&world)
}

fn foreground(world: &World<'_>, out: &mut dyn Write) -> Result<(), ExperimentError> {
    world.delete("foreground-owner", Propagation::Foreground)?;
    world.wait_for("foreground-child", "it is terminating, with its finalizer", is_held)?;
    writeln!(out, "foreground: child terminating")?;
    world.check_lasting("foreground-owner", "it waits for its child", |owner| {
        owner.is_some_and(|o| o.being_deleted && o.finalizers.iter().any(|f| f == "foregroundDeletion"))
    })?;
    writeln!(out, "foreground: owner retained by blocking child")?;
    Ok(())
}

fn background(world: &World<'_>, out: &mut dyn Write) -> Result<(), ExperimentError> {
    world.delete("background-owner", Propagation::Background)?;
    world.wait_for("background-owner", "it is absent", |owner| owner.is_none())?;
    writeln!(out, "background: owner absent")?;
    world.wait_for("background-child", "it is terminating, with its finalizer", is_held)?;
    writeln!(out, "background: child terminating with finalizer")?;
    Ok(())
}

fn orphan(world: &World<'_>, out: &mut dyn Write) -> Result<(), ExperimentError> {
    world.delete("orphan-owner", Propagation::Orphan)?;
    world.wait_for("orphan-owner", "it is absent", |owner| owner.is_none())?;
    writeln!(out, "orphan: owner absent")?;
    // The garbage collector removes the owner's `orphan` finalizer only after it has orphaned the dependents. So the
    // child's owner reference must be gone by now.
    world.check_lasting("orphan-child", "it has no ownerReferences and is not terminating", is_orphan)?;
    writeln!(out, "orphan: child ownerReferences removed")?;
    Ok(())
}

/// Removes the children's finalizers, and checks that only the orphaned child stays. Then deletes that child too.
fn release(world: &World<'_>) -> Result<(), ExperimentError> {
    for policy in ["foreground", "background", "orphan"] {
        world.release(&format!("{policy}-child"))?;
    }
    for gone in ["foreground-child", "foreground-owner", "background-child"] {
        world.wait_for(gone, "it is absent", |object| object.is_none())?;
    }
    world.check_lasting("orphan-child", "it stays without its owner", is_orphan)?;
    world.delete("orphan-child", Propagation::Background)?;
    world.wait_for("orphan-child", "it is absent", |object| object.is_none())
}

fn is_held(child: Option<&ObjectMeta>) -> bool {
    child.is_some_and(|c| c.being_deleted && c.finalizers == [HOLD])
}

fn is_orphan(child: Option<&ObjectMeta>) -> bool {
    child.is_some_and(|c| !c.being_deleted && c.owner_references.is_empty())
}

struct World<'a> {
    client: &'a Client,
    writer: Writer,
    namespace: &'a str,
    config_maps: ApiResource,
    deadline: Instant,
}

impl World<'_> {
    fn create_namespace(&self) -> Result<(), ExperimentError> {
        let body = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": self.namespace}});
        match self.post("/api/v1/namespaces", &body) {
            Ok(_) => Ok(()),
            Err(Error::Status(status)) if status.reason == "AlreadyExists" => Ok(()),
            Err(error) => Err(failed(&format!("create namespace {}", self.namespace), &error)),
        }
    }

    fn create_pair(&self, policy: &str) -> Result<(), ExperimentError> {
        let owner = format!("{policy}-owner");
        self.create(&json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": owner}}))?;
        let uid = self.read(&owner)?.map(|o| o.uid).unwrap_or_default();
        self.create(&json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {
            "name": format!("{policy}-child"),
            "finalizers": [HOLD],
            "ownerReferences": [
                {"apiVersion": "v1", "kind": "ConfigMap", "name": owner, "uid": uid, "blockOwnerDeletion": true},
            ],
        }}))
    }

    fn create(&self, object: &Value) -> Result<(), ExperimentError> {
        let path = self.config_maps.path(self.namespace, "");
        self.post(&path, object)
            .map_err(|error| failed(&format!("create {}", object["metadata"]["name"]), &error))
    }

    fn post(&self, path: &str, body: &Value) -> Result<(), Error> {
        let body = body.to_string();
        let (accept, content_type) = ("application/json", "application/json");
        let request =
            Request { method: Method::POST, path, accept, content_type, body: body.as_bytes(), audit_id: "" };
        self.writer.send_ok(&request).map(|_| ())
    }

    /// Deletes the object at its current version, and retries with the new version after a conflict.
    fn delete(&self, name: &str, propagation_policy: Propagation) -> Result<(), ExperimentError> {
        loop {
            let Some(object) = self.read(name)? else { return Ok(()) };
            let options = DeleteOptions {
                uid: &object.uid,
                resource_version: &object.resource_version,
                propagation_policy,
            };
            match self.writer.delete(&self.config_maps, self.namespace, name, &options) {
                Ok(()) => return Ok(()),
                Err(Error::Status(status)) if status.code == 409 && Instant::now() < self.deadline => {}
                Err(error) => return Err(failed(&format!("delete {name}"), &error)),
            }
        }
    }

    fn release(&self, name: &str) -> Result<(), ExperimentError> {
        let body = br#"[{"op":"remove","path":"/metadata/finalizers"}]"#;
        let World { writer, config_maps, namespace, .. } = self;
        let patched = writer.patch(config_maps, namespace, name, PatchType::Json, body, Parts::Metadata);
        patched.map(|_| ()).map_err(|error| failed(&format!("release {name}"), &error))
    }

    /// Returns `None` if the server says that the object does not exist.
    fn read(&self, name: &str) -> Result<Option<ObjectMeta>, ExperimentError> {
        match self.client.read(&self.config_maps, self.namespace, name) {
            Ok(object) => Ok(Some(object)),
            Err(Error::Status(status)) if status.proves_absent(&self.config_maps, name) => Ok(None),
            Err(error) => Err(failed(&format!("read {name}"), &error)),
        }
    }

    fn wait_for(
        &self,
        name: &str,
        expected: &str,
        holds: impl Fn(Option<&ObjectMeta>) -> bool,
    ) -> Result<(), ExperimentError> {
        loop {
            let object = self.read(name)?;
            if holds(object.as_ref()) {
                return Ok(());
            }
            if Instant::now() >= self.deadline {
                return Err(unexpected("not in time", name, expected, object.as_ref()));
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// Checks that `holds` is true for the object now and for the next half second. That is long enough, because a
    /// garbage collector that wrongly deletes or patches an object usually does so at once.
    fn check_lasting(
        &self,
        name: &str,
        expected: &str,
        holds: impl Fn(Option<&ObjectMeta>) -> bool,
    ) -> Result<(), ExperimentError> {
        for _ in 0..STABLE_READS {
            let object = self.read(name)?;
            if !holds(object.as_ref()) {
                return Err(unexpected("not for long", name, expected, object.as_ref()));
            }
            thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }
}

fn failed(doing: &str, error: &Error) -> ExperimentError {
    format!("{doing}: {error}").into()
}

fn unexpected(when: &str, name: &str, expected: &str, found: Option<&ObjectMeta>) -> ExperimentError {
    let found = found.map_or("no such object".into(), |object| {
        let owners: Vec<String> =
            object.owner_references.iter().map(|o| format!("{}/{}", o.kind, o.name)).collect();
        let state = if object.being_deleted { "terminating" } else { "alive" };
        format!("{state}, finalizers {:?}, owners {owners:?}", object.finalizers)
    });
    format!("{when}: {name}: {expected}; found: {found}").into()
}

/// The ConfigMap resource, as discovery returns it.
pub fn config_maps() -> ApiResource {
    ApiResource {
        group: String::new(),
        version: "v1".into(),
        resource: "configmaps".into(),
        kind: "ConfigMap".into(),
        namespaced: true,
        preferred: true,
        can_delete: true,
        can_list: true,
        can_watch: true,
    }
}
