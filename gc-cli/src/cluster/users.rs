//! Finds the pods that use a PersistentVolumeClaim, and the claim that is bound to a PersistentVolume. A claim or
//! volume cannot finish terminating while it is in use.

use std::collections::BTreeMap;

use gc_api::{CLAIM_FINALIZER, ObjectExt, VOLUME_FINALIZER};
use gc_explain::Cause;
use gc_graph::Uid;
use gc_inventory::FoundCause;
use gc_volumes::{ClaimRef, Volume};
use gc_why_client::{ClaimUsers, users_of_claims};

use crate::cluster::{ClusterView, map_in_parallel};

/// Adds the users of terminating claims and volumes to the inventory, and returns whether it found any. Checks only
/// `targets` and the objects that block their deletion, unless their users are known.
pub(crate) fn find_users(cluster: &mut ClusterView, targets: &[Uid]) -> bool {
    let mut claims: BTreeMap<String, Vec<(String, Uid)>> = BTreeMap::new();
    let mut volumes = Vec::new();
    for FoundCause { cause, objects, .. } in cluster.inventory.causes(targets) {
        let new = objects.iter().filter(|uid| !cluster.with_known_users.contains(uid));
        for node in new.filter_map(|uid| cluster.inventory.graph().get(uid)) {
            let named = (node.name().to_owned(), node.uid());
            match &cause {
                Cause::Finalizer(it) if it == CLAIM_FINALIZER => {
                    claims.entry(node.namespace().to_owned()).or_default().push(named);
                }
                Cause::Finalizer(it) if it == VOLUME_FINALIZER => volumes.push(named),
                _ => {}
            }
        }
    }
    let pods = find_pods(cluster, &claims).unwrap_or(0);
    let claims = find_claims(cluster, volumes).unwrap_or(0);
    0 < pods + claims
}

/// Adds the pods that use the `claims` of each namespace to the inventory, and returns their number.
fn find_pods(cluster: &mut ClusterView, claims: &BTreeMap<String, Vec<(String, Uid)>>) -> Option<usize> {
    let pods = cluster.built_in("", "pods")?.clone();
    let resource = cluster.built_in("", "persistentvolumeclaims")?.clone();
    let found = map_in_parallel(claims.iter().collect(), |(namespace, claims)| {
        users_of_claims(cluster, &pods, &resource, namespace, claims)
    });
    let mut count = 0;
    for (claims, ClaimUsers { users, listed }) in claims.values().zip(found) {
        match listed {
            Ok(()) => cluster.with_known_users.extend(claims.iter().map(|(_, uid)| uid.clone())),
            Err(error) => cluster.gaps.add_unlisted(pods.to_string(), &error),
        }
        for (pod, claim) in &users {
            cluster.observe(&pods, pod);
            cluster.inventory.add_user(claim.clone(), Uid::new(&pod.uid));
        }
        count += users.len();
    }
    Some(count)
}

/// Adds the claims that are bound to the `volumes` to the inventory, and returns their number.
fn find_claims(cluster: &mut ClusterView, volumes: Vec<(String, Uid)>) -> Option<usize> {
    let resource = cluster.built_in("", "persistentvolumes")?.clone();
    let claims = cluster.built_in("", "persistentvolumeclaims")?.clone();
    let found = map_in_parallel(volumes, |(name, volume)| {
        let object = cluster.find(&resource, "", &name).optional()??;
        let ClaimRef { namespace, name, uid } = Volume::new(&object).claim?;
        let claim = cluster.find(&claims, namespace, name).optional()??;
        let bound = (uid == Some(claim.uid())).then_some(volume);
        Some((claim, bound))
    });
    let mut count = 0;
    for (claim, bound) in found.into_iter().flatten() {
        cluster.observe_object(&claims, &claim);
        if let Some(volume) = bound {
            cluster.with_known_users.insert(volume.clone());
            cluster.inventory.add_user(volume, claim.graph_uid());
            count += 1;
        }
    }
    Some(count)
}
