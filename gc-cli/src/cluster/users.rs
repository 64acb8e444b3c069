//! Finds the pods that use a PersistentVolumeClaim, and the claim that is bound to a PersistentVolume. A claim or
//! volume cannot finish terminating while it is in use.

use std::collections::BTreeMap;

use gc_api::{CLAIM_FINALIZER, VOLUME_FINALIZER};
use gc_client::Error;
use gc_explain::Cause;
use gc_graph::Uid;
use gc_inventory::FoundCause;
use gc_loss::volume::{ClaimRef, Volume};
use gc_why_client::{ClaimUsers, users_of_claims};

use crate::cluster::ClusterView;

/// Adds the users of terminating claims and volumes to the inventory, and returns whether it found any. Checks only
/// `targets` and the objects that block their deletion.
pub(crate) fn find_users(cluster: &mut ClusterView, targets: &[Uid]) -> bool {
    let mut claims: BTreeMap<String, Vec<(String, Uid)>> = BTreeMap::new();
    let mut volumes = Vec::new();
    for FoundCause { cause, objects, .. } in cluster.inventory.causes(targets) {
        for node in objects.iter().filter_map(|uid| cluster.inventory.graph().get(uid)) {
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
    let pods = claims.iter().filter_map(|(namespace, claims)| find_pods(cluster, namespace, claims)).count();
    let claims = volumes.iter().filter_map(|(name, uid)| find_claim(cluster, uid, name)).count();
    0 < pods + claims
}

/// Adds the pods in `namespace` that use any of `claims` to the inventory. Returns `None` if it finds no such pod.
fn find_pods(cluster: &mut ClusterView, namespace: &str, claims: &[(String, Uid)]) -> Option<()> {
    let pods = cluster.built_in("", "pods")?.clone();
    let resource = cluster.built_in("", "persistentvolumeclaims")?.clone();
    let ClaimUsers { users, listed } = users_of_claims(&cluster.client, &pods, &resource, namespace, claims);
    if let Err(error) = listed {
        cluster.gaps.add_unlisted(pods.to_string(), &error);
    }
    for (pod, claim) in &users {
        cluster.observe(&pods, pod);
        cluster.inventory.add_user(claim.clone(), Uid::new(&pod.uid));
    }
    (!users.is_empty()).then_some(())
}

fn find_claim(cluster: &mut ClusterView, volume: &Uid, name: &str) -> Option<()> {
    let volumes = cluster.built_in("", "persistentvolumes")?.clone();
    let claims = cluster.built_in("", "persistentvolumeclaims")?.clone();
    let object = cluster.read_if_possible(&volumes, "", name)?;
    let ClaimRef { namespace, name, uid } = Volume::new(&object).claim?;
    let (claim, _) = match cluster.read(&claims, namespace, name) {
        Err(Error::Status(status)) if status.proves_absent(&claims, name) => return None,
        read => cluster.noting(&claims, read)?,
    };
    (uid == Some(&claim.uid)).then(|| {
        cluster.inventory.add_user(volume.clone(), Uid::new(&claim.uid));
    })
}
