//! Finds the objects that Kubernetes deletes with another one, although they have no owner reference to it.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_client::ListQuery;
use gc_graph::Uid;

use crate::cluster::ClusterView;

const TOKEN_TYPE: &str = "kubernetes.io/service-account-token";

/// Pairs each deleted Service with its Endpoints, and each deleted service account with its token Secrets.
pub(super) fn find(cluster: &ClusterView, deleted: &[Uid]) -> Vec<(Uid, Uid)> {
    let deleted: BTreeSet<&Uid> = deleted.iter().collect();
    let nodes = |kind| cluster.inventory.graph().nodes_of_kind("v1", kind).filter(|it| !it.is_virtual());
    let deleted_by_name = |kind| -> BTreeMap<(&str, &str), Uid> {
        let nodes = nodes(kind).filter(|it| deleted.contains(&it.uid()));
        nodes.map(|it| ((it.namespace(), it.name()), it.uid())).collect()
    };
    let (services, accounts) = (deleted_by_name("Service"), deleted_by_name("ServiceAccount"));
    let mut pairs: Vec<(Uid, Uid)> = nodes("Endpoints")
        .filter_map(|it| Some((services.get(&(it.namespace(), it.name()))?.clone(), it.uid())))
        .collect();
    let Some(secrets) = cluster.built_in("", "secrets") else { return pairs };
    let homes: BTreeSet<&str> = accounts.keys().map(|(namespace, _)| *namespace).collect();
    let staying = nodes("Secret").filter(|it| homes.contains(it.namespace()) && !deleted.contains(&it.uid()));
    for namespace in staying.map(|it| it.namespace()).collect::<BTreeSet<_>>() {
        let query = ListQuery { namespace, fields: &format!("type={TOKEN_TYPE}"), ..ListQuery::default() };
        let tokens = cluster.list_whole(secrets, query).optional().unwrap_or_default();
        for secret in tokens.iter().filter(|it| it["type"] == TOKEN_TYPE) {
            let name = secret.annotation("kubernetes.io/service-account.name");
            let account = name.and_then(|name| accounts.get(&(namespace, name)));
            let token = Some(secret.graph_uid()).filter(|it| cluster.inventory.graph().get(it).is_some());
            pairs.extend(account.cloned().zip(token));
        }
    }
    pairs
}
