//! Saves one named object before the search, which takes seconds over a slow link.

use std::path::Path;

use gc_client::ApiResource;
use gc_past::{Place, replay_deletions};
use gc_undo::Selection;

use crate::cluster::Cluster;
use crate::save::{Saved, save_copies};

/// Returns the file, if the watch cache has the object. Errors are left to the search, which reads and saves again.
pub(super) fn save(cluster: &Cluster, selection: &Selection, path: Option<&Path>) -> Option<Saved> {
    let [wanted] = &selection.types[..] else { return None };
    let namespace = selection.namespace_of(wanted);
    // A cluster-scoped object, such as a namespace, is of little use without its contents.
    if wanted.name.is_empty() || namespace.is_empty() {
        return None;
    }
    let mut resource = ApiResource::clone(cluster.kinds.resolve_in_group(&wanted.group, &wanted.kind)?);
    cluster.use_stored_versions(std::slice::from_mut(&mut resource)).for_advice()?;
    let mut saved: Option<Saved> = None;
    replay_deletions(
        cluster.lend_client(),
        Place::new(&resource, namespace).named(&wanted.name),
        &mut |object| match &mut saved {
            Some(earlier) => _ = earlier.rewrite(cluster, [object].into_iter()),
            None => saved = save_copies(cluster, [object].into_iter(), path).ok(),
        },
    );
    saved
}
