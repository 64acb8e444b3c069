//! Lists objects into an inventory, for the commands that follow owner references.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::sync::{Arc, Mutex};

use gc_api::{Kinds, Target};
use gc_client::wire::{self, Format};
use gc_client::{ApiResource, Error, MetaRef, ObjectMeta};
use gc_explain::Remaining;
use gc_graph::{Coordinate, OwnerState, Uid};
use gc_inventory::{Inventory, Scope};
use gc_read::{CLUSTER_LIST_FROM, Fault, Gap, list_objects, read_objects};
use gc_read_client::{SharedReads, map_in_parallel};
use gc_threads::lock;
use serde_json::Value;

use super::api::Cluster;
use super::daemon::Daemon;
use super::owners::read_owners;
use crate::output::progress::Scan;
use crate::output::style::Style;
use crate::output::text;

/// The maximum number of GET requests per namespace for owners that no list returned. Without a limit, a hostile tenant
/// could cause any number of requests with made-up owner references.
const OWNER_READS_MAX: usize = 1_000;

/// The result of reading a whole object.
pub(crate) type WholeRead = Result<(ObjectMeta, Value), Error>;

/// How much the inventory has of the [outline](gc_uninstall::scope) of the cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outline {
    Unlisted,
    /// The user may not list everything in all namespaces.
    Partial,
    Complete,
}

/// A cluster, and the objects that were listed from it. Code that needs none of these takes a [`Cluster`].
pub(crate) struct ClusterView {
    cluster: Cluster,
    /// Whether the command line can select any number of objects, instead of naming exactly one.
    pub(crate) selects_many: bool,
    /// A client for the gc-daemon at the URL in `--daemon`.
    pub(crate) daemon: Option<Daemon>,
    /// gc-daemon's report on what blocks the terminating object. `list` skips the resources that the report covers.
    pub(crate) remaining: Remaining,
    pub(crate) inventory: Inventory,
    pub(crate) listed: BTreeSet<Scope>,
    pub(crate) outline: Outline,
    /// Whether each namespace that an answer has needed is terminating.
    pub(crate) terminating_namespaces: SharedReads<bool>,
    /// The claims and volumes whose users are all in the inventory.
    pub(super) with_known_users: BTreeSet<Uid>,
}

impl Deref for ClusterView {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        &self.cluster
    }
}

impl ClusterView {
    pub(crate) fn new(cluster: Cluster) -> ClusterView {
        ClusterView {
            cluster,
            selects_many: false,
            daemon: None,
            remaining: Remaining::default(),
            inventory: Inventory::default(),
            listed: BTreeSet::new(),
            outline: Outline::Unlisted,
            terminating_namespaces: SharedReads::default(),
            with_known_users: BTreeSet::new(),
        }
    }

    /// Runs discovery again.
    pub(crate) fn rediscover(&mut self) -> Result<(), Error> {
        self.cluster.rediscover()
    }

    /// The name of a selected object. Among many objects, it has `-n` if its namespace is not obvious.
    pub(crate) fn target_name(&self, target: &Target) -> String {
        let Target { resource, namespace, name } = target;
        let shown_namespace = if self.selects_many { self.shown_namespace() } else { namespace };
        text::name(&resource.kind, &resource.api_version(), namespace, name, shown_namespace)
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
    pub(crate) fn read(&mut self, resource: &ApiResource, namespace: &str, name: &str) -> WholeRead {
        let object = self.get(resource, namespace, name).needed()?;
        let (meta, object) = with_metadata(&resource.path(namespace, name), object)?;
        self.observe(resource, &meta);
        Ok((meta, object))
    }

    /// Reads objects with few requests, and adds them to the inventory. The results have the order of `targets`.
    pub(crate) fn read_each(&mut self, targets: &[Target]) -> Vec<WholeRead> {
        // A missing object gets a request too, because the caller needs the server's error.
        let listed = list_objects(self, targets, |_, object| Some(object));
        let found = listed.into_iter().filter_map(|(index, read)| Some((index, read.ok()??)));
        self.read_unlisted(targets, found.collect())
    }

    /// Like [`ClusterView::read_each`], with one request for each object, and so in a single round trip.
    pub(crate) fn read_at_once(&mut self, targets: &[Target]) -> Vec<WholeRead> {
        self.read_unlisted(targets, BTreeMap::new())
    }

    fn read_unlisted(&mut self, targets: &[Target], mut listed: BTreeMap<usize, Value>) -> Vec<WholeRead> {
        let reads = targets.iter().enumerate().map(|(index, target)| (target, listed.remove(&index)));
        let replies = map_in_parallel(reads.collect(), |(Target { resource, namespace, name }, listed)| {
            let object = listed.map_or_else(|| self.get(resource, namespace, name).needed(), Ok)?;
            with_metadata(&resource.path(namespace, name), object)
        });
        for (target, reply) in targets.iter().zip(&replies) {
            if let Ok((meta, _)) = reply {
                self.observe(&target.resource, meta);
            }
        }
        replies
    }

    /// Lists all objects that can block the deletion of `targets`. A blocker can have blockers of its own that need
    /// further lists, so this repeats up to five times.
    pub(crate) fn list_holders(&mut self, targets: &[Uid]) {
        for _ in 0..5 {
            let scopes = targets.iter().flat_map(|target| self.inventory.scopes(target));
            let new: BTreeSet<Scope> = scopes.filter(|it| !self.listed.contains(it)).collect();
            if new.is_empty() || self.listed.contains(&Scope::Cluster) {
                return;
            }
            if new.len() >= CLUSTER_LIST_FROM && self.list_cluster_if_allowed() {
                return;
            }
            self.list(new.into_iter().collect());
        }
    }

    /// A cluster-scoped object must not have a namespaced owner, but if it names one, it blocks that owner's foreground
    /// deletion for ever. So such objects are listed if nothing in the namespace explains why an owner waits.
    pub(crate) fn list_cluster_scoped_dependents(&mut self) {
        let is_unexplained = |node: gc_graph::Node<'_>| {
            node.is_in_foreground_deletion() && !node.namespace().is_empty() && !node.is_blocked()
        };
        if self.listed.contains(&Scope::Cluster) || !self.inventory.graph().nodes().any(is_unexplained) {
            return;
        }
        let resources = self.discovery.resources.iter().filter(|it| it.is_searched() && !it.namespaced);
        let scopes = resources.map(|resource| Scope::Resource(resource.to_string()));
        let scopes = scopes.filter(|scope| !self.listed.contains(scope)).collect();
        // A tenant may list none of them, and that is no gap in an answer about a namespace.
        let before = self.gaps.remove(Gap::is_forbidden);
        self.list(scopes);
        self.gaps.remove(Gap::is_forbidden);
        self.gaps.extend(before);
    }

    /// Returns false, and records nothing, if the user may not list everything.
    fn list_cluster_if_allowed(&mut self) -> bool {
        let before = self.gaps.remove(Gap::is_forbidden);
        self.list_filtered(&[Scope::Cluster], |_, _, _| true);
        let is_allowed = self.gaps.remove(Gap::is_forbidden).is_empty();
        self.gaps.extend(before);
        self.listed.extend(is_allowed.then_some(Scope::Cluster));
        is_allowed
    }

    /// The connection and the inventory, for a read that fills the inventory.
    pub(crate) fn split(&mut self) -> (&Cluster, &mut Inventory) {
        (&self.cluster, &mut self.inventory)
    }

    /// Discards the listed objects and the recorded failures, so that the next search lists everything again.
    pub(crate) fn forget(&mut self) {
        self.inventory = Inventory::default();
        self.listed.clear();
        self.terminating_namespaces = SharedReads::default();
        self.with_known_users.clear();
        self.outline = Outline::Unlisted;
        self.gaps.remove(|gap| gap.is_failure() || gap.is_forbidden());
    }

    /// Lists the namespace of each object, or the whole cluster for a cluster-scoped object. The lists contain all
    /// descendants, but not the cluster-scoped owners of a namespaced object.
    pub(crate) fn list_families(&mut self, objects: &[Uid]) {
        let nodes = objects.iter().filter_map(|uid| self.inventory.graph().get(uid));
        let mut scopes: BTreeSet<Scope> = nodes.flat_map(|node| self.inventory.family_scopes(node)).collect();
        scopes.retain(|it| !self.listed.contains(it));
        // One cluster-wide list is faster than many lists by namespace, but the user may not be allowed to make it.
        if scopes.len() >= CLUSTER_LIST_FROM && (self.is_all_namespaces || scopes.contains(&Scope::Cluster)) {
            scopes.remove(&Scope::Cluster);
            self.list(vec![Scope::Cluster]);
            if self.gaps.forbidden().is_empty() {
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

    /// Like [`ClusterView::list`], but adds only the wanted objects, and does not count the scopes as listed.
    pub(super) fn list_filtered(
        &mut self,
        scopes: &[Scope],
        is_wanted: impl Fn(&ApiResource, &MetaRef<'_>, &Kinds) -> bool + Sync,
    ) {
        self.gaps.extend(self.cluster.discovery.failed.iter().map(unavailable));
        let mut lists: Vec<(&ApiResource, &str)> = Vec::new();
        let needs_list =
            |it: &&ApiResource| it.is_searched() && !self.remaining.watched.contains(&it.to_string());
        for resource in self.cluster.discovery.resources.iter().filter(needs_list) {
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
        let scan = Scan::new(&self.cluster.progress, lists.len());
        map_in_parallel(lists, |(resource, namespace)| {
            let Some(source) = lock(&inventory).add_resource(resource) else { return };
            let listed = self.cluster.scan(resource, namespace, |meta| {
                if is_wanted(resource, &meta, &self.cluster.kinds) {
                    lock(&inventory).observe(source, &meta);
                }
                scan.add_object();
            });
            scan.finish_list();
            listed.listed();
        });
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
                    self.gaps.extend([Gap::TooManyOwners(place.to_owned())]);
                }
            }
        }
        let owners: Vec<Coordinate> = owners.into_values().flatten().collect();
        let is_needed = |(version, _): &&(String, String)| owners.iter().any(|it| it.api_version == *version);
        self.gaps.extend(self.discovery.failed.iter().filter(is_needed).map(unavailable));
        let located = owners.into_iter().filter_map(|owner| {
            let resource = Arc::clone(self.kinds.resource_at(&owner)?);
            Some((
                Target { resource, namespace: owner.namespace.to_string(), name: owner.name.to_string() },
                owner,
            ))
        });
        let (targets, owners): (Vec<Target>, Vec<Coordinate>) = located.unzip();
        let reads = read_owners(self, &targets);
        for ((Target { resource, .. }, owner), read) in targets.iter().zip(owners).zip(reads) {
            match self.outcome(resource, read).listed() {
                Some(Some(meta)) if Uid::new(&meta.uid) == owner.uid => self.observe(resource, &meta),
                Some(Some(_)) => self.inventory.record_replaced(owner),
                Some(None) => self.inventory.record_absent(owner),
                None => {}
            }
        }
    }

    /// Reads full objects, and skips objects that cannot be read.
    pub(crate) fn read_all(&self, objects: Vec<Uid>) -> BTreeMap<Uid, Value> {
        let located = objects.into_iter().filter_map(|uid| Some((self.target_of(&uid)?, uid)));
        let (targets, uids): (Vec<Target>, Vec<Uid>) = located.unzip();
        let reads = read_objects(self, &targets, |_, object| Some(object));
        let mut found = BTreeMap::new();
        for ((uid, target), read) in uids.into_iter().zip(&targets).zip(reads) {
            if let Some(object) = self.outcome(&target.resource, read).optional().flatten() {
                found.insert(uid, object);
            }
        }
        found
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
}

fn with_metadata(path: &str, object: Value) -> WholeRead {
    let meta = wire::read_object(Format::Json, object.to_string().as_bytes())
        .map_err(|error| Error::Decode { request: format!("GET {path}"), cause: error.to_string() })?;
    Ok((meta, object))
}

/// The gap for an API version that discovery could not read.
fn unavailable((version, cause): &(String, String)) -> Gap {
    Gap::Unlisted(version.clone(), Fault::Outage(cause.clone()))
}
