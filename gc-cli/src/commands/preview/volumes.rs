//! Finds the pods that keep a deleted claim, and the claim that keeps a deleted volume.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use gc_client::Fields;
use gc_graph::Uid;
use gc_loss::volume::Volume;
use gc_uninstall::{Index, references};
use serde_json::Value;

use crate::cluster::ClusterView;

/// Pairs each deleted claim with the pods that mount it, and each deleted volume with its claim.
pub(super) fn users(cluster: &ClusterView, deleted: &[Uid]) -> Vec<(Uid, Uid)> {
    let nodes = deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    let claims = nodes.clone().filter(|it| it.kind() == "PersistentVolumeClaim");
    let namespaces: BTreeSet<&str> = claims.map(|it| it.namespace()).collect();
    let mut users = Vec::new();
    if let (Some(pods), Ok(fields)) = (cluster.built_in("", "pods"), Fields::new([["spec", "volumes"]])) {
        let index = Index::new(&cluster.inventory);
        for namespace in namespaces {
            let listed = cluster.scan_fields(pods, namespace, Some(&fields), |pod| {
                let volumes = pod.fields.first().and_then(|it| it.value()).unwrap_or(&Value::Null);
                let claims = references::claims(pod.name, volumes);
                let claims = claims.filter_map(|name| index.find("PersistentVolumeClaim", namespace, &name));
                users.extend(claims.map(|claim| (claim, Uid::new(pod.uid))));
                ControlFlow::Continue(())
            });
            listed.optional();
        }
    }
    let volumes = nodes.filter(|it| it.kind() == "PersistentVolume").map(|it| it.uid());
    for (uid, volume) in cluster.read_all(volumes.collect()) {
        users.extend(Volume::new(&volume).claim_uid().map(|claim| (uid, Uid::new(claim))));
    }
    users
}
