//! Keeps the history of an uninstalled Helm release out of that of a newer one.

use std::collections::BTreeSet;

use gc_undo::uid_of;
use serde_json::Value;

use crate::cluster::Cluster;
use crate::output::report::Report;

/// The kind and the namespace of a record of Helm, and the name of its release.
fn release_of(object: &Value) -> Option<[String; 3]> {
    let (metadata, labels) = (&object["metadata"], &object["metadata"]["labels"]);
    let fields = [&object["kind"], &metadata["namespace"], &labels["name"]];
    (labels["owner"] == "helm").then(|| fields.map(|field| field.as_str().unwrap_or_default().to_owned()))
}

/// Removes the records of the releases that were installed again. Returns whether there is one.
pub(super) fn keep_newer(cluster: &Cluster, objects: &mut Vec<Value>, out: &mut Report<'_>) -> bool {
    let (releases, count): (BTreeSet<_>, _) =
        (objects.iter().filter_map(release_of).collect(), objects.len());
    for release @ [kind, namespace, name] in &releases {
        let is_own = |object: &Value| release_of(object).as_ref() == Some(release);
        let created =
            |object: &Value| object["metadata"]["creationTimestamp"].as_str().unwrap_or_default().to_owned();
        let (Some(resource), mut is_installed) = (cluster.kinds.resolve("v1", kind), false) else { continue };
        // If they cannot be listed, the restore says so.
        let _ = cluster.client.list_objects(resource, namespace, &mut |live| {
            let is_older = |saved: &Value| {
                uid_of(saved) != uid_of(&live)
                    && saved["data"] != live["data"]
                    && created(saved) <= created(&live)
            };
            is_installed |= is_own(&live) && objects.iter().filter(|saved| is_own(saved)).all(is_older);
        });
        if is_installed {
            objects.retain(|object| !is_own(object));
            out.tell(&format!(
                "The Helm release {name} -n {namespace} was installed or changed since. Its old records are in the \
                 file, but are not restored, because Helm would mix the two histories."
            ));
        }
    }
    objects.len() < count
}
