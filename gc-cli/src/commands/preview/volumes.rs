//! Finds the pods that keep a deleted claim, and the claim that keeps a deleted volume, and says when claims are hidden.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use gc_graph::Uid;
use gc_uninstall::{Index, references};
use gc_volumes::Volume;
use serde_json::Value;

use crate::cluster::ClusterView;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::volumes::name_claims_of;

/// Fails the preview if the user may not list claims, because any deleted object can own one. The volumes still name the
/// claims of a deleted namespace.
pub(super) fn report_hidden_claims(cluster: &ClusterView, deleted: &[Uid], out: &mut Report<'_>) {
    if !cluster.gaps.forbidden().contains("persistentvolumeclaims") {
        return;
    }
    let nodes = deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    let namespaces = BTreeSet::from_iter(nodes.filter(|it| it.kind() == "Namespace").map(|it| it.name()));
    let is_doomed = |object: &Value| {
        let volume = Volume::new(object);
        volume.goes_with_claim() && volume.claim.is_some_and(|claim| namespaces.contains(claim.namespace))
    };
    let known = match (!namespaces.is_empty()).then(|| cluster.list_volumes(is_doomed).for_advice()) {
        Some(Some(objects)) if !objects.is_empty() => {
            let volumes = Vec::from_iter(objects.iter().map(Volume::new));
            format!(
                "; the volumes show that it destroys the data of {}",
                name_claims_of(&volumes, &Style { is_wide: true, ..out.style.clone() })
            )
        }
        // The message says that disks can be missing.
        _ => String::new(),
    };
    out.fail(Failure::new(format!(
        "this deletion may destroy disks that the preview lacks, because you may not list persistentvolumeclaims{known}"
    )));
}

/// Pairs each deleted claim with the pods that mount it, and each deleted volume with its claim.
pub(super) fn users(cluster: &ClusterView, deleted: &[Uid]) -> Vec<(Uid, Uid)> {
    let nodes = deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    let claims = nodes.clone().filter(|it| it.kind() == "PersistentVolumeClaim");
    let namespaces: BTreeSet<&str> = claims.map(|it| it.namespace()).collect();
    let mut users = Vec::new();
    if let Some(pods) = cluster.built_in("", "pods") {
        let index = Index::new(&cluster.inventory);
        for namespace in namespaces {
            let listed = cluster.scan_fields(pods, namespace, &[&["spec", "volumes"]], |pod| {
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
