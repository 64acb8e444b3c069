//! `undo -f` and `-k`. The manifests only name the objects, which come back as they were in the cluster.

use std::collections::BTreeSet;

use gc_api::{ObjectExt, Reference};
use gc_client::ApiResource;
use gc_print::Command;
use gc_undo::{Selection, Undo, Wanted};

use super::not_found::existing;
use crate::args::SelectorFlags;
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::select::manifests::{self, Manifest};
use crate::select::selector::{namespace_of, parse_labels};

/// Selects the objects that `kubectl delete` deletes with the same flags.
pub(super) fn select(
    selection: &mut Selection,
    cluster: &Cluster,
    flags: &SelectorFlags,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let labels = parse_labels(&flags.selector)?;
    let all = manifests::read(flags, out)?;
    if let Some(saved) = all.first().filter(|_| all.iter().all(|manifest| manifest.is_saved)) {
        let command = Command::plugin("restore -f").word(&saved.source);
        return Err(Failure::new(format!("{} has saved objects", saved.source)).hint_to_run(
            "to create them again, run:",
            command,
            out.style,
        ));
    }
    for manifest in all.iter().filter(|manifest| labels.matches(&manifest.object)) {
        // An empty name would select all objects of the kind.
        if manifest.name().is_empty() {
            out.warn(format!("{}: skipping a {} without metadata.name", manifest.source, manifest.kind()));
            continue;
        }
        let resource = resource_of(cluster, manifest, &all);
        let mut wanted = Wanted::new(&resource, manifest.name());
        wanted.namespace = namespace_of(cluster, manifest, &resource)?;
        selection.types.push(wanted);
    }
    if selection.types.is_empty() {
        return Err(Failure::new("the manifests select no object"));
    }
    let namespaced = selection.types.iter().filter(|wanted| wanted.is_namespaced);
    let namespaces: BTreeSet<&str> = namespaced.map(|wanted| &*wanted.namespace).collect();
    if let [only] = Vec::from_iter(namespaces)[..] {
        selection.namespace = only.into();
    }
    Ok(())
}

/// The definition of a kind can have been deleted too. Then only its manifest says whether the kind has namespaces.
fn resource_of(cluster: &Cluster, manifest: &Manifest, all: &[Manifest]) -> ApiResource {
    let group = manifest.object.group();
    if let Some(served) = cluster.kinds.resolve_in_group(group, manifest.kind()) {
        return ApiResource::clone(served);
    }
    let mut specs = all.iter().map(|other| &other.object["spec"]);
    let definition = specs.find(|spec| spec["group"] == group && spec["names"]["kind"] == manifest.kind());
    let namespaced = definition.is_none_or(|spec| spec["scope"] != "Cluster");
    ApiResource { namespaced, ..ApiResource::new(group, "", "", manifest.kind()) }
}

/// A sentence about the objects of the manifests that neither exist nor come back, if there are any.
pub(super) fn missing(cluster: &ClusterView, undo: &Undo, style: &Style) -> Option<String> {
    let members = undo.contents().members();
    let selection = &undo.history().selection;
    let mut names = Vec::new();
    for wanted in &selection.types {
        let mut single = Selection::default();
        single.types.push(wanted.clone());
        if !single.missing(&members).is_empty() && existing(cluster, &single).is_empty() {
            names
                .push(Reference::new(&wanted.group, &wanted.kind, &wanted.namespace, &wanted.name).shown(""));
        }
    }
    (!names.is_empty()).then(|| {
        format!("In the manifests, but not among the deletions that are taken back: {}.", style.list(&names))
    })
}
