//! Finds out which objects of a stage still exist.

use gc_client::{Error, ObjectMeta};
use gc_graph::Uid;
use gc_read::read_metadata;

use super::object::Object;
use crate::cluster::Cluster;

/// Removes the objects that are gone. An object that cannot be read stays, and one such error is returned.
pub(super) fn remove_gone(cluster: &Cluster, objects: &mut Vec<Object>) -> Option<Error> {
    remove(cluster, objects, true)
}

/// Like [`remove_gone`], but also removes the objects that are terminating.
pub(super) fn remove_deleted(cluster: &Cluster, objects: &mut Vec<Object>) -> Option<Error> {
    remove(cluster, objects, false)
}

fn remove(cluster: &Cluster, objects: &mut Vec<Object>, keeps_terminating: bool) -> Option<Error> {
    let mut failure = None;
    let reads = read_each(cluster, objects);
    for (object, read) in std::mem::take(objects).into_iter().zip(reads) {
        match read {
            Ok(Some(meta))
                if Uid::new(&meta.uid) == object.uid && (keeps_terminating || !meta.being_deleted) =>
            {
                objects.push(object);
            }
            Ok(_) => {}
            Err(error) => {
                failure = Some(error);
                objects.push(object);
            }
        }
    }
    failure
}

/// Whether the user lacks the permission, or is a service account that no longer exists.
pub(super) fn is_denied(error: &Error) -> bool {
    matches!(error, Error::Status(status) if matches!(status.code, 401 | 403))
}

/// Whether reads prove that no object has the name of one of `objects`.
pub(super) fn all_names_are_free(cluster: &Cluster, objects: &[Object]) -> bool {
    read_each(cluster, objects).iter().all(|read| matches!(read, Ok(None)))
}

fn read_each(cluster: &Cluster, objects: &[Object]) -> Vec<Result<Option<ObjectMeta>, Error>> {
    read_metadata(cluster, &Vec::from_iter(objects.iter().map(|object| object.target.clone())))
}
