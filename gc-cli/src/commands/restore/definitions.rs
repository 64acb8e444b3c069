//! Points to the objects that a deleted definition (CRD) may have had. `undo` can save the definition before them.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_graph::group_of;
use gc_print::Command;

use crate::cluster::Cluster;
use crate::output::report::Report;
use crate::select::manifests::Manifest;

/// The names of the definitions that were saved from a cluster, are not served now, and have no object in `saved`.
pub(super) fn without_objects(cluster: &Cluster, saved: &[Manifest]) -> Vec<String> {
    let mut kinds = BTreeSet::new();
    for Manifest { object, .. } in saved {
        kinds.insert([object["apiVersion"].as_str().map(group_of), object["kind"].as_str()]);
    }
    let mut names = Vec::new();
    let unsure =
        saved.iter().filter(|manifest| manifest.intact_at_s.is_none()).map(|manifest| &manifest.object);
    for definition in unsure.filter(|object| object["kind"] == "CustomResourceDefinition") {
        let spec = &definition["spec"];
        let has_objects = kinds.contains(&[spec["group"].as_str(), spec["names"]["kind"].as_str()]);
        if !definition.uid().is_empty() && !has_objects && cluster.resource_named(definition.name()).is_none()
        {
            names.push(definition.name().to_owned());
        }
    }
    names
}

pub(super) fn advise_undo(names: &[String], out: &mut Report<'_>) {
    if names.is_empty() {
        return;
    }
    let style = out.style;
    out.advise(
        &format!(
            "The files have no objects of {}. If it had any, and was deleted in the last minutes, run at once:",
            style.list(names)
        ),
        Command::plugin("undo crd").words(names),
    );
}
