//! Selects the objects of `--helm`.

use std::collections::BTreeSet;

use gc_api::Propagation;
use gc_graph::Uid;

use super::release::{Driver, Release, has_resource_policy};
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::select::manifests::Manifest;
use crate::select::request::Request;
use crate::select::selector::{KEEP_ANNOTATION, read, target_of};

/// The objects of a release that exist. They are in the inventory.
pub(crate) struct ReleaseObjects {
    pub(crate) release: Release,
    /// The objects that every version of Helm deletes, and the records.
    pub(crate) deleted: Vec<Uid>,
    records: Vec<Uid>,
    /// The objects with a resource policy.
    pub(crate) kept: Vec<Uid>,
    /// The objects that no longer say that they belong to the release. Only newer versions of Helm leave them.
    foreign: Vec<Uid>,
    /// Whether `helm uninstall` would look for some of the objects in the wrong namespace.
    pub(crate) misleads_helm: bool,
}

impl ReleaseObjects {
    pub(crate) fn warn_about_kept(&self, cluster: &ClusterView, out: &mut Report<'_>) {
        if !self.kept.is_empty() {
            let names = cluster.names(&self.kept, out.style);
            out.warn(format!("Helm keeps these because of {KEEP_ANNOTATION}: {names}"));
        }
    }

    /// The user has named a release, and so has selected none of its data.
    pub(crate) fn request(&self, cascade: Propagation) -> Request {
        let mut request = Request::new(self.deleted.clone(), cascade);
        request.options.selected.clear();
        let last = self.records.last();
        request.at_risk =
            self.foreign.iter().filter_map(|object| Some((last?.clone(), object.clone()))).collect();
        request
    }
}

/// Reads the release `name` in the namespace of the command, and its objects.
pub(crate) fn select(
    cluster: &mut ClusterView,
    name: &str,
    out: &mut Report<'_>,
) -> Result<ReleaseObjects, Failure> {
    let release = read_release(cluster, name)?;
    cluster.selects_many = true;
    let record = |object: &serde_json::Value| Manifest {
        source: format!("release {name}"),
        object: object.clone(),
        is_saved: false,
        intact_at_s: None,
    };
    let records: Vec<Manifest> = release.records.iter().map(record).collect();
    let (with_policy, others): (Vec<_>, Vec<_>) =
        release.manifests.iter().partition(|manifest| has_resource_policy(manifest));
    // Helm fails too if it does not know the kind of an object that it has to delete.
    let locate = |cluster: &ClusterView, manifest: &Manifest| {
        target_of(cluster, manifest, |_| Ok(release.namespace_of(manifest).into()))
    };
    let targets =
        others.iter().map(|manifest| locate(cluster, manifest)).collect::<Result<Vec<_>, _>>().map_err(
            |failure| {
                failure.hint("helm uninstall needs it too, so install it again for as long as that takes")
            },
        )?;
    let record_targets =
        records.iter().map(|manifest| locate(cluster, manifest)).collect::<Result<Vec<_>, _>>()?;
    let kept_targets: Vec<_> =
        with_policy.iter().filter_map(|manifest| locate(cluster, manifest).ok()).collect();

    let (mut deleted, mut foreign) = (BTreeSet::new(), BTreeSet::new());
    for found in read(cluster, &targets, out)?.found {
        let is_owned = found.object.as_ref().is_some_and(|object| release.owns(object));
        if is_owned { &mut deleted } else { &mut foreign }.insert(Uid::new(&found.meta.uid));
    }
    let mut uids = |targets| -> Result<Vec<Uid>, Failure> {
        Ok(read(cluster, targets, out)?.found.iter().map(|found| Uid::new(&found.meta.uid)).collect())
    };
    let (records, kept) = (uids(&record_targets)?, uids(&kept_targets)?);
    deleted.extend(records.iter().cloned());
    let misleads_helm = others.iter().zip(&targets).any(|(manifest, target)| {
        target.resource.namespaced && target.namespace != release.namespace_for_helm(manifest)
    });
    let objects = ReleaseObjects {
        misleads_helm,
        release,
        deleted: Vec::from_iter(deleted),
        records,
        kept,
        foreign: Vec::from_iter(foreign),
    };
    warn(cluster, &objects, out);
    Ok(objects)
}

/// Whether the release is known not to exist.
pub(crate) fn is_gone(cluster: &Cluster, name: &str) -> bool {
    matches!(
        Driver::of_environment().and_then(|driver| Release::read(cluster, driver, &cluster.namespace, name)),
        Ok(None)
    )
}

fn read_release(cluster: &Cluster, name: &str) -> Result<Release, Failure> {
    let namespace = &cluster.namespace;
    if cluster.is_all_namespaces {
        return Err(Failure::new("a release cannot be found in all namespaces").hint("use -n instead of -A"));
    }
    if !name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-.".contains(letter)) {
        return Err(Failure::new(format!("--helm: {name:?} is not the name of a release"))
            .hint("helm list -A shows them"));
    }
    let release = Driver::of_environment().and_then(|driver| Release::read(cluster, driver, namespace, name));
    let release =
        release.map_err(|cause| Failure::new(format!("cannot read the release {name}")).because(cause))?;
    release.ok_or_else(|| {
        Failure::new(format!("there is no release {name} in the namespace {namespace}"))
            .hint("helm list -A shows all releases")
    })
}

fn warn(cluster: &ClusterView, objects: &ReleaseObjects, out: &mut Report<'_>) {
    if objects.misleads_helm {
        let id = &objects.release.id;
        out.warn(format!(
            "a program such as Flux has installed this release into {}, and this is what it would delete; helm uninstall \
             would delete the objects of these names in {} instead",
            id.target_namespace, id.storage_namespace
        ));
    }
    if !objects.foreign.is_empty() {
        out.warn(format!(
            "these no longer have the label and annotations of the release; they count as deleted, although Helm \
             leaves them since version 4.3: {}",
            cluster.names(&objects.foreign, out.style)
        ));
    }
    if !objects.release.hooks.is_empty() {
        let hooks = out.style.list(&objects.release.hooks);
        out.warn(format!("Helm runs hooks, and what they delete is neither shown nor saved: {hooks}"));
    }
}
