//! Reads the owner that a reference names.

use gc_api::json::Json;
use gc_api::{ObjectExt, Reference, Target};
use gc_client::Error;
use serde_json::Value;

use crate::cluster::Cluster;

pub(super) fn read_whole_owner(
    cluster: &Cluster,
    reference: &Value,
    namespace: &str,
) -> Result<Option<Value>, Error> {
    let owner = Reference::new(reference.group(), reference.kind(), namespace, reference.text("name"));
    let Ok(Target { resource, namespace, name }) = cluster.locate(&owner) else { return Ok(None) };
    match cluster.client.read_object(&resource, &namespace, &name) {
        Err(Error::Status(status)) if status.code == 404 => Ok(None),
        read => read.map(Some),
    }
}
