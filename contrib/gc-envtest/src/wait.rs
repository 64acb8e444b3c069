//! Reads an object until it is gone.

use std::thread;
use std::time::{Duration, Instant};

use gc_api::{Kinds, ObjectId};
use gc_client::{ApiResource, Client, Discovery, discover};
use serde::Serialize;

use crate::error::Error;

const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// The object that has the name at the end of a wait.
pub(crate) struct Remaining {
    pub(crate) id: ObjectId,
    pub(crate) resource: ApiResource,
    pub(crate) discovery: Discovery,
}

/// Requires a UID, which shows that the object has existed under this name.
pub(crate) fn identify(object: &impl Serialize) -> Result<ObjectId, Error> {
    let id =
        ObjectId::of(&serde_json::to_value(object).map_err(|error| Error::InvalidObject(error.to_string()))?);
    let fields = [
        ("apiVersion", &id.api_version),
        ("kind", &id.kind),
        ("metadata.name", &id.name),
        ("metadata.uid", &id.uid),
    ];
    if let Some((field, _)) = fields.into_iter().find(|(_, value)| value.is_empty()) {
        return Err(Error::InvalidObject(format!("it has no {field}")));
    }
    if id.kind == "PartialObjectMetadata" {
        return Err(Error::InvalidObject("it has only metadata, and not its own kind".into()));
    }
    Ok(id)
}

/// Returns `None` if the API server has proved that no object has the name. Failed requests are retried.
pub(crate) fn until_gone(
    client: &Client,
    id: &ObjectId,
    timeout: Duration,
) -> Result<Option<Remaining>, Error> {
    let (start, mut served) = (Instant::now(), None);
    loop {
        let is_last = timeout <= start.elapsed();
        match read(client, id, served.take()) {
            Ok(Some(Remaining { resource, discovery, .. })) if !is_last => {
                served = Some((resource, discovery));
            }
            Err(Error::Unreadable { .. }) if !is_last => {}
            outcome => return outcome,
        }
        thread::sleep(POLL_INTERVAL);
    }
}

fn read(
    client: &Client,
    id: &ObjectId,
    served: Option<(ApiResource, Discovery)>,
) -> Result<Option<Remaining>, Error> {
    let unreadable = |cause| Error::Unreadable { object: id.shown(""), cause };
    let (resource, discovery) = served.map_or_else(|| find_resource(client, id).map_err(unreadable), Ok)?;
    if resource.namespaced && id.namespace.is_empty() {
        return Err(Error::InvalidObject("it has no metadata.namespace".into()));
    }
    let namespace = if resource.namespaced { id.namespace.as_str() } else { "" };
    match client.read(&resource, namespace, &id.name) {
        Ok(meta) => {
            let id = ObjectId::new(&id.api_version, &id.kind, namespace, &id.name, &meta.uid);
            Ok(Some(Remaining { id, resource, discovery }))
        }
        Err(gc_client::Error::Status(status)) if status.proves_absent(&resource, &id.name) => Ok(None),
        Err(error) => Err(unreadable(error.to_string())),
    }
}

fn find_resource(client: &Client, id: &ObjectId) -> Result<(ApiResource, Discovery), String> {
    let ObjectId { api_version, kind, .. } = id;
    let discovery = discover(client).map_err(|error| error.to_string())?;
    if let Some(resource) = Kinds::new(discovery.resources.iter().cloned()).resolve(api_version, kind) {
        return Ok((ApiResource::clone(resource), discovery));
    }
    Err(match discovery.failed.iter().find(|(version, _)| version == api_version) {
        Some((_, cause)) => format!("{api_version} is not available: {cause}"),
        None => format!(
            "the API server does not serve {kind} in {api_version}; if its CustomResourceDefinition was deleted, wait \
             for the definition instead"
        ),
    })
}
