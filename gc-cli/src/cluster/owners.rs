//! Reads the owners of objects, each once and all in parallel, and classifies them as the garbage collector does.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use gc_api::{ServedBy, Target, is_built_in, policy_of_finalizers};
use gc_client::{ApiResource, Error, ListQuery, ObjectMeta, OwnerReference};
use gc_core::{Class, Facts, Verdict, verdict};
use gc_read::{LIST_FROM, read_metadata_with};
use gc_why_client::{OwnerState, classify_owner, describe_owner_elsewhere};

use super::{Cluster, map_in_parallel};

/// An owner reference, the garbage collector's classification of the owner, and a description of the owner's state.
pub(crate) type Owner<'a> = (&'a OwnerReference, (Option<Class>, String));

/// The namespace of each object of a resource, by its UID.
type Homes = BTreeMap<String, String>;

/// The owners and namespaces of some objects at one moment. A decision about a write needs a new one.
pub(crate) struct Relatives {
    /// The results by the path of the object. `None` if it does not exist.
    reads: BTreeMap<String, Result<Option<ObjectMeta>, Error>>,
    /// What other namespaces have under the names of missing owners, by the path of the resource.
    elsewhere: BTreeMap<String, Vec<Result<Homes, Error>>>,
}

/// Where the owners of an object are, as far as they can be looked up.
pub(crate) fn owners_of(cluster: &Cluster, dependent: &ObjectMeta) -> impl Iterator<Item = Target> {
    dependent.owner_references.iter().filter_map(|reference| {
        let resource = Arc::clone(cluster.kinds.resolve(&reference.api_version, &reference.kind)?);
        let namespace = if resource.namespaced { dependent.namespace.clone() } else { String::new() };
        let is_in_scope = !resource.namespaced || !namespace.is_empty();
        is_in_scope.then(|| Target { resource, namespace, name: reference.name.clone() })
    })
}

/// Where the Namespace of this name is. `None` for the empty name.
pub(crate) fn namespace_target(cluster: &Cluster, name: &str) -> Option<Target> {
    let resource = cluster.built_in("", "namespaces").filter(|_| !name.is_empty())?;
    Some(Target { resource: Arc::new(resource.clone()), namespace: String::new(), name: name.into() })
}

/// The metadata of each owner, or `None` if it does not exist. The garbage collector reads an owner by its name, and an
/// aggregated API can leave objects out of its lists. So only a list of kube-apiserver shows that an owner is absent.
pub(super) fn read_owners(cluster: &Cluster, targets: &[Target]) -> Vec<Result<Option<ObjectMeta>, Error>> {
    read_metadata_with(cluster, targets, |resource| {
        is_built_in(&resource.group) || cluster.served_by(resource) == Some(ServedBy::ApiServer)
    })
}

impl Relatives {
    pub(crate) fn read(cluster: &Cluster, targets: impl IntoIterator<Item = Target>) -> Relatives {
        let targets = targets.into_iter().map(|it| (it.resource.path(&it.namespace, &it.name), it));
        let (paths, targets): (Vec<String>, Vec<Target>) = BTreeMap::from_iter(targets).into_iter().unzip();
        let reads = read_owners(cluster, &targets);
        let missing = targets
            .iter()
            .zip(&reads)
            .filter(|(target, read)| target.resource.namespaced && matches!(read, Ok(None)));
        let elsewhere = search_elsewhere(cluster, missing.map(|(target, _)| target));
        Relatives { reads: paths.into_iter().zip(reads).collect(), elsewhere }
    }

    /// The metadata of an object, or `None` if it does not exist. It is read now if it was not among the targets.
    fn find(
        &self,
        cluster: &Cluster,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
    ) -> Result<Option<ObjectMeta>, Error> {
        let known = self.reads.get(&resource.path(namespace, name)).cloned();
        known.unwrap_or_else(|| cluster.find_metadata(resource, namespace, name).needed())
    }

    /// The metadata of an object that has to exist.
    pub(crate) fn get(
        &self,
        cluster: &Cluster,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
    ) -> Result<ObjectMeta, Error> {
        match self.find(cluster, resource, namespace, name)? {
            Some(meta) => Ok(meta),
            // The caller shows the server's error.
            None => cluster.get_metadata(resource, namespace, name).needed(),
        }
    }

    /// False if the namespace cannot be read, which is recorded in `cluster`.
    pub(crate) fn is_namespace_terminating(&self, cluster: &Cluster, namespace: &str) -> bool {
        let Some(Target { resource, .. }) = namespace_target(cluster, namespace) else { return false };
        let read = self.get(cluster, &resource, "", namespace);
        cluster.outcome(&resource, read).listed().is_some_and(|meta| meta.being_deleted)
    }

    /// What a reference of an object in `namespace` leads to.
    pub(crate) fn state<'c>(
        &self,
        cluster: &'c Cluster,
        reference: &OwnerReference,
        namespace: &str,
    ) -> OwnerState<'c> {
        classify_owner(&cluster.kinds, reference, namespace, |resource, namespace| {
            self.find(cluster, resource, namespace, &reference.name)
        })
    }

    /// Returns the state of each owner, and the verdict that the garbage collector would reach for the object. The
    /// verdict is `None` if any owner cannot be looked up.
    pub(crate) fn judge<'a>(
        &self,
        cluster: &Cluster,
        meta: &'a ObjectMeta,
    ) -> (Vec<Owner<'a>>, Option<Verdict>) {
        let owners = meta.owner_references.iter().map(|it| (it, self.describe(cluster, it, meta)));
        let owners: Vec<Owner<'a>> = owners.collect();
        let classes: Option<Vec<Class>> = owners.iter().map(|(_, (class, _))| *class).collect();
        let verdict = classes.map(|classes| {
            verdict(&Facts {
                classes: &classes,
                has_dependents: false,
                has_dependent_in_foreground_deletion: false,
                finalizer_policy: policy_of_finalizers(|finalizer| meta.has_finalizer(finalizer)),
            })
        });
        (owners, verdict)
    }

    /// Returns the class of an owner and a description of its state. The class is `None` if the owner cannot be looked up.
    fn describe(
        &self,
        cluster: &Cluster,
        reference: &OwnerReference,
        dependent: &ObjectMeta,
    ) -> (Option<Class>, String) {
        let state = self.state(cluster, reference, &dependent.namespace);
        let words = match &state {
            OwnerState::NotServed if cluster.note_unavailable(|version| version == reference.api_version) => {
                "unknown: its API is not available".into()
            }
            OwnerState::Absent(resource) => self.describe_missing(cluster, resource, reference),
            OwnerState::Unreadable(resource, error) => {
                cluster.gaps.add_unread(resource, error);
                state.to_string()
            }
            _ => state.to_string(),
        };
        (state.class(), words)
    }

    /// Describes an owner that a GET did not find. The owner is either gone or in another namespace. The garbage
    /// collector treats both cases as a deleted owner, so it is reported as gone if the list has failed.
    fn describe_missing(
        &self,
        cluster: &Cluster,
        resource: &ApiResource,
        reference: &OwnerReference,
    ) -> String {
        for list in self.elsewhere.get(&resource.path("", "")).into_iter().flatten() {
            match list.as_ref().map(|homes| homes.get(&reference.uid)) {
                Ok(Some(namespace)) => return describe_owner_elsewhere(namespace),
                Ok(None) => {}
                Err(error) => cluster.gaps.add_unread(resource, error),
            }
        }
        OwnerState::Absent(resource).to_string()
    }
}

/// Lists the objects with the names of the `missing` owners in all namespaces.
fn search_elsewhere<'t>(
    cluster: &Cluster,
    missing: impl Iterator<Item = &'t Target>,
) -> BTreeMap<String, Vec<Result<Homes, Error>>> {
    let mut by_resource: BTreeMap<String, (&ApiResource, BTreeSet<&str>)> = BTreeMap::new();
    for Target { resource, name, .. } in missing {
        by_resource.entry(resource.path("", "")).or_insert((resource, BTreeSet::new())).1.insert(name);
    }
    let mut lists = Vec::new();
    for (resource, names) in by_resource.values() {
        if names.len() < LIST_FROM {
            lists.extend(names.iter().map(|name| (*resource, *name, names)));
        } else {
            lists.push((*resource, "", names));
        }
    }
    let results = map_in_parallel(lists, |(resource, name, names)| {
        let mut homes = Homes::new();
        let query = ListQuery { name, ..ListQuery::default() };
        let listed = cluster.scan_selected(resource, query, |owner| {
            if names.contains(owner.name) {
                homes.insert(owner.uid.into(), owner.namespace.into());
            }
        });
        (resource.path("", ""), listed.needed().map(|()| homes))
    });
    let mut elsewhere: BTreeMap<String, Vec<_>> = BTreeMap::new();
    for (path, result) in results {
        elsewhere.entry(path).or_default().push(result);
    }
    elsewhere
}
