//! Finds the objects that the admission policy of `deploy/protection.yaml` protects.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_client::ListQuery;
use gc_graph::Uid;
use gc_uninstall::Index;
use gc_why::{Facts, PROTECTION_LABEL, has_protection_label, is_protection_installed, protected_objects};

use crate::cluster::{ClusterView, map_in_parallel};
use crate::diagnosis;

/// The deleted objects that have the label, and the claims whose volumes have it.
#[derive(Default)]
pub(super) struct Protected {
    /// Empty if the policy is known not to be installed.
    pub(super) labelled: Vec<Uid>,
    /// Those that stay for certain: the policy is known to be installed, and their definition is not deleted.
    pub(super) refused: Vec<Uid>,
}

pub(super) fn find(cluster: &mut ClusterView, facts: &mut Facts, deleted: &BTreeSet<Uid>) -> Protected {
    let may_be_installed =
        !deleted.is_empty() && diagnosis::gather(cluster, facts, is_protection_installed) != Some(false);
    let mut labelled = if may_be_installed { labelled(cluster, deleted) } else { Vec::new() };
    // A claim is also protected by the label of its volume.
    let nodes = deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    let candidates =
        nodes.filter(|node| node.kind() == "PersistentVolumeClaim" || labelled.contains(&node.uid()));
    let candidates: Vec<_> = candidates.map(diagnosis::object_id).collect();
    if candidates.is_empty() {
        return Protected::default();
    }
    let mut refused = diagnosis::gather(cluster, facts, |facts| protected_objects(facts, &candidates));
    labelled.extend(refused.iter().filter(|uid| !labelled.contains(uid)).cloned().collect::<BTreeSet<_>>());
    let exposed = exposed(cluster, &labelled, deleted);
    refused.retain(|uid| !exposed.contains(uid));
    Protected { labelled, refused }
}

/// The `labelled` objects whose definition is deleted. The API server removes them without asking the policy.
pub(super) fn exposed(cluster: &ClusterView, labelled: &[Uid], deleted: &BTreeSet<Uid>) -> Vec<Uid> {
    let index = Index::new(&cluster.inventory);
    let definition = |uid: &Uid| index.definition_of(cluster.inventory.graph().get(uid)?);
    let is_exposed =
        |uid: &&Uid| definition(uid).is_some_and(|it| deleted.contains(&it) && !labelled.contains(&it));
    labelled.iter().filter(is_exposed).cloned().collect()
}

fn labelled(cluster: &ClusterView, deleted: &BTreeSet<Uid>) -> Vec<Uid> {
    let inventory = &cluster.inventory;
    let nodes = deleted.iter().filter_map(|uid| inventory.graph().get(uid));
    let places = nodes.filter_map(|node| {
        let resource = inventory.resource(node)?;
        Some((resource.path(node.namespace(), ""), (resource, node.namespace())))
    });
    let lists =
        map_in_parallel(BTreeMap::from_iter(places).into_values().collect(), |(resource, namespace)| {
            cluster
                .list_whole(
                    resource,
                    ListQuery { namespace, labels: PROTECTION_LABEL, ..ListQuery::default() },
                )
                .optional()
        });
    let labelled = lists.iter().flatten().flatten().filter(|object| has_protection_label(object));
    labelled.map(|object| object.graph_uid()).filter(|uid| deleted.contains(uid)).collect()
}
