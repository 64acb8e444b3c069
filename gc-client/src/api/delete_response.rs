//! Reads from the response to a DELETE whether the object is gone.

use gc_api::{NAMESPACE_FINALIZER, Terminating};
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::ApiResource;

/// Not protobuf, because its decoder skips the grace period, which nothing else needs.
pub(crate) const ACCEPT_JSON_METADATA: &str =
    "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json";

/// A `Status`, or the metadata of the deleted object. The HTTP status is 200 whether or not the object is gone.
#[derive(Deserialize)]
struct Body {
    metadata: Metadata,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Metadata {
    deletion_timestamp: Option<IgnoredAny>,
    deletion_grace_period_seconds: Option<i64>,
    finalizers: Option<Vec<String>>,
}

/// What the object waits for. `None` if it is gone, or if the body has no metadata, as from some aggregated APIs.
pub(crate) fn terminating(resource: &ApiResource, body: &[u8]) -> Option<Terminating> {
    let Body { metadata } = serde_json::from_slice(body).ok()?;
    metadata.deletion_timestamp?;
    let mut finalizers = metadata.finalizers.unwrap_or_default();
    // A namespace has this finalizer in its spec, which the response leaves out.
    if resource.group.is_empty() && resource.resource == "namespaces" {
        finalizers.insert(0, NAMESPACE_FINALIZER.to_owned());
    }
    Terminating::new(finalizers, metadata.deletion_grace_period_seconds.unwrap_or_default())
}
