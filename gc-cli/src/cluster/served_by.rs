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

    /// Like [`is_built_in`], but also right for a group that is newer than this program. Every user may read the schemas,
    /// and those of kube-apiserver are named after the Go module `k8s.io/api`.
    pub(crate) fn is_part_of_kubernetes(&self, resource: &ApiResource) -> bool {
        if is_built_in(&resource.group) {
            return true;
        }
        let Some(package) = resource.group.strip_suffix(".k8s.io") else { return false };
        let path = format!("/openapi/v3/apis/{}", resource.api_version());
        let Some(document) = self.get_document(&path).for_advice() else { return false };
        let schema = format!("io.k8s.api.{package}.{}.{}", resource.version, resource.kind);
        document["components"]["schemas"][schema].is_object()
    }

    fn ask_who_serves(&self, resource: &ApiResource, name: &str) -> Option<ServedBy> {
        if let Some(services) = self.built_in("apiregistration.k8s.io", "apiservices")
            && let Some(service) = self.get(services, "", name).for_advice()
        {
            return Some(ServedBy::of(&service));
        }
        if self.is_part_of_kubernetes(resource) {
            return Some(ServedBy::ApiServer);
        }
        let definitions = self.built_in("apiextensions.k8s.io", "customresourcedefinitions")?;
        self.get_metadata(definitions, "", &resource.to_string()).for_advice().map(|_| ServedBy::ApiServer)
    }
}
