//! Reads from the cluster what has become of the volumes of deleted claims.

use std::time::Duration;

use gc_api::ObjectExt;
use gc_client::{ApiResource, Client, ListQuery, Request};
use gc_graph::Uid;
use gc_journal::journal::{DeletedVolume, Fate, Volumes};
use gc_loss::volume::{Disk, DiskLoss, Reclaim, Volume, keys};
use gc_threads::lock;
use hashbrown::HashMap;
use serde_json::{Value, json};

use crate::pages::Pages;

/// For how many volumes of one page the driver's own object is read, and how long each read may take.
const DISKS_MAX: usize = 20;
const READ_TIMEOUT: Duration = Duration::from_secs(1);

/// `volumes` as they are now, with `isDoomed`, `hasRetain`, `isRetained` and `keptUntil`, and with those in the trash
/// whose namespaces are wanted. `None` if volumes cannot be listed.
pub(super) fn present_state(
    mut volumes: Volumes,
    client: &Client,
    pages: &Pages,
    is_wanted: &dyn Fn(&str) -> bool,
) -> Option<Value> {
    let client = client.with_response_timeout(READ_TIMEOUT);
    let objects = if volumes.items.is_empty() { list_trashed(&client) } else { list_all(&client) }?;
    let live: Vec<Volume<'_>> = objects.iter().map(Volume::new).collect();
    volumes.add_trashed(&live, is_wanted);
    volumes.compare(&live);

    let by_name: HashMap<&str, &Volume<'_>> = live.iter().map(|volume| (volume.name, volume)).collect();
    let expiring: Vec<Disk> =
        live.iter().filter(|volume| volume.can_expire()).filter_map(Volume::disk).collect();
    let now_s = jiff::Timestamp::now().as_second();
    let mut answer = json!(volumes);
    for (item, fields) in volumes.items.iter().zip(answer["items"].as_array_mut()?) {
        if let Some(volume) = item.volume.as_ref().and_then(|volume| by_name.get(&*volume.name)) {
            fields["isDoomed"] = is_doomed(item, volume).into();
            fields["isRetained"] = is_retained(item, volume, &expiring).into();
            fields["hasRetain"] = (loses_claim(item, volume) && volume.policy == Reclaim::Retain).into();
        }
    }
    let has_outlived = |fate: Fate| matches!(fate, Fate::VolumeRemains | Fate::VolumeReclaiming);
    let items = volumes.items.iter().zip(answer["items"].as_array_mut()?);
    for (position, (item, fields)) in items.filter(|(item, _)| has_outlived(item.fate)).enumerate() {
        let Some(volume) = item.volume.as_ref().and_then(|volume| by_name.get(&*volume.name)) else {
            continue;
        };
        if DISKS_MAX <= position && volume.driver_object().is_some() {
            continue;
        }
        match (disk_loss(&client, pages, volume), volume.fate(now_s).until()) {
            (Some(loss), _) if loss.is_certain => {
                fields["fate"] = "destroyed".into();
                fields["retainCommand"] = "".into();
            }
            (None, Some(until)) => fields["keptUntil"] = until.into(),
            _ => {}
        }
    }
    Some(answer)
}

/// Whether the volume is bound to the item's claim, and that is being deleted.
fn loses_claim(item: &DeletedVolume, volume: &Volume<'_>) -> bool {
    let is_going = matches!(item.fate, Fate::ClaimTerminating | Fate::NamespaceTerminating);
    let is_bound = item.claim.as_ref().map(|claim| claim.uid.clone()) == volume.claim_uid().map(Uid::new);
    is_going && is_bound
}

/// Whether the data is destroyed as soon as the claim is gone.
fn is_doomed(item: &DeletedVolume, volume: &Volume<'_>) -> bool {
    let is_left_to_trash = volume.object.label(keys::LABEL) == Some("true");
    loses_claim(item, volume)
        && volume.goes_with_claim()
        && !is_left_to_trash
        && volume.possible_loss().is_none()
}

/// Whether the disk stays when the claim is gone. `expiring` are the disks that other volumes can destroy.
fn is_retained(item: &DeletedVolume, volume: &Volume<'_>, expiring: &[Disk]) -> bool {
    loses_claim(item, volume)
        && volume.policy == Reclaim::Retain
        && volume.possible_loss().is_none()
        && !volume.is_exposed_despite_retain()
        && volume.disk().is_none_or(|disk| !expiring.iter().any(|other| other.may_be(&disk)))
}

fn resource() -> ApiResource {
    ApiResource { namespaced: false, ..ApiResource::new("", "v1", "persistentvolumes", "PersistentVolume") }
}

fn list_all(client: &Client) -> Option<Vec<Value>> {
    let mut objects = Vec::new();
    client.list_objects(&resource(), "", &mut |object| objects.push(object)).ok()?;
    Some(objects)
}

/// An open page asks for this all day, so the API server answers from its cache.
fn list_trashed(client: &Client) -> Option<Vec<Value>> {
    let path = format!("{}?labelSelector={}%3Dkept&resourceVersion=0", resource().path("", ""), keys::LABEL);
    let response = client.send_ok(&Request::get(&path, "application/json")).ok()?;
    let mut list: Value = serde_json::from_slice(&response.body).ok()?;
    Some(std::mem::take(list.get_mut("items")?.as_array_mut()?))
}

fn disk_loss(client: &Client, pages: &Pages, volume: &Volume<'_>) -> Option<DiskLoss> {
    let wanted = volume.driver_object()?;
    let resource = lock(&pages.sources.state).kinds().resolve_in_group(&wanted.group, &wanted.kind).cloned();
    let query = ListQuery { name: &wanted.name, is_metadata_enough: true, ..ListQuery::default() };
    let mut objects = Vec::new();
    let listed =
        resource.and_then(|it| client.list_selected(&it, query, &mut |object| objects.push(object)).ok());
    wanted.loss(listed.map(|_| &objects[..]))
}
