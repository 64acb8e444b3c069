//! Asks the server who serves a resource.

use gc_api::{ServedBy, is_built_in};
use gc_client::ApiResource;
use gc_threads::lock;

use super::Cluster;

impl Cluster {
    /// `None` if that is unknown, as it is for a custom resource to most tenants.
    pub(crate) fn served_by(&self, resource: &ApiResource) -> Option<ServedBy> {
        let name = format!("{}.{}", resource.version, resource.group);
        *lock(&self.servers).entry(name.clone()).or_insert_with(|| self.ask_who_serves(resource, &name))
    }

    fn ask_who_serves(&self, resource: &ApiResource, name: &str) -> Option<ServedBy> {
        if let Some(services) = self.built_in("apiregistration.k8s.io", "apiservices")
            && let Ok(service) = self.client.read_object(services, "", name)
        {
            return Some(ServedBy::of(&service));
        }
        if is_built_in(&resource.group) {
            return Some(ServedBy::ApiServer);
        }
        let definitions = self.built_in("apiextensions.k8s.io", "customresourcedefinitions")?;
        self.client.read(definitions, "", &resource.to_string()).ok().map(|_| ServedBy::ApiServer)
    }
}
