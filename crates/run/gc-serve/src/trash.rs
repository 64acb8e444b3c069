//! Serves the files of the trash as they are on the disk, and says until when volumes are kept.

use std::time::Duration;

use gc_client::{ApiResource, Client, ListQuery};
use gc_loss::volume::{DiskLoss, Volume};
use gc_threads::lock;
use gc_trash::Segment;
use gc_trash_store::{read_index, read_segment, search};
use serde_json::Value;

use crate::answer::Answer;
use crate::pages::Pages;
use crate::request::{Query, parameter};

/// How many volumes are read for one page, and how long each read may take.
const VOLUMES_MAX: usize = 20;
pub(crate) const READ_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) fn page(query: &Query, pages: &Pages) -> Answer {
    let Some(directory) = &pages.trash else { return Answer::error(404, "--trash-dir is not set") };
    let answer = match parameter(query, "file") {
        Some(name) => read_segment(directory, name).map(|frames| Answer::json(&frames)),
        None if parameter(query, "key").is_some() => match frame_query(query) {
            Ok(frames) => search(directory, &frames).map(|page| Answer::json(&page)),
            Err(name) => return Answer::error(400, &format!("the parameter {name} is not valid")),
        },
        None => read_index(directory).map(|index| Answer::json(&index)),
    };
    answer.unwrap_or_else(|error| Answer::error(500, &error.to_string()))
}

/// The error is the name of an invalid parameter.
fn frame_query(query: &Query) -> Result<gc_trash::Query, &'static str> {
    let mut frames = gc_trash::Query::new(time(query, "from", 0)?, time(query, "to", i64::MAX)?);
    frames.key = parameter(query, "key").unwrap_or_default().into();
    frames.tags = parameter(query, "tags").unwrap_or_default().into();
    frames.namespaces =
        parameter(query, "namespaces").map(|names| names.split(',').map(String::from).collect());
    if let Some(name) = parameter(query, "before") {
        frames.before = Some(Segment::parse(name, 0).ok_or("before")?);
    }
    Ok(frames)
}

fn time(query: &Query, name: &'static str, default: i64) -> Result<i64, &'static str> {
    parameter(query, name).map_or(Ok(default), |text| text.parse().or(Err(name)))
}

/// Adds `keptUntil` to the first volumes of `/ui/deleted` that have outlived their claims.
pub(crate) fn add_kept_until(mut deletions: Value, pages: &Pages) -> Value {
    let Some(client) = pages.client.as_ref().map(|client| client.with_response_timeout(READ_TIMEOUT)) else {
        return deletions;
    };
    let volumes = ApiResource {
        namespaced: false,
        ..ApiResource::new("", "v1", "persistentvolumes", "PersistentVolume")
    };
    let items = deletions.pointer_mut("/volumes/items").and_then(Value::as_array_mut).into_iter().flatten();
    let has_outlived =
        |item: &&mut Value| item["fate"] == "volumeRemains" || item["fate"] == "volumeReclaiming";
    for item in items.filter(has_outlived).take(VOLUMES_MAX) {
        let Ok(volume) =
            client.read_object(&volumes, "", item["volume"]["name"].as_str().unwrap_or_default())
        else {
            break;
        };
        let volume = Volume::new(&volume);
        if let Some(loss) = disk_loss(&client, pages, &volume) {
            if loss.is_certain {
                item["fate"] = "destroyed".into();
                item["retainCommand"] = "".into();
            }
            continue;
        }
        let fate = volume.fate(jiff::Timestamp::now().as_second());
        if let Some(until) = fate.until().filter(|_| volume.claim_uid() == item["claim"]["uid"].as_str()) {
            item["keptUntil"] = until.into();
        }
    }
    deletions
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
