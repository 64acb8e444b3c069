//! Reads the objects that a restore asks for.

use gc_api::Target;
use gc_client::Error;
use gc_restore::{RequestError, Restore};
use serde_json::Value;

use crate::cluster::Cluster;
use crate::cluster::objects::read_objects;

pub(super) fn read_all(cluster: &Cluster, restore: &mut Restore) {
    loop {
        let targets = restore.unread();
        if targets.is_empty() {
            return;
        }
        read(cluster, restore, &targets);
    }
}

pub(super) fn read(cluster: &Cluster, restore: &mut Restore, targets: &[Target]) {
    for (target, read) in targets.iter().zip(read_each(cluster, targets)) {
        restore.observe(target, read);
    }
}

pub(super) fn read_each(cluster: &Cluster, targets: &[Target]) -> Vec<Result<Option<Value>, RequestError>> {
    let reads = read_objects(cluster, targets, |_, object| Some(object));
    reads.into_iter().map(|read| read.map_err(request_error)).collect()
}

pub(super) fn request_error(error: Error) -> RequestError {
    match error {
        Error::Status(status) if status.message.is_empty() => {
            RequestError::status(status.code, status.to_string())
        }
        Error::Status(status) => RequestError::status(status.code, status.message),
        // The request was not sent, and never will be.
        Error::Invalid { cause, .. } => RequestError::status(400, cause),
        other => RequestError::unanswered(other.to_string()),
    }
}
