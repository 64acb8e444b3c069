//! One of the two servers, with its collector.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use gc_client::Propagation;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::differential::model::{
    Identity, Kind, OTHER_VERSION, Object, Place, Reference, Snapshot, Step, Uid, full_name,
};
use crate::differential::relics;
use crate::e2e::State;
use crate::support::api::Api;
use crate::support::collector::{Collector, Launcher, Program, Supervisor};
use crate::support::failure::{Doing, Failure, Result};
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::kubeconfig;
use crate::support::poll::{Poll, eventually};
use crate::support::proxy::Proxy;
use crate::support::rig::{Audit, Rig};

/// How long a collector may take to notice that a CRD was created or deleted. kube-controller-manager runs discovery
/// every 30 s, and then lists the new resources.
const DISCOVERED_DEADLINE: Duration = Duration::from_secs(75);
/// The maximum number of attempts for a patch that conflicts with writes by the collector. More conflicts in a row
/// indicate a bug.
const CONFLICTS_MAX: u32 = 50;
/// The default rate limit would slow down kube-controller-manager. This test compares results, not speed.
pub const NO_RATE_LIMIT: [&str; 2] = ["--kube-api-qps=10000", "--kube-api-burst=10000"];

/// A server and its collector. The fields are dropped in this order, so the collector stops before its server.
pub struct Side {
    /// The name of this side in error messages.
    pub name: &'static str,
    /// Holds the collector, except between a [`Step::Kill`] and the end of its burst.
    pub supervisor: Supervisor,
    histories: BTreeMap<String, Known>,
    /// Whether the kind Widget is defined, see [`Step::Undefine`].
    is_defined: bool,
    rig: Rig,
}

/// The objects that one history has created on this server, indexed by number and by UID.
#[derive(Default)]
struct Known {
    uids: BTreeMap<u32, String>,
    numbers: BTreeMap<String, u32>,
    identities: BTreeMap<u32, Identity>,
}

impl Side {
    /// Creates all CRDs and then starts the collector, so that its first discovery finds them.
    pub fn start(name: &'static str, rig: Rig, launcher: Launcher) -> Result<Side> {
        let api = rig.api();
        for kind in [Kind::Widget, Kind::Gadget] {
            define_kind(api, kind)?;
        }
        for (resource, definition) in relics::definitions() {
            api.define(&resource, &definition)?;
        }
        let mut supervisor = Supervisor::new(launcher);
        supervisor.launcher.settings.add_flags(&NO_RATE_LIMIT);
        supervisor.start()?;
        Ok(Side { name, supervisor, histories: BTreeMap::new(), is_defined: true, rig })
    }

    fn collector(&mut self) -> Result<&mut Collector> {
        self.supervisor.running().map_err(|failure| failure.context(self.name))
    }

    /// A client with the permissions of an administrator.
    pub fn api(&self) -> &Api {
        self.rig.api()
    }

    /// A new client with the user and the permissions of the collector.
    pub fn api_of_collector(&self) -> Result<Api> {
        Api::load(&self.kubeconfig_of_collector())
    }

    pub fn kubeconfig_of_collector(&self) -> PathBuf {
        self.rig.daemon_kubeconfig()
    }

    /// The path of a temporary file beside the server's logs.
    pub fn file(&self, name: &str) -> PathBuf {
        self.rig.dir().join(name)
    }

    /// Returns a proxy for the server, and a collector's kubeconfig that leads through it.
    pub fn start_proxy(&self) -> Result<(Proxy, PathBuf)> {
        let proxy = Proxy::start(self.rig.address(), 0)?;
        let kubeconfig = self.rig.dir().join("proxied.kubeconfig");
        kubeconfig::redirect(&self.rig.daemon_kubeconfig(), &kubeconfig, proxy.address)?;
        Ok((proxy, kubeconfig))
    }

    /// Replaces the collector by one that reaches the server through the returned proxy.
    pub fn restart_behind_proxy(&mut self) -> Result<Proxy> {
        let (proxy, kubeconfig) = self.start_proxy()?;
        self.supervisor.kill();
        self.supervisor.launcher.kubeconfig = kubeconfig;
        // As in an installation. Deletions with Orphan then use the orphan record.
        self.supervisor.launcher.settings.add_flags(&["--leader-elect"]);
        self.supervisor.start()?;
        Ok(proxy)
    }

    /// Starts kube-controller-manager, beside any collector that runs already.
    pub fn start_reference(&self, flags: &[&str]) -> Result<Collector> {
        self.start_another(
            Program::Reference(self.rig.reference()),
            "reference",
            self.rig.daemon_kubeconfig(),
            flags,
        )
    }

    /// The same for gc-daemon, with the orphan record.
    pub fn start_daemon(&self, daemon: &Path) -> Result<Collector> {
        self.start_collector(Some(daemon), self.rig.daemon_kubeconfig())
    }

    /// Starts `daemon`, or else the reference, with another kubeconfig.
    pub fn start_collector(&self, daemon: Option<&Path>, kubeconfig: PathBuf) -> Result<Collector> {
        match daemon {
            Some(daemon) => {
                self.start_another(Program::Daemon(daemon.into()), "daemon", kubeconfig, &["--leader-elect"])
            }
            None => {
                self.start_another(Program::Reference(self.rig.reference()), "reference", kubeconfig, &[])
            }
        }
    }

    fn start_another(
        &self,
        program: Program,
        name: &str,
        kubeconfig: PathBuf,
        flags: &[&str],
    ) -> Result<Collector> {
        let dir = self.rig.dir().join(name);
        std::fs::create_dir_all(&dir).doing(|| format!("cannot create {}", dir.display()))?;
        let mut launcher = Launcher::new(program, kubeconfig, &dir);
        launcher.settings.add_flags(flags);
        launcher.start()
    }

    /// The collector's writes so far.
    pub fn audit(&self) -> Result<Audit> {
        Audit::read(&self.rig.audit_log(), 0)
    }

    /// The location of the server's logs, followed by the last lines of the collector's log.
    pub fn logs(&self) -> String {
        let log = self.supervisor.log_tail();
        format!("{}: server's logs in {}\n{log}", self.name, self.rig.dir().display())
    }

    /// Returns an error if the server or the collector has exited.
    pub fn check_alive(&mut self) -> Result<()> {
        self.rig.apiserver.check_alive()?;
        self.collector()?.process.check_alive()
    }

    /// Whether all queues of the garbage collector are empty, and no attempt is under way. An attempt of
    /// kube-controller-manager that lasts into the next burst would mix the old state with the new one.
    pub fn is_idle(&mut self) -> Result<bool> {
        // This is a prefix of the label, and so selects all queues of the garbage collector.
        const QUEUES: &str = "name=\"garbage_collector";
        let collector = self.collector()?;
        let queued = collector.metric("workqueue_depth", QUEUES)?;
        let working_s = collector.metric("workqueue_unfinished_work_seconds", QUEUES)?;
        Ok(queued == 0.0 && working_s == 0.0)
    }

    /// Creates the namespaces of a history.
    pub fn begin(&mut self, history: &str) -> Result<()> {
        for place in [Place::One, Place::Two] {
            self.api().create_namespace(&place.namespace(history))?;
        }
        self.histories.insert(history.into(), Known::default());
        Ok(())
    }

    /// Deletes a history's remaining objects and its namespaces. No namespace controller runs, so the namespaces stay
    /// `Terminating`.
    pub fn end(&mut self, history: &str, left: &Snapshot) -> Result<()> {
        for object in left.values() {
            let path = object.identity.path(history);
            // Errors are ignored, because the collector may delete the object first.
            let nothing = json!({ "metadata": { "finalizers": null, "ownerReferences": null } });
            self.api().merge_patch(&path, &nothing).ok();
            self.api().delete(&path, Propagation::Background).ok();
        }
        self.histories.remove(history);
        [Place::One, Place::Two].into_iter().try_for_each(|place| self.end_namespace(history, place))
    }

    /// Deletes a namespace. Succeeds if the namespace is already terminating.
    fn end_namespace(&self, history: &str, place: Place) -> Result<()> {
        let path = kinds::namespace().path("", &place.namespace(history));
        unless_conflict(self.api().delete(&path, Propagation::Background))
    }

    /// The objects of all running histories.
    pub fn snapshots(&self) -> Result<BTreeMap<String, Snapshot>> {
        let mut all: BTreeMap<String, Snapshot> =
            self.histories.keys().map(|history| (history.clone(), Snapshot::new())).collect();
        for kind in Kind::ALL.into_iter().filter(|kind| self.is_defined || *kind != Kind::Widget) {
            for item in &self.api().list(&kind.resource().path("", ""))? {
                let Some(history) = history_of(kind, item) else { continue };
                let Some((known, snapshot)) = self.histories.get(&history).zip(all.get_mut(&history)) else {
                    continue;
                };
                let (number, object) = known.object(&history, item)?;
                snapshot.insert(number, object);
            }
        }
        Ok(all)
    }

    /// The number and the UID of each object that a history has created.
    pub fn uids(&self, history: &str) -> impl Iterator<Item = (&u32, &String)> {
        self.histories.get(history).into_iter().flat_map(|known| &known.uids)
    }

    /// Runs `kubectl gc preview delete` for the object `number`. Returns the numbers of the objects that would be
    /// deleted.
    pub fn preview(
        &self,
        program: &Path,
        history: &str,
        number: u32,
        policy: Propagation,
    ) -> Result<BTreeSet<u32>> {
        let unknown = || Failure::new(format!("{history} has no object {number}"));
        let known = self.histories.get(history).ok_or_else(unknown)?;
        let identity = known.identities.get(&number).ok_or_else(unknown)?;
        let resource = identity.kind.resource();
        let name = full_name(resource.namespaced, history, &identity.name);
        let mut command = Command::new(program);
        command.arg("--kubeconfig").arg(self.rig.admin_kubeconfig());
        command.args(["preview", "delete", &resource.to_string(), &name, "--output", "json"]);
        command.args(["--cascade", &format!("{policy:?}").to_lowercase()]);
        if resource.namespaced {
            command.args(["--namespace", &identity.place.namespace(history)]);
        }
        let output = command.output().doing(|| format!("cannot run {}", program.display()))?;
        let preview: Value = serde_json::from_slice(&output.stdout).map_err(|error| {
            Failure::new(format!("{command:?}: {error}: {}", String::from_utf8_lossy(&output.stderr)))
        })?;
        let deleted = preview["deleted"].elements().filter_map(|it| it["uid"].as_str());
        Ok(deleted.filter_map(|uid| known.numbers.get(uid).copied()).collect())
    }

    /// Executes a step. A step whose object was deleted or replaced has no effect, and is not an error.
    pub fn execute(&mut self, history: &str, step: &Step) -> Result<()> {
        match step {
            Step::Create { number, identity, owners, finalizers } => {
                self.create(history, *number, identity, owners, finalizers)
            }
            Step::Delete { number, policy } => {
                let Some((path, uid)) = self.find(history, *number) else { return Ok(()) };
                let mut options =
                    json!({ "apiVersion": "v1", "kind": "DeleteOptions", "preconditions": { "uid": uid } });
                if let Some(policy) = policy {
                    options["propagationPolicy"] = json!(format!("{policy:?}"));
                }
                unless_conflict(self.api().delete_with(&path, &options))
            }
            Step::Own { number, owners } => {
                let owners = self.owners(history, owners)?;
                self.patch(history, *number, json!({ "ownerReferences": owners }))
            }
            Step::Touch { number } => {
                // Use a new value each time, because a patch that changes nothing keeps the resourceVersion.
                let now = Timestamp::now().as_nanosecond().to_string();
                self.patch(history, *number, json!({ "labels": { "touched": now } }))
            }
            Step::Hold { number, finalizer } => {
                self.change_finalizers(history, *number, |names| names.push(finalizer.clone()))
            }
            Step::Release { number, finalizer } => {
                self.change_finalizers(history, *number, |names| names.retain(|name| name != finalizer))
            }
            Step::EndNamespace { place } => {
                self.end_namespace(history, *place)?;
                for kind in Kind::ALL.into_iter().filter(|kind| kind.is_namespaced()) {
                    // A DELETE on the collection path deletes all objects of the kind in this namespace.
                    self.api().delete(
                        &kind.resource().path(&place.namespace(history), ""),
                        Propagation::Background,
                    )?;
                }
                Ok(())
            }
            Step::Kill => {
                self.supervisor.kill();
                Ok(())
            }
            Step::Undefine => self.redefine(false),
            Step::Define => self.redefine(true),
        }
    }

    /// Creates or deletes the CRD of widgets, and waits until the collector notices. All histories share the CRD, so
    /// only the first call for each change has an effect.
    fn redefine(&mut self, is_defined: bool) -> Result<()> {
        if std::mem::replace(&mut self.is_defined, is_defined) == is_defined {
            return Ok(());
        }
        let resource = Kind::Widget.resource();
        let before = self.collector()?.watched()?;
        if is_defined {
            define_kind(self.api(), Kind::Widget)?;
        } else {
            self.api().undefine(&resource)?;
        }
        let collector = self.collector()?;
        eventually("the collector sees that resources have changed", DISCOVERED_DEADLINE, || {
            collector.process.check_alive()?;
            let has_changed = collector.watched()? != before;
            Ok(if has_changed { Poll::Done(()) } else { Poll::NotYet("not yet".into()) })
        })
    }

    fn create(
        &mut self,
        history: &str,
        number: u32,
        identity: &Identity,
        owners: &[Reference],
        finalizers: &[String],
    ) -> Result<()> {
        let resource = identity.kind.resource();
        let metadata = json!({
            "name": full_name(resource.namespaced, history, &identity.name),
            "ownerReferences": self.owners(history, owners)?,
            "finalizers": finalizers,
        });
        let namespace = identity.place.namespace(history);
        let created = match identity.kind {
            Kind::Claim => self.api().create(
                &resource.path(&namespace, ""),
                &json!({ "metadata": metadata, "spec": kinds::claim_spec() }),
            ),
            _ => self.api().create_bare(&resource, &namespace, &metadata),
        }?;
        let uid = created.meta("uid").to_owned();
        let known = self.known(history)?;
        known.uids.insert(number, uid.clone());
        known.numbers.insert(uid, number);
        known.identities.insert(number, identity.clone());
        Ok(())
    }

    fn known(&mut self, history: &str) -> Result<&mut Known> {
        let unknown = || Failure::new(format!("no history {history} is under way"));
        self.histories.get_mut(history).ok_or_else(unknown)
    }

    fn find(&self, history: &str, number: u32) -> Option<(String, String)> {
        let known = self.histories.get(history)?;
        Some((known.identities.get(&number)?.path(history), known.uids.get(&number)?.clone()))
    }

    fn owners(&mut self, history: &str, owners: &[Reference]) -> Result<Vec<Value>> {
        let known = self.known(history)?;
        let to_json = |reference: &Reference| {
            let uid = match reference.uid {
                Uid::Object(number) => known.uids.get(&number).cloned().unwrap_or_default(),
                Uid::Nobody(number) => Uid::of_nobody(number),
            };
            reference.to_json(history, &uid)
        };
        Ok(owners.iter().map(to_json).collect())
    }

    fn patch(&self, history: &str, number: u32, mut metadata: Value) -> Result<()> {
        let Some((path, uid)) = self.find(history, number) else { return Ok(()) };
        // The UID acts as a precondition, so that a new object with the same name is not patched.
        metadata["uid"] = json!(uid);
        unless_conflict(self.api().merge_patch(&path, &json!({ "metadata": metadata })))
    }

    fn change_finalizers(&self, history: &str, number: u32, change: impl Fn(&mut Vec<String>)) -> Result<()> {
        let Some((path, uid)) = self.find(history, number) else { return Ok(()) };
        for _ in 0..CONFLICTS_MAX {
            let mut state = State::of(&self.api().get(&path)?.unwrap_or_default());
            if state.uid != uid {
                return Ok(());
            }
            change(&mut state.finalizers);
            let patch = json!({ "resourceVersion": state.resource_version, "finalizers": state.finalizers });
            match self.api().merge_patch(&path, &json!({ "metadata": patch })) {
                Err(failure) if failure.is_conflict() => {}
                other => return other.map(|_| ()),
            }
        }
        Err(Failure::new(format!("{path} changed {CONFLICTS_MAX} times in a row")))
    }
}

impl Known {
    fn object(&self, history: &str, item: &Value) -> Result<(u32, Object)> {
        let metadata = &item["metadata"];
        let uid = metadata["uid"].text();
        let unknown = || Failure::new(format!("an object that no history made: {item}"));
        let number = *self.numbers.get(uid).ok_or_else(unknown)?;
        let reference = |value: &Value| Reference::from_json(history, value, self.uid(value["uid"].text()));
        let owners = metadata["ownerReferences"].elements().map(reference).collect();
        let identity = self.identities.get(&number).cloned().ok_or_else(unknown)?;
        let State { finalizers, being_deleted: deleting, .. } = State::of(item);
        Ok((number, Object { identity, owners, finalizers, deleting }))
    }

    fn uid(&self, uid: &str) -> Uid {
        match self.numbers.get(uid) {
            Some(number) => Uid::Object(*number),
            None => Uid::Nobody(uid.rsplit('-').next().and_then(|n| n.parse().ok()).unwrap_or_default()),
        }
    }
}

/// The name of the history that created an object. It is the prefix of the object's namespace, or of the object's name
/// if the object is cluster-scoped.
fn history_of(kind: Kind, item: &Value) -> Option<String> {
    let field = if kind.is_namespaced() { "namespace" } else { "name" };
    let (history, _) = item["metadata"][field].as_str()?.rsplit_once('-')?;
    Some(history.to_owned())
}

/// Treats 409 Conflict as success. The server returns it if the object was replaced by another one with the same name,
/// or if a namespace is already terminating.
fn unless_conflict<T>(result: Result<T>) -> Result<()> {
    match result {
        Err(failure) if failure.is_conflict() => Ok(()),
        other => other.map(drop),
    }
}

/// Creates the CRD of `kind` with the versions `v1` and `OTHER_VERSION`. Collectors watch `v1`.
fn define_kind(api: &Api, kind: Kind) -> Result<()> {
    let versions = [kinds::version("v1", true), kinds::version(OTHER_VERSION, false)];
    let resource = kind.resource();
    api.define(&resource, &kinds::definition(&resource, &versions))
}
