//! Reads which kinds can have objects in a namespace.

use std::sync::Mutex;
use std::time::Instant;

use gc_client::{ApiResource, Client, Discovery, Error, discover};
use gc_core::namespaces::NamespacedKinds;

use crate::discovery::{Definition, list_api_services};
use crate::threads::lock;

/// The maximum number of definitions that are read. When a server has just started, hundreds are missing in discovery for a
/// few seconds. The namespaces stay until then.
const DEFINITIONS_READ_MAX: usize = 20;

/// The last kinds that were read. When many namespaces are deleted at once, they share the requests.
#[derive(Debug, Default)]
pub(super) struct KindsCache(Mutex<Option<(Instant, NamespacedKinds)>>);

impl KindsCache {
    /// Returns kinds whose requests began after this call.
    pub(super) fn read(&self, client: &Client) -> Result<NamespacedKinds, Error> {
        let asked_at = Instant::now();
        let mut last = lock(&self.0);
        if let Some((began, kinds)) = &*last
            && asked_at <= *began
        {
            return Ok(kinds.clone());
        }
        let began = Instant::now();
        let kinds = read(client)?;
        *last = Some((began, kinds.clone()));
        Ok(kinds)
    }
}

fn read(client: &Client) -> Result<NamespacedKinds, Error> {
    let discovery = discover(client)?;
    let crds = defining("apiextensions.k8s.io", "customresourcedefinitions", "CustomResourceDefinition");
    let mut definitions = Vec::new();
    let listed = client.list(&crds, "", &mut |meta| definitions.push(meta.name.to_owned()));
    unless_unserved(&discovery, &crds, listed)?;
    let api_services = defining("apiregistration.k8s.io", "apiservices", "APIService");
    let listed = list_api_services(client, &api_services);
    let api_services = unless_unserved(&discovery, &api_services, listed)?.unwrap_or_default();
    let mut kinds = NamespacedKinds::new(&discovery, &definitions, &api_services);
    let missing: Vec<String> =
        kinds.missing_definitions().iter().take(DEFINITIONS_READ_MAX).cloned().collect();
    for definition in missing {
        if !can_have_objects(client, &crds, &definition)? {
            kinds.exclude(&definition);
        }
    }
    Ok(kinds)
}

/// The resources that define others have the same path on every API server. They are read even if discovery does not return
/// them.
fn defining(group: &str, resource: &str, kind: &str) -> ApiResource {
    ApiResource::new(group, "v1", resource, kind)
}

/// Some API servers have no custom resources, or no aggregated APIs. Then discovery does not return this resource either.
fn unless_unserved<T>(
    discovery: &Discovery,
    resource: &ApiResource,
    answer: Result<T, Error>,
) -> Result<Option<T>, Error> {
    let is_same = |it: &ApiResource| (&it.group, &it.resource) == (&resource.group, &resource.resource);
    match answer {
        Err(Error::Status(status)) if status.code == 404 && !discovery.resources.iter().any(is_same) => {
            Ok(None)
        }
        answer => answer.map(Some),
    }
}

/// Whether a definition is served and namespaced. One that was just deleted has no objects.
fn can_have_objects(client: &Client, crds: &ApiResource, name: &str) -> Result<bool, Error> {
    match Definition::read(client, crds, name) {
        Err(Error::Status(status)) if status.proves_absent(crds, name) => Ok(false),
        definition => definition.map(|it| it.is_served() && it.is_namespaced()),
    }
}
