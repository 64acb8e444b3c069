//! Reads from the cluster what has become of the volumes of deleted claims.

use std::time::Duration;

use gc_client::{ApiResource, Client, ListQuery};
use gc_journal::journal::Volumes;
use gc_threads::lock;
use gc_volumes::{DiskLoss, DriverObject, Phase, Volume};
use serde_json::{Value, json};

use crate::live_page::LivePage;

/// For how many volumes of one page the driver's own object is read, and how long each read may take.
const DISKS_MAX: usize = 20;
const READ_TIMEOUT: Duration = Duration::from_secs(1);
/// A busy server can take seconds for the list, on which every judgement of a disk depends.
const LIST_TIMEOUT: Duration = Duration::from_secs(5);

/// `volumes` as `kubectl gc deleted` judges them, with those that wait to be destroyed in the wanted namespaces. Without
/// a `client`, the viewer may not see volumes.
pub(crate) fn present_state(
    mut volumes: Volumes,
    client: Option<&Client>,
    page: &LivePage,
    is_wanted: &dyn Fn(&str) -> bool,
) -> Value {
    let objects = client
        .and_then(|client| list(&client.with_response_timeout(LIST_TIMEOUT), !volumes.items.is_empty()));
    let client = client.map(|client| client.with_response_timeout(READ_TIMEOUT));
    let live: Vec<Volume<'_>> = objects.iter().flatten().map(Volume::new).collect();
    let now_s = jiff::Timestamp::now().as_second();
    volumes.add_waiting(&live, now_s, is_wanted);
    let mut reads = 0;
    let items = volumes.judge(objects.is_some().then_some(&live), now_s, &mut |volume| {
        let wanted = volume.driver_object()?;
        reads += 1;
        disk_loss(client.as_ref().filter(|_| reads <= DISKS_MAX), page, wanted)
    });
    let mut answer = json!({"counts": volumes.counts, "items": items});
    if client.is_some() && objects.is_none() {
        answer["isUnread"] = true.into();
    }
    answer
}

/// `None` if the list fails. An open page asks all day, so the bound volumes are kept only if they are needed.
fn list(client: &Client, needs_bound: bool) -> Option<Vec<Value>> {
    let resource = ApiResource {
        namespaced: false,
        ..ApiResource::new("", "v1", "persistentvolumes", "PersistentVolume")
    };
    let mut objects = Vec::new();
    let mut keep = |object: Value| {
        let volume = Volume::new(&object);
        if needs_bound || volume.is_in_trash || volume.phase == Phase::Released {
            objects.push(object);
        }
    };
    client.list_objects(&resource, "", &mut keep).ok()?;
    Some(objects)
}

fn disk_loss(client: Option<&Client>, page: &LivePage, wanted: DriverObject) -> Option<DiskLoss> {
    let resource = lock(&page.sources.state).kinds().resolve_in_group(&wanted.group, &wanted.kind).cloned();
    let query = ListQuery { name: &wanted.name, is_metadata_enough: true, ..ListQuery::default() };
    let mut objects = Vec::new();
    let listed =
        resource.and_then(|it| client?.list_selected(&it, query, &mut |object| objects.push(object)).ok());
    wanted.loss(listed.map(|_| &objects[..]))
}
