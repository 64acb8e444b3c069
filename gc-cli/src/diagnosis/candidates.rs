//! Adds to the inventory the objects that can have data and can go with a deletion.
//!
//! `preview delete` lists every resource. `why` has to stay fast in a namespace with 100,000 pods, so it first lists
//! only claims, Secrets and custom resources, and the rest only if one of these has an owner that it has not seen.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use gc_api::{ObjectId, is_built_in};
use gc_client::ApiResource;
use gc_graph::{Node, OwnerState};
use gc_inventory::Scope;
use gc_read::CLUSTER_LIST_FROM;
use gc_threads::lock;
use gc_why_client::object_id;

use crate::cluster::{ClusterView, map_in_parallel};

const CLAIMS: &str = "persistentvolumeclaims";

/// The lists of one command, by resource and namespace, and whether each has succeeded. "" is the whole cluster.
#[derive(Default)]
pub(super) struct Candidates(BTreeMap<(String, String), bool>);

pub(super) fn can_have_data(resource: &ApiResource) -> bool {
    !is_built_in(&resource.group)
        || (resource.group.is_empty() && [CLAIMS, "secrets"].contains(&&*resource.resource))
}

impl Candidates {
    /// Lists what can go with `owners`, which need not exist any more. Returns the resources that cannot be listed.
    pub(super) fn list_below(
        &mut self,
        cluster: &mut ClusterView,
        mut owners: Vec<ObjectId>,
    ) -> BTreeSet<String> {
        let names =
            |kind: &str| owners.iter().filter(|id| id.kind == kind).map(|id| id.name.clone()).collect();
        let (definitions, namespaces): (BTreeSet<String>, BTreeSet<String>) =
            (names("CustomResourceDefinition"), names("Namespace"));
        let is_defined = |resource: &ApiResource| definitions.contains(&resource.to_string());
        let mut unlisted = BTreeSet::new();
        if !definitions.is_empty() {
            unlisted = self.list(cluster, &[String::new()].into(), is_defined);
            let nodes = cluster.inventory.graph().nodes();
            owners.extend(
                nodes.filter(|node| cluster.inventory.resource(*node).is_some_and(is_defined)).map(object_id),
            );
        }
        let (mut of_pods, mut of_owners) = (BTreeSet::new(), BTreeSet::new());
        for id in owners {
            match (id.kind.as_str(), is_built_in(id.group())) {
                ("Pod", true) => of_pods.insert(id.namespace),
                // Claims, nodes and the like own no data, and are not worth the lists.
                ("PersistentVolumeClaim", true) => continue,
                (_, true) if id.namespace.is_empty() => continue,
                _ => of_owners.insert(id.namespace),
            };
        }
        if of_owners.contains("") || of_owners.len() >= CLUSTER_LIST_FROM {
            of_owners = [String::new()].into();
        }
        unlisted.extend(self.list(cluster, &(&namespaces | &of_owners), can_have_data));
        unlisted.extend(self.list(cluster, &of_pods, |resource| resource.to_string() == CLAIMS));
        list_owners(cluster, &(&of_owners - &namespaces));
        unlisted
    }

    /// Lists all objects of a namespace but its events, and returns the resources that cannot be listed.
    pub(super) fn list_namespace(&mut self, cluster: &mut ClusterView, namespace: &str) -> BTreeSet<String> {
        self.list(cluster, &[namespace.to_owned()].into(), ApiResource::is_searched)
    }

    /// Lists the metadata of the `wanted` resources, and returns those that cannot be listed.
    pub(super) fn list(
        &mut self,
        cluster: &mut ClusterView,
        namespaces: &BTreeSet<String>,
        wanted: impl Fn(&ApiResource) -> bool,
    ) -> BTreeSet<String> {
        let resources = cluster.discovery.resources.iter();
        let resources = resources.filter(|resource| resource.is_deletable() && wanted(resource));
        let resources: Vec<ApiResource> = resources.cloned().collect();
        let mut lists: Vec<(&ApiResource, &String)> = resources
            .iter()
            .flat_map(|resource| namespaces.iter().map(move |namespace| (resource, namespace)))
            .collect();
        lists.retain(|(resource, namespace)| resource.namespaced || namespace.is_empty());
        let key =
            |(resource, namespace): &(&ApiResource, &String)| (resource.to_string(), (*namespace).clone());
        for list in lists.iter().filter(|(_, namespace)| is_listed(cluster, namespace)) {
            let name = list.0.to_string();
            if !cluster.gaps.missing_resources().contains(&name) {
                self.0.entry(key(list)).or_insert(true);
            }
        }
        let open = lists.iter().filter(|list| !self.0.contains_key(&key(list))).collect();
        let (cluster, inventory) = cluster.split();
        let inventory = Mutex::new(inventory);
        let results = Mutex::new(&mut self.0);
        map_in_parallel(open, |list @ (resource, namespace): &(&ApiResource, &String)| {
            let source = lock(&inventory).add_resource(resource);
            let is_listed = source.is_some_and(|source| {
                cluster
                    .scan(resource, namespace, |meta| lock(&inventory).observe(source, &meta))
                    .needed()
                    .is_ok()
            });
            lock(&results).insert(key(list), is_listed);
        });
        lists
            .iter()
            .map(key)
            .filter(|key| self.0.get(key) != Some(&true))
            .map(|(resource, _)| resource)
            .collect()
    }
}

fn scope(namespace: &str) -> Scope {
    if namespace.is_empty() { Scope::Cluster } else { Scope::Namespace(namespace.into()) }
}

fn is_listed(cluster: &ClusterView, namespace: &str) -> bool {
    cluster.listed.contains(&Scope::Cluster) || cluster.listed.contains(&scope(namespace))
}

/// Completes the chains of owners above the objects that can have data.
fn list_owners(cluster: &mut ClusterView, namespaces: &BTreeSet<String>) {
    // The namespaces in which such an object has at least this many owners, of which one was not seen.
    let with_unseen_owner = |cluster: &ClusterView, owners_min: usize| -> BTreeSet<String> {
        let has_unseen_owner = |node: &Node<'_>| {
            owners_min <= node.named_owners().count()
                && node.owner_states().any(|(_, state)| !matches!(state, OwnerState::Observed(_)))
                && cluster.inventory.resource(*node).is_some_and(can_have_data)
        };
        let nodes = cluster.inventory.graph().nodes().filter(has_unseen_owner);
        nodes.filter_map(|node| namespaces.get("").or(namespaces.get(node.namespace())).cloned()).collect()
    };
    let open = with_unseen_owner(cluster, 1).into_iter().filter(|namespace| !is_listed(cluster, namespace));
    let scopes: Vec<Scope> = open.map(|namespace| scope(&namespace)).collect();
    if !scopes.is_empty() {
        cluster.list(scopes);
    }
    // A second owner keeps an object only if it exists.
    if !with_unseen_owner(cluster, 2).is_empty() {
        cluster.read_missing_owners();
    }
}
