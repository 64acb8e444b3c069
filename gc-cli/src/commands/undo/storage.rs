//! Looks at the volumes before anything else.

use gc_client::{Error, ListQuery};
use gc_loss::volume::{Advice, Volume};
use gc_print::Command;
use gc_undo::{LiveStorage, Selection};
use serde_json::Value;

use crate::cluster::Cluster;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::output::style::Style;

/// What cannot be listed is left out. The steps after the search read the volumes again, and report failures.
pub(super) fn read(cluster: &Cluster, selection: &Selection) -> LiveStorage {
    let mut storage = LiveStorage::default();
    storage.volumes =
        cluster.list_volumes(|volume| Volume::new(volume).goes_with_claim()).unwrap_or_default();
    if !storage.volumes.is_empty() {
        let namespace = if selection.is_namespaced() { &selection.namespace } else { "" };
        storage.claims = list_metadata(cluster, "persistentvolumeclaims", namespace);
        storage.namespaces = list_metadata(cluster, "namespaces", "");
    }
    storage
}

fn list_metadata(cluster: &Cluster, resource: &str, namespace: &str) -> Vec<Value> {
    let mut objects = Vec::new();
    if let Some(resource) = cluster.built_in("", resource) {
        let query = ListQuery { namespace, is_metadata_enough: true, ..ListQuery::default() };
        let _ = cluster.client.list_selected(resource, query, &mut |object| objects.push(object));
    }
    objects
}

/// Says what has become of the `volumes` that were in danger when they were read.
pub(super) fn conclude(cluster: &Cluster, volumes: &[Value], out: &mut Report<'_>) {
    let Some(resource) = cluster.built_in("", "persistentvolumes") else { return };
    let mut left = Vec::new();
    let mut lost = Vec::new();
    for volume in volumes {
        match cluster.client.read_object(resource, "", Volume::new(volume).name) {
            Ok(live) if !Volume::new(&live).goes_with_claim() => {}
            Err(Error::Status(status)) if status.code == 404 => {
                lost.extend(Volume::new(volume).claim.map(|claim| claim.to_string()));
            }
            _ => left.push(volume.clone()),
        }
    }
    if let Some(finding) = endangered(&left, out.style) {
        out.conclude(finding);
    }
    if !lost.is_empty() {
        let text = format!("the volume of {} was not retained, and has gone meanwhile.", lost.join(", "));
        out.conclude(Finding::new(Topic::Lost, text));
    }
}

pub(super) fn endangered(volumes: &[Value], style: &Style) -> Option<Finding> {
    let volumes: Vec<Volume<'_>> = volumes.iter().map(Volume::new).collect();
    if volumes.is_empty() {
        return None;
    }
    let claims: Vec<String> = volumes.iter().filter_map(|volume| Some(volume.claim?.to_string())).collect();
    let names: Vec<&str> = volumes.iter().map(|volume| volume.name).collect();
    let text = format!(
        "These claims are being deleted, and their volumes are not retained: {}. To keep the data, run at \
         once:",
        style.list(&claims)
    );
    Some(Finding::new(Topic::Todo, text).with([Command::patch_volumes(&names, &Advice::Retain)]))
}
