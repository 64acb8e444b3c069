//! Selects the objects that the manifests of `-f` and `-k` describe.

use std::collections::BTreeSet;
use std::sync::Arc;

use gc_api::{LabelSelector, ObjectExt, Target, is_built_in};
use gc_client::ApiResource;
use gc_graph::group_of;

use super::{RemovedKinds, namespaces_for_projects, target_in};
use crate::args::SelectorFlags;
use crate::cluster::Cluster;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::select::manifests::{self, Manifest};

/// `helm uninstall` leaves an object whose manifest has this annotation.
pub(crate) const KEEP_ANNOTATION: &str = "helm.sh/resource-policy: keep";

/// Also returns the paths of the objects with [`KEEP_ANNOTATION`].
pub(super) fn targets_in_manifests(
    cluster: &Cluster,
    flags: &SelectorFlags,
    removed_kinds: RemovedKinds,
    out: &mut Report<'_>,
) -> Result<(Vec<Target>, BTreeSet<String>), Failure> {
    let labels = manifest_filter(flags, out)?;
    let (mut targets, mut kept) = (Vec::new(), BTreeSet::new());
    for manifest in manifests::read(flags, out)?.iter().filter(|it| labels.matches(&it.object)) {
        match target_of(cluster, manifest, |resource| namespace_of(cluster, manifest, resource)) {
            Ok(target) => {
                kept.extend(is_kept(manifest).then(|| path_of(&target)));
                targets.push(target);
            }
            Err(_) if removed_kinds == RemovedKinds::Skip && is_kind_removed(cluster, manifest) => {
                let (kind, api_version) = (manifest.kind(), manifest.api_version());
                out.warn(format!("the server has no kind {kind} in {api_version}; skipping its objects"));
            }
            Err(failure) => out.fail(failure),
        }
    }
    Ok((targets, kept))
}

pub(super) fn path_of(target: &Target) -> String {
    target.resource.path(&target.namespace, &target.name)
}

fn is_kept(manifest: &Manifest) -> bool {
    let policy = manifest.object.annotation("helm.sh/resource-policy");
    policy.is_some_and(|it| it.trim().eq_ignore_ascii_case("keep"))
}

/// Whether no version serves the kind of the manifest: its CRD was deleted, or Kubernetes has removed it.
fn is_kind_removed(cluster: &Cluster, manifest: &Manifest) -> bool {
    let group = group_of(manifest.api_version());
    // Kubernetes removes only alpha and beta versions, so an unknown kind in a stable one is a typo.
    let is_unstable = ["alpha", "beta"].iter().any(|word| manifest.api_version().contains(word));
    cluster.kinds.similar(manifest.api_version(), manifest.kind()).is_none()
        && !cluster.discovery.failed.iter().any(|(version, _)| group_of(version) == group)
        && (!is_built_in(group) || is_unstable)
}

/// What to do about a manifest whose kind is not served in its API version.
fn advice_for_unserved(cluster: &Cluster, api_version: &str, kind: &str) -> String {
    match cluster.kinds.similar(api_version, kind) {
        Some(served) => format!("the server has {} in {}", served.kind, served.api_version()),
        None if is_built_in(group_of(api_version)) => "check the spelling".into(),
        None => "check that its CRD is installed".into(),
    }
}

/// The selector that the labels in a manifest must match.
pub(crate) fn manifest_filter(flags: &SelectorFlags, out: &mut Report<'_>) -> Result<LabelSelector, Failure> {
    if !flags.field_selector.trim().is_empty() {
        out.warn("--field-selector has no effect on the objects of -f and -k, as in kubectl".into());
    }
    parse_labels(&flags.selector)
}

/// Parses the value of `-l`.
pub(crate) fn parse_labels(selector: &str) -> Result<LabelSelector, Failure> {
    LabelSelector::parse(selector).map_err(|part| {
        Failure::new(format!("-l: {part:?} is not valid"))
            .hint("write KEY=VALUE, KEY!=VALUE, KEY in (A,B), KEY or !KEY")
    })
}

/// Where the object of a manifest is. `namespace` says in which namespace, for the object's resource.
pub(crate) fn target_of(
    cluster: &Cluster,
    manifest: &Manifest,
    namespace: impl Fn(&ApiResource) -> Result<String, Failure>,
) -> Result<Target, Failure> {
    let (api_version, kind, name) = (manifest.api_version(), manifest.kind(), manifest.name());
    let Some(resource) = cluster.kinds.resolve(api_version, kind) else {
        return Err(manifest.error(&if cluster.note_unavailable(|version| version == api_version) {
            format!("{kind} {name:?}: the API {api_version} is not available")
        } else {
            let advice = advice_for_unserved(cluster, api_version, kind);
            format!("{kind} {name:?}: the server has no kind {kind} in {api_version}; {advice}")
        }));
    };
    if name.is_empty() {
        return Err(manifest.error(&format!("a {kind} has no metadata.name")));
    }
    if resource.namespaced && cluster.is_all_namespaces && manifest.namespace().is_empty() {
        return Err(manifest.error(&format!("{kind} {name:?} has no namespace; use -n instead of -A")));
    }
    let resource = Arc::new(namespaces_for_projects(cluster, resource).clone());
    Ok(target_in(&resource, &namespace(&resource)?, name))
}

/// The namespace of a manifest's object. `--namespace` is the default for it, and must not contradict it.
pub(crate) fn namespace_of(
    cluster: &Cluster,
    manifest: &Manifest,
    resource: &ApiResource,
) -> Result<String, Failure> {
    match manifest.namespace() {
        _ if !resource.namespaced => Ok(String::new()),
        "" => Ok(cluster.namespace.clone()),
        own if cluster.is_namespace_given && own != cluster.namespace => Err(manifest.error(&format!(
            "the namespace {own:?} of {} {:?} does not match -n {}; for a Helm release, use --helm RELEASE with \
             delete or preview delete; leave out -n only if every manifest names its namespace",
            manifest.kind(),
            manifest.name(),
            cluster.namespace
        ))),
        own => Ok(own.to_owned()),
    }
}
