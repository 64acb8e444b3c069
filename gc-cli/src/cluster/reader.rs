//! Reads the cluster with the user's permissions, and records which resources could not be read.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use gc_api::ServedBy;
use gc_client::wire::{self, Format};
use gc_client::{ApiResource, Client, Discovery, Error, MetaRef, ObjectMeta, Options, Request};
use gc_core::explain::{Inventory, Remaining, Scope};
use gc_core::{Kinds, Target};
use gc_graph::{Coordinate, OwnerState, Uid};
use gc_threads::lock;
use serde_json::Value;

use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::cluster::types::Types;
use crate::output::failure::Failure;
use crate::output::progress::{Progress, Scan};
use crate::output::rights::Rights;
use crate::output::style::Style;
use crate::output::text;

/// The maximum number of concurrent requests.
const THREADS: usize = 8;
/// The stack size of a thread that sends requests. It is Rust's default, because these threads parse whole objects.
const STACK_BYTES: usize = 2 << 20;
/// The maximum number of GET requests per namespace for owners that no list returned. Without a limit, a hostile tenant
/// could cause any number of requests with made-up owner references.
const OWNER_READS_MAX: usize = 1_000;

/// Why a list or a read has failed, other than for lack of permission.
#[derive(Clone)]
pub(crate) enum Broken {
    /// The server answered 404. Such a resource does not block the deletion of a namespace, because the namespace
    /// controller of kube-controller-manager skips it.
    NotFound,
    Other(String),
}

impl Display for Broken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Broken::NotFound => f.write_str("not found: 404"),
            Broken::Other(message) => f.write_str(message),
        }
    }
}

/// How much the inventory has of the [outline](gc_uninstall::scope) of the cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outline {
    Unlisted,
    /// The user may not list everything in all namespaces.
    Partial,
    Complete,
}

/// An API server, and everything that was read from it.
pub(crate) struct Cluster {
    pub(crate) client: Client,
    pub(crate) discovery: Discovery,
    pub(crate) kinds: Kinds,
    pub(crate) types: Types,
    /// Where a change would go, for example `context prod, server https://10.0.0.1`.
    pub(crate) server: String,
    /// The value of `--namespace`, or else the namespace of the kubeconfig context.
    pub(crate) namespace: String,
    /// Whether `--namespace` was given. If so, searches cover only that namespace instead of the whole cluster.
    pub(crate) is_namespace_given: bool,
    /// Whether `--all-namespaces` was given.
    pub(crate) is_all_namespaces: bool,
    /// Whether the command line can select any number of objects, instead of naming exactly one.
    pub(crate) selects_many: bool,
    /// A client for the gc-daemon at the URL in `--daemon`.
    pub(crate) daemon: Option<Daemon>,
    /// gc-daemon's report on what blocks the terminating object. `list` skips the resources that the report covers.
    pub(crate) remaining: Remaining,
    pub(crate) progress: Option<Progress>,
    /// When the command started. The progress indicator's delay is measured from this time.
    started: Instant,
    pub(crate) inventory: Inventory,
    pub(crate) listed: BTreeSet<Scope>,
    pub(crate) outline: Outline,
    /// Resources for which a list or a read failed with 403.
    pub(crate) forbidden: BTreeSet<String>,
    /// Resources that a search could list only in the namespace of the context.
    pub(crate) only_at_home: BTreeSet<String>,
    /// Whether a search could list nothing in other namespaces.
    pub(crate) is_confined: bool,
    /// The error for each unavailable API version, and for each resource whose list or read failed for a reason
    /// other than permissions.
    pub(crate) broken: BTreeMap<String, Broken>,
    /// The error message for each other request that failed for a reason other than permissions, by what was read.
    /// Unlike `broken`, these failures are no evidence of what blocks a deletion.
    failed_reads: Mutex<BTreeMap<String, String>>,
    /// The namespaces in which `OWNER_READS_MAX` was reached, so that some owners were not read. The entry "the
    /// cluster" stands for cluster-scoped dependents.
    pub(crate) unread: BTreeSet<String>,
    /// The paths of the custom resources that `undo` has found empty. A restore does not list them a third time.
    pub(crate) unused: BTreeSet<String>,
    /// The answers of [`Cluster::served_by`], by the name of the APIService.
    pub(super) servers: Mutex<BTreeMap<String, Option<ServedBy>>>,
    /// How far the API server's clock is ahead of the local clock.
    clock_skew_s: i64,
}

impl Cluster {
    pub(crate) fn connect(connection: &Connection) -> Result<Cluster, Failure> {
        let started = Instant::now();
        let config = connection.config()?;
        let user_agent = concat!("kubectl-gc/", env!("CARGO_PKG_VERSION")).into();
        let client =
            Client::new(&config, &Options { user_agent, ..Options::default() }).map_err(Failure::of)?;
        let of_context = if config.namespace().is_empty() { "default" } else { config.namespace() };
        let (discovery, types) = Types::discover(&client)?;
        // Measure the clock skew with the `Date` header of a cheap request.
        let response = client.send(&Request::get("/version", "application/json"));
        let server_time_ms = response.ok().and_then(|response| response.server_time_ms());
        Ok(Cluster {
            kinds: Kinds::new(discovery.resources.iter().cloned()),
            discovery,
            types,
            server: connection.describe(&config),
            client,
            is_namespace_given: connection.namespace.is_some(),
            is_all_namespaces: connection.all_namespaces,
            selects_many: false,
            daemon: None,
            remaining: Remaining::default(),
            progress: None,
            started,
            namespace: connection.namespace.clone().unwrap_or_else(|| of_context.to_owned()),
            inventory: Inventory::default(),
            listed: BTreeSet::new(),
            outline: Outline::Unlisted,
            forbidden: BTreeSet::new(),
            only_at_home: BTreeSet::new(),
            is_confined: false,
            broken: BTreeMap::new(),
            failed_reads: Mutex::default(),
            unread: BTreeSet::new(),
            servers: Mutex::default(),
            unused: BTreeSet::new(),
            clock_skew_s: server_time_ms.map_or(0, |time_ms| time_ms / 1_000 - local_time_s()),
        })
    }

    /// Runs discovery again.
    pub(crate) fn rediscover(&mut self) -> Result<(), Error> {
        (self.discovery, self.types) = Types::discover(&self.client)?;
        self.kinds = Kinds::new(self.discovery.resources.iter().cloned());
        Ok(())
    }

    /// Finds the resource that kubectl means by `word`, such as `deploy`, `Deployment.apps` or `deployments.v1.apps`.
    pub(crate) fn resource(&self, word: &str) -> Option<&ApiResource> {
        self.types.resolve(word).map(|found| found.resource)
    }

    /// Finds a resource by its exact name, such as `deployments.apps`, and returns its preferred version.
    pub(crate) fn resource_named(&self, name: &str) -> Option<&ApiResource> {
        let (resource, group) = name.split_once('.').unwrap_or((name, ""));
        self.built_in(group, resource)
    }

    /// The namespace that the names of the selected objects omit. With `--all-namespaces`, there is none.
    pub(crate) fn shown_namespace(&self) -> &str {
        if self.is_all_namespaces { "" } else { &self.namespace }
    }

    /// The name of a selected object. Among many objects, it has `-n` if its namespace is not obvious.
    pub(crate) fn target_name(&self, target: &Target) -> String {
        let Target { resource, namespace, name } = target;
        let shown_namespace = if self.selects_many { self.shown_namespace() } else { namespace };
        text::name(&resource.kind, &resource.api_version(), namespace, name, shown_namespace)
    }

    /// Finds a resource by its API group and plural name, and returns its preferred version.
    pub(crate) fn built_in(&self, group: &str, resource: &str) -> Option<&ApiResource> {
        self.discovery
            .resources
            .iter()
            .find(|it| it.preferred && it.group == group && it.resource == resource)
    }

    /// Reads a full object. Returns `null` on any error.
    pub(crate) fn read_built_in(&self, group: &str, resource: &str, namespace: &str, name: &str) -> Value {
        let resource = self.built_in(group, resource);
        resource.and_then(|it| self.read_if_possible(it, namespace, name)).unwrap_or_default()
    }

    /// Reads a full object. Returns `None` if it does not exist or cannot be read, and records a failed request.
    pub(crate) fn read_if_possible(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
    ) -> Option<Value> {
        match self.client.read_object(resource, namespace, name) {
            Err(Error::Status(status)) if status.proves_absent(resource, name) => None,
            read => self.noting(resource, read),
        }
    }

    /// Lists the full objects at `path` in one request, without pagination. Use this only for short lists.
    pub(crate) fn list_objects(&self, path: &str) -> Result<Vec<Value>, Error> {
        let response = self.client.send_ok(&Request::get(path, "application/json"))?;
        let list: Value = serde_json::from_slice(&response.body)
            .map_err(|error| Error::Decode { request: format!("GET {path}"), cause: error.to_string() })?;
        Ok(list["items"].as_array().cloned().unwrap_or_default())
    }

    /// The whole PersistentVolumes that are wanted.
    pub(crate) fn list_volumes(&self, is_wanted: impl Fn(&Value) -> bool) -> Result<Vec<Value>, Error> {
        let mut volumes = Vec::new();
        if let Some(resource) = self.built_in("", "persistentvolumes") {
            self.client
                .list_objects(resource, "", &mut |volume| volumes.extend(Some(volume).filter(&is_wanted)))?;
        }
        Ok(volumes)
    }

    /// The API server's time in seconds since the Unix epoch.
    pub(crate) fn now_s(&self) -> i64 {
        local_time_s() + self.clock_skew_s
    }

    /// Formats the names of `objects` as "a, b, c and 5 more". Those outside the current namespace have `-n`.
    pub(crate) fn names(&self, objects: &[Uid], style: &Style) -> String {
        style.list(&self.all_names(objects, &self.namespace))
    }

    /// The names of `objects`, sorted. Those outside `shown_namespace` have `-n`.
    pub(crate) fn all_names(&self, objects: &[Uid], shown_namespace: &str) -> Vec<String> {
        let nodes = objects.iter().filter_map(|uid| self.inventory.graph().get(uid));
        let mut names: Vec<String> = nodes.map(|node| text::node_name(node, shown_namespace)).collect();
        names.sort_unstable();
        names
    }

    /// Reads an object and adds it to the inventory.
    pub(crate) fn read(
        &mut self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
    ) -> Result<(ObjectMeta, Value), Error> {
        let (meta, object) = self.fetch(resource, namespace, name)?;
        self.observe(resource, &meta);
        Ok((meta, object))
    }

    /// Reads objects in parallel and adds them to the inventory. The results have the order of `targets`.
    pub(crate) fn read_each(&mut self, targets: &[Target]) -> Vec<Result<(ObjectMeta, Value), Error>> {
        let replies = Mutex::new(BTreeMap::new());
        send_in_parallel(targets.iter().enumerate().collect(), |(index, target)| {
            let reply = self.fetch(&target.resource, &target.namespace, &target.name);
            lock(&replies).insert(index, reply);
        });
        let replies: Vec<_> =
            replies.into_inner().unwrap_or_else(PoisonError::into_inner).into_values().collect();
        for (target, reply) in targets.iter().zip(&replies) {
            if let Ok((meta, _)) = reply {
                self.observe(&target.resource, meta);
            }
        }
        replies
    }

    fn fetch(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
    ) -> Result<(ObjectMeta, Value), Error> {
        let object = self.client.read_object(resource, namespace, name)?;
        let request = format!("GET {}", resource.path(namespace, name));
        let meta = wire::read_object(Format::Json, object.to_string().as_bytes())
            .map_err(|error| Error::Decode { request, cause: error.to_string() })?;
        Ok((meta, object))
    }

    /// Lists all objects that can block the target's deletion. A blocker can have blockers of its own that need further
    /// lists, so this repeats up to five times.
    pub(crate) fn list_holders(&mut self, target: &Uid) {
        for _ in 0..5 {
            let scopes = self.inventory.scopes(target);
            let new: Vec<Scope> = scopes.into_iter().filter(|it| !self.listed.contains(it)).collect();
            if new.is_empty() || self.listed.contains(&Scope::Cluster) {
                return;
            }
            // One cluster-wide list is faster than many lists by namespace.
            self.list(if new.len() < 10 { new } else { vec![Scope::Cluster] });
        }
    }

    /// Returns `namespace/NAME` if the namespace is terminating, and `None` if it is not or cannot be read.
    pub(crate) fn terminating_namespace(&mut self, namespace: &str) -> Option<String> {
        let namespaces = self.built_in("", "namespaces").filter(|_| !namespace.is_empty())?.clone();
        let read = self.client.read(&namespaces, "", namespace);
        let read = read.map_err(|error| self.note_failure(namespaces.to_string(), &error)).ok()?;
        read.being_deleted.then(|| format!("namespace/{namespace}"))
    }

    /// Discards the listed objects and the recorded failures, so that the next search lists everything again.
    pub(crate) fn forget(&mut self) {
        self.inventory = Inventory::default();
        self.listed.clear();
        self.outline = Outline::Unlisted;
        self.forbidden.clear();
        self.broken.clear();
        lock(&self.failed_reads).clear();
    }

    /// Lists the namespace of each object, or the whole cluster for a cluster-scoped object. The lists contain all
    /// descendants, but not the cluster-scoped owners of a namespaced object.
    pub(crate) fn list_families(&mut self, objects: &[Uid]) {
        let nodes = objects.iter().filter_map(|uid| self.inventory.graph().get(uid));
        let mut scopes: BTreeSet<Scope> = nodes.flat_map(|node| self.inventory.family_scopes(node)).collect();
        scopes.retain(|it| !self.listed.contains(it));
        // One cluster-wide list is faster than many lists by namespace, but the user may not be allowed to make it.
        if 10 <= scopes.len() && (self.is_all_namespaces || scopes.contains(&Scope::Cluster)) {
            scopes.remove(&Scope::Cluster);
            self.list(vec![Scope::Cluster]);
            if self.forbidden.is_empty() {
                return;
            }
        }
        if !objects.is_empty() {
            self.list(scopes.into_iter().collect());
        }
    }

    /// Lists the objects in `scopes` in parallel, and adds them to the inventory.
    pub(crate) fn list(&mut self, scopes: Vec<Scope>) {
        self.list_filtered(&scopes, |_, _, _| true);
        self.listed.extend(scopes);
    }

    /// Like [`Cluster::list`], but adds only the wanted objects, and does not count the scopes as listed.
    pub(super) fn list_filtered(
        &mut self,
        scopes: &[Scope],
        is_wanted: impl Fn(&ApiResource, &MetaRef<'_>, &Kinds) -> bool + Sync,
    ) {
        self.broken.extend(self.discovery.failed.iter().map(unavailable));
        let mut lists: Vec<(&ApiResource, &str)> = Vec::new();
        let needs_list =
            |it: &&ApiResource| is_relevant(it) && !self.remaining.watched.contains(&it.to_string());
        for resource in self.discovery.resources.iter().filter(needs_list) {
            for scope in scopes {
                match scope {
                    Scope::Cluster => lists.push((resource, "")),
                    Scope::Namespace(namespace) if resource.namespaced => lists.push((resource, namespace)),
                    Scope::Resource(name) if resource.to_string() == *name => lists.push((resource, "")),
                    Scope::Namespace(_) | Scope::Resource(_) => {}
                }
            }
        }
        for (resource, _) in &lists {
            self.inventory.add_resource(resource);
        }
        let inventory = Mutex::new(&mut self.inventory);
        let failures = Mutex::new(Vec::new());
        let scan = Scan::new(self.progress, self.started, lists.len());
        send_in_parallel(lists, |(resource, namespace)| {
            let Some(source) = lock(&inventory).add_resource(resource) else { return };
            let listed = self.client.list(resource, namespace, &mut |meta| {
                if is_wanted(resource, &meta, &self.kinds) {
                    lock(&inventory).observe(source, &meta);
                }
                scan.add_object();
            });
            scan.finish_list();
            if let Err(error) = listed {
                lock(&failures).push((resource.to_string(), error));
            }
        });
        drop(scan);
        for (resource, error) in failures.into_inner().unwrap_or_else(PoisonError::into_inner) {
            self.note_failure(resource, &error);
        }
    }

    /// Reads each owner that no list returned, up to `OWNER_READS_MAX` per namespace, and records whether it exists.
    pub(crate) fn read_missing_owners(&mut self) {
        let mut owners: BTreeMap<&str, BTreeSet<Coordinate>> = BTreeMap::new();
        // The outline leaves out most owners of its namespaced objects on purpose.
        let has_all = self.outline == Outline::Unlisted || self.listed.contains(&Scope::Cluster);
        let is_listed = |namespace: &str| {
            has_all || namespace.is_empty() || self.listed.contains(&Scope::Namespace(namespace.into()))
        };
        for node in self.inventory.graph().nodes().filter(|node| is_listed(node.namespace())) {
            let owners = owners.entry(node.namespace()).or_default();
            let missing = node.owner_states().filter(|(_, owner)| !matches!(owner, OwnerState::Observed(_)));
            for owner in missing.map(|(reference, _)| reference.coordinate_in(node.namespace())) {
                if owners.len() < OWNER_READS_MAX {
                    owners.insert(owner);
                } else if !owners.contains(&owner) {
                    let place = if node.namespace().is_empty() { "the cluster" } else { node.namespace() };
                    self.unread.insert(place.to_owned());
                }
            }
        }
        let owners: Vec<Coordinate> = owners.into_values().flatten().collect();
        let is_needed = |(version, _): &&(String, String)| owners.iter().any(|it| it.api_version == *version);
        self.broken.extend(self.discovery.failed.iter().filter(is_needed).map(unavailable));
        let located = owners.into_iter().filter_map(|owner| Some((self.kinds.resource_at(&owner)?, owner)));
        let replies = Mutex::new(Vec::new());
        send_in_parallel(located.collect(), |(resource, owner)| {
            let reply = self.client.read(resource, &owner.namespace, &owner.name);
            lock(&replies).push((Arc::clone(resource), owner, reply));
        });
        for (resource, owner, reply) in replies.into_inner().unwrap_or_else(PoisonError::into_inner) {
            match reply {
                Ok(meta) if Uid::new(&meta.uid) == owner.uid => self.observe(&resource, &meta),
                Ok(_) => self.inventory.record_absent(owner),
                Err(Error::Status(status)) if status.proves_absent(&resource, &owner.name) => {
                    self.inventory.record_absent(owner);
                }
                Err(error) => self.note_failure(resource.to_string(), &error),
            }
        }
    }

    /// Reads full objects in parallel, and skips objects that cannot be read.
    pub(crate) fn read_all(&self, objects: Vec<Uid>) -> BTreeMap<Uid, Value> {
        let found = Mutex::new(BTreeMap::new());
        send_in_parallel(objects, |uid| {
            let Some(node) = self.inventory.graph().get(&uid) else { return };
            let Some(resource) = self.inventory.resource(node) else { return };
            if let Some(object) = self.read_if_possible(resource, node.namespace(), node.name()) {
                lock(&found).insert(uid, object);
            }
        });
        found.into_inner().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds an object to the inventory.
    pub(crate) fn observe(&mut self, resource: &ApiResource, meta: &ObjectMeta) {
        if let Some(source) = self.inventory.add_resource(resource) {
            meta.lend(&[], |meta| self.inventory.observe(source, meta));
        }
    }

    /// Adds a whole object to the inventory, unless its metadata cannot be read.
    pub(crate) fn observe_object(&mut self, resource: &ApiResource, object: &Value) {
        let metadata = serde_json::json!({"metadata": object["metadata"]}).to_string();
        if let Ok(meta) = wire::read_object(Format::Json, metadata.as_bytes()) {
            self.observe(resource, &meta);
        }
    }

    /// Where an object of the inventory is.
    pub(crate) fn target_of(&self, uid: &Uid) -> Option<Target> {
        let node = self.inventory.graph().get(uid)?;
        let resource = Arc::new(self.inventory.resource(node)?.clone());
        Some(Target { resource, namespace: node.namespace().into(), name: node.name().into() })
    }

    /// Calls [`Cluster::note_read_failure`], and returns the cause as a clause for the user.
    pub(crate) fn describe_read_failure(&self, resource: &ApiResource, error: &Error) -> String {
        self.note_read_failure(resource, error);
        match error {
            Error::Status(status) if status.code == 403 => format!("you may not read {resource}"),
            _ => format!("{resource} cannot be read"),
        }
    }

    /// Records that objects of `resource` are missing from the answer.
    pub(crate) fn note_failure(&mut self, resource: String, error: &Error) {
        if matches!(error, Error::Status(status) if status.code == 403) {
            self.forbidden.insert(resource);
        } else if let Some(reason) = failure_reason(error) {
            self.broken.insert(resource, reason);
        }
    }

    /// Records that a request failed whose result would only have added details to the answer. Missing permission is
    /// normal for such a request.
    pub(crate) fn note_read_failure(&self, what: &dyn Display, error: &Error) {
        // No request has failed if none was sent, because no object can have the name in an owner reference.
        let reason = failure_reason(error).filter(|_| !matches!(error, Error::Invalid { .. }));
        lock(&self.failed_reads).extend(reason.map(|reason| (what.to_string(), reason.to_string())));
    }

    /// Like `Result::ok`, but calls [`Cluster::note_read_failure`] for an error.
    pub(crate) fn noting<T>(&self, what: &dyn Display, result: Result<T, Error>) -> Option<T> {
        result.map_err(|error| self.note_read_failure(what, &error)).ok()
    }

    /// Records the failed discovery of each API version for which `is_needed` is true. Returns whether there is one.
    pub(crate) fn note_unavailable(&self, is_needed: impl Fn(&str) -> bool) -> bool {
        let mut failed = self.discovery.failed.iter().filter(|(version, _)| is_needed(version)).peekable();
        let is_any = failed.peek().is_some();
        lock(&self.failed_reads).extend(failed.cloned());
        is_any
    }

    /// What could not be read because a request failed, each with the reason. If there is anything, the answer is
    /// incomplete.
    pub(crate) fn failures(&self) -> BTreeMap<String, String> {
        let mut failures = lock(&self.failed_reads).clone();
        failures.extend(self.broken.iter().map(|(name, reason)| (name.clone(), reason.to_string())));
        failures
    }

    /// Runs `read` without counting its failed requests. Its result must be safe whatever they would have returned.
    pub(crate) fn tolerating_failures<T>(&self, read: impl FnOnce() -> T) -> T {
        let before = lock(&self.failed_reads).clone();
        let result = read();
        *lock(&self.failed_reads) = before;
        result
    }

    /// Returns warnings that name the resources and owners that were not read, and so are missing from the result.
    pub(crate) fn footer(&self, style: &Style) -> Vec<String> {
        let broken = self.broken.keys().map(String::as_str).collect();
        let unread = self.unread.iter().map(String::as_str).collect();
        let lists: [(&str, Vec<&str>); 2] = [
            ("the API server cannot list them", broken),
            ("more than 1,000 owners are missing there", unread),
        ];
        let lists = lists.into_iter().filter(|(_, names)| !names.is_empty());
        let others =
            lists.map(|(why, names)| format!("Not included, because {why}: {}", text::shorten(names, 10)));
        let rights = Rights {
            home: &self.namespace,
            only_at_home: self.only_at_home.iter().map(String::as_str).collect(),
            forbidden: self.forbidden.iter().map(String::as_str).collect(),
        };
        rights.sentence(style).into_iter().chain(others).collect()
    }
}

/// Converts an API version that discovery could not read to an entry of `Cluster::broken`.
fn unavailable((version, reason): &(String, String)) -> (String, Broken) {
    (version.clone(), Broken::Other(reason.clone()))
}

/// Why a request failed. Returns `None` for an answer that is no failure: the user lacks the permission (403), or the
/// resource does not support the verb (405).
fn failure_reason(error: &Error) -> Option<Broken> {
    match error {
        Error::Status(status) if matches!(status.code, 403 | 405) => None,
        Error::Status(status) if status.code == 404 => Some(Broken::NotFound),
        Error::Status(status) if !status.message.is_empty() => Some(Broken::Other(status.message.clone())),
        error => Some(Broken::Other(error.to_string())),
    }
}

/// Whether a search has to list `resource`: it is the preferred version, and supports list and delete. Events are
/// excluded: they are numerous, have no finalizers, and own nothing.
pub(super) fn is_relevant(resource: &ApiResource) -> bool {
    resource.preferred && resource.can_list && resource.can_delete && resource.resource != "events"
}

/// Calls `handle` for each item, on up to `THREADS` threads.
pub(crate) fn send_in_parallel<T: Send>(items: Vec<T>, handle: impl Fn(T) + Sync) {
    gc_threads::for_each_in_parallel(items.into_iter(), THREADS, "request", STACK_BYTES, handle);
}

fn local_time_s() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}
