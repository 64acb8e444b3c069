//! The one rule for a 404. A proxy can answer 404 too, so the status code alone proves nothing. The answer has to name
//! the object, or else the API server has to confirm that the CRD of the resource is gone.

use gc_api::{ApiResource, Error, ServedBy, is_built_in};

use crate::reader::Reader;

pub(crate) fn is_not_found(error: &Error) -> bool {
    matches!(error, Error::Status(status) if status.code == 404)
}

/// Whether the server has said that exactly this object does not exist.
pub(crate) fn names_object(resource: &ApiResource, name: &str, error: &Error) -> bool {
    matches!(error, Error::Status(status) if status.proves_absent(resource, name))
}

/// Whether the API server confirms that nothing serves this resource any more. After the deletion of a CRD, the server no
/// longer knows the path, and its 404 names nothing.
pub(crate) fn is_undefined(reader: &dyn Reader, resource: &ApiResource) -> bool {
    if is_built_in(&resource.group) {
        return false;
    }
    let definitions = ApiResource::new(
        "apiextensions.k8s.io",
        "v1",
        "customresourcedefinitions",
        "CustomResourceDefinition",
    );
    let name = resource.to_string();
    let definition = reader.get_metadata(&definitions, "", &name);
    if !definition.is_err_and(|error| names_object(&definitions, &name, &error)) {
        return false;
    }

    // An aggregated API has no CRD either, and its 404 can come from a proxy in front of it.
    let services = ApiResource::new("apiregistration.k8s.io", "v1", "apiservices", "APIService");
    let name = format!("{}.{}", resource.version, resource.group);
    match reader.get(&services, "", &name) {
        Ok(service) => ServedBy::of(&service) == ServedBy::ApiServer,
        Err(error) => names_object(&services, &name, &error),
    }
}
