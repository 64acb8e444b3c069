//! Discovers the namespaced kinds. A namespace can be finalized only when it contains no objects of any of these kinds.

use std::sync::Mutex;
use std::time::Instant;

use gc_client::{ApiResource, Client, Discovery, Error, discover};
use gc_controllers::{Definition, list_api_services};
use gc_namespaces::NamespacedKinds;
use gc_threads::lock;

/// CRDs that are missing from discovery are read individually, until this many turn out to block the namespace. Just
/// after an API server starts, hundreds can be missing, and further reads would not change the outcome.
const BLOCKING_DEFINITIONS_MAX: usize = 20;

/// Caches the most recently discovered kinds, so that namespaces that are deleted at the same time share the discovery
/// requests.
#[derive(Debug, Default)]
pub(crate) struct KindsCache(Mutex<Option<(Instant, NamespacedKinds)>>);

impl KindsCache {
    /// Returns the current namespaced kinds. The cached result is used only if another thread started its discovery
    /// after this call began. An older result could lack a kind that was just added.
    pub(crate) fn read(&self, client: &Client) -> Result<NamespacedKinds, Error> {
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
    // CRDs and APIServices have the same paths on every API server, so they can be listed even if discovery omits them.
    let group = "apiextensions.k8s.io";
    let crds = ApiResource::new(group, "v1", "customresourcedefinitions", "CustomResourceDefinition");
    let mut definitions = Vec::new();
    let listed = client.list(&crds, "", &mut |meta| definitions.push(meta.name.to_owned()));
    unless_unserved(&discovery, &crds, listed)?;
    let api_services = ApiResource::new("apiregistration.k8s.io", "v1", "apiservices", "APIService");
    let listed = list_api_services(client, &api_services);
    let api_services = unless_unserved(&discovery, &api_services, listed)?;
    let mut kinds = NamespacedKinds::new(&discovery, &definitions, &api_services);
    let (missing, mut blocking) = (kinds.missing_definitions().to_vec(), 0);
    for definition in missing {
        if can_have_objects(client, &crds, &definition)? {
            blocking += 1;
        } else {
            kinds.exclude(&definition);
        }
        if blocking == BLOCKING_DEFINITIONS_MAX {
            break;
        }
    }
    Ok(kinds)
}

/// Treats a 404 as an empty list if `resource` is also missing from discovery. This is normal for API servers that do
/// not support CRDs or aggregated APIs.
fn unless_unserved<T: Default>(
    discovery: &Discovery,
    resource: &ApiResource,
    answer: Result<T, Error>,
) -> Result<T, Error> {
    let is_same = |it: &ApiResource| (&it.group, &it.resource) == (&resource.group, &resource.resource);
    match answer {
        Err(Error::Status(status)) if status.code == 404 && !discovery.resources.iter().any(is_same) => {
            Ok(T::default())
        }
        answer => answer,
    }
}

/// Whether a namespace can contain objects of the CRD `name`, that is, whether the CRD exists, is served and is
/// namespaced.
fn can_have_objects(client: &Client, crds: &ApiResource, name: &str) -> Result<bool, Error> {
    match Definition::read(client, crds, name) {
        Err(Error::Status(status)) if status.proves_absent(crds, name) => Ok(false),
        definition => definition.map(|it| it.is_served() && it.is_namespaced()),
    }
}
