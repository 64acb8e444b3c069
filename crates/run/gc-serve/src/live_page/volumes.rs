//! Finds the volumes that are not named after their claims: those of restored claims, and those made by hand.

use gc_client::ApiResource;
use gc_core::journal::{DeletedVolume, Fate, Volumes, retain_command};
use gc_graph::{Coordinate, Node, Uid};
use gc_loss::volume::Volume;
use gc_threads::lock;
use hashbrown::HashMap;

use crate::pages::Pages;
use crate::trash::READ_TIMEOUT;

/// Completes the claims for which metadata shows no volume. They stay as they are if volumes cannot be listed.
pub(super) fn match_claims(volumes: &mut Volumes, pages: &Pages) {
    let mut unmatched: Vec<&mut DeletedVolume> =
        volumes.items.iter_mut().filter(|it| it.volume.is_none()).collect();
    if unmatched.is_empty() {
        return;
    }
    let Some(mut by_claim) = list_by_claim(pages) else { return };
    for item in &mut unmatched {
        let found = item.claim.as_ref().and_then(|claim| by_claim.remove(&claim.uid));
        let Some(volume) = found else {
            item.retain_command.clear();
            continue;
        };
        item.retain_command = retain_command(&volume.name);
        if item.fate == Fate::ClaimDeleted {
            let is_terminating =
                lock(&pages.sources.state).graph().get(&volume.uid).is_some_and(Node::is_being_deleted);
            let fate = if is_terminating { Fate::VolumeReclaiming } else { Fate::VolumeRemains };
            volumes.counts.entry(item.fate).and_modify(|count| *count = count.saturating_sub(1));
            *volumes.counts.entry(fate).or_default() += 1;
            item.fate = fate;
        }
        item.volume = Some(volume);
    }
    volumes.counts.retain(|_, count| 0 < *count);
}

/// Each volume by the UID of its claim.
fn list_by_claim(pages: &Pages) -> Option<HashMap<Uid, Coordinate>> {
    // An observer of one namespace runs with the rights of a tenant.
    if !pages.watched_namespace.is_empty() {
        return None;
    }
    let client = pages.client.as_ref()?.with_response_timeout(READ_TIMEOUT);
    let resource = ApiResource {
        namespaced: false,
        ..ApiResource::new("", "v1", "persistentvolumes", "PersistentVolume")
    };
    let mut by_claim = HashMap::new();
    let listed = client.list_objects(&resource, "", &mut |object| {
        let volume = Volume::new(&object);
        let Some(claim) = volume.claim_uid() else { return };
        let coordinate = Coordinate {
            api_version: resource.api_version(),
            kind: resource.kind.clone(),
            namespace: String::new(),
            name: volume.name.into(),
            uid: Uid::new(volume.uid),
        };
        by_claim.insert(Uid::new(claim), coordinate);
    });
    listed.is_ok().then_some(by_claim)
}
