//! Finds the bindings that would stay without their role.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_graph::{Uid, group_of};
use gc_uninstall::{Need, Reason};

use crate::cluster::ClusterView;

const RBAC: &str = "rbac.authorization.k8s.io";

/// Also adds these bindings to the inventory. A deleted binding has no need: that would move it to
/// an early stage, in which the controllers still need their permissions.
pub(super) fn needs(cluster: &mut ClusterView, deleted: &[Uid]) -> Vec<Need> {
    let nodes = deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    let roles = nodes.filter(|it| group_of(it.api_version()) == RBAC && it.kind().ends_with("Role"));
    let roles = Vec::from_iter(roles.filter_map(|role| Some((role.uid(), cluster.target_of(&role.uid())?))));
    let mut namespaces = BTreeSet::from_iter(roles.iter().map(|(_, role)| role.namespace.as_str()));
    let mut lists = Vec::new();
    // A binding in any namespace can refer to a ClusterRole.
    if namespaces.contains("") {
        namespaces = [""].into();
        lists.push(("clusterrolebindings", ""));
    }
    lists.extend(namespaces.into_iter().map(|namespace| ("rolebindings", namespace)));

    let mut needs = Vec::new();
    for (resource, namespace) in lists {
        let Some(resource) = cluster.built_in(RBAC, resource).cloned() else { continue };
        for binding in cluster.list_whole(&resource, namespace).optional().into_iter().flatten() {
            let role = roles.iter().find(|(_, role)| {
                [binding.text("roleRef.kind"), binding.text("roleRef.name")]
                    == [&role.resource.kind, &role.name]
                    && ["", binding.namespace()].contains(&role.namespace.as_str())
            });
            if let Some((uid, role)) = role.filter(|_| !deleted.contains(&binding.graph_uid())) {
                cluster.observe_object(&resource, &binding);
                let mut need =
                    Need::new(Reason::Role, format!("the role {}", role.name), vec![binding.graph_uid()]);
                need.require_any([uid.clone()]);
                needs.push(need);
            }
        }
    }
    gc_uninstall::controllers::merge(needs)
}
