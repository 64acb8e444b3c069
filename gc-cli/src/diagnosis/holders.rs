//! Finds the holders of a terminating object, which are the objects that block its deletion. Uses gc-daemon's graph if
//! possible (X1c), and otherwise lists objects from the API server.

use std::collections::BTreeSet;

use gc_explain::{Cause, Remaining};
use gc_graph::{Node, Uid};
use gc_inventory::FoundCause;

use crate::cluster::ClusterView;
use crate::cluster::users::find_users;
use crate::output::failure::Failure;

/// Adds the objects that block the deletion of `target` to the inventory. For blockers that are not terminating yet,
/// gc-daemon reports only a count and a few examples. With `needs_all`, this function lists them from the API server.
pub(crate) fn find(cluster: &mut ClusterView, target: &Uid, needs_all: bool) -> Result<(), Failure> {
    forget_report(cluster);
    let mut from_daemon = BTreeSet::from([target.clone()]);
    if let Some(daemon) = &cluster.daemon
        && let Some(mut remaining) =
            daemon.get::<Option<Remaining>>(&format!("/debug/remaining?uid={target}"))?
    {
        if needs_all && !remaining.not_deleted.is_empty() {
            remaining = Remaining { last_gone_seconds: remaining.last_gone_seconds, ..Remaining::default() };
        }
        for (name, objects) in std::mem::take(&mut remaining.objects) {
            let Some(resource) = cluster.resource_named(&name).cloned() else { continue };
            objects.iter().for_each(|meta| cluster.observe(&resource, meta));
            from_daemon.extend(objects.iter().map(|meta| Uid::new(&meta.uid)));
        }
        cluster.remaining = remaining;
    }
    list(cluster, target);
    // The lists can return terminating objects that gc-daemon did not report, such as objects of unwatched resources or
    // pods that use a claim. The report does not say what blocks these objects. If any of them can have blockers, also
    // list the resources that gc-daemon watches.
    let is_unsearched = |node: Node<'_>| {
        node.is_being_deleted()
            && !from_daemon.contains(&node.uid())
            && !cluster.inventory.scopes(&node.uid()).is_empty()
    };
    if !cluster.remaining.watched.is_empty() && cluster.inventory.graph().nodes().any(is_unsearched) {
        cluster.remaining.watched.clear();
        cluster.remaining.not_deleted.clear();
        cluster.listed.clear();
        list(cluster, target);
    }
    Ok(())
}

/// A report covers one object. The lists for that object have skipped the resources that its report covered.
pub(super) fn forget_report(cluster: &mut ClusterView) {
    if !std::mem::take(&mut cluster.remaining).watched.is_empty() {
        cluster.listed.clear();
    }
}

fn list(cluster: &mut ClusterView, target: &Uid) {
    cluster.list_holders(std::slice::from_ref(target));
    // The first round can find the claim of a volume, and the second the pods of that claim.
    for _ in 0..2 {
        if !find_users(cluster, std::slice::from_ref(target)) {
            break;
        }
        cluster.list_holders(std::slice::from_ref(target));
    }
    if cluster.remaining.watched.is_empty() {
        cluster.list_cluster_scoped_dependents();
    }
}

/// Counts the objects in `found`, plus those that gc-daemon counted for the same cause but did not name.
pub(crate) fn count(cluster: &ClusterView, found: &FoundCause) -> usize {
    let ClusterView { inventory, remaining, .. } = cluster;
    if let Cause::NotDeleted(finalizer) = found.cause
        && let Some(counted) = remaining.not_deleted.get(finalizer)
    {
        let resources =
            found.objects.iter().filter_map(|uid| inventory.resource(inventory.graph().get(uid)?));
        return counted + resources.filter(|it| !remaining.watched.contains(&it.to_string())).count();
    }
    found.objects.len()
}
