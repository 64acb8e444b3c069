//! Finds out which objects of a stage still exist.

use gc_client::{Client, Error, ObjectMeta};
use gc_graph::Uid;

use super::object::Object;
use crate::cluster::objects::read_metadata;

/// Removes the objects that are gone. An object that cannot be read stays, and one such error is returned.
pub(super) fn remove_gone(client: &Client, objects: &mut Vec<Object>) -> Option<Error> {
    remove(client, objects, true)
}

/// Like [`remove_gone`], but also removes the objects that are terminating.
pub(super) fn remove_deleted(client: &Client, objects: &mut Vec<Object>) -> Option<Error> {
    remove(client, objects, false)
}

fn remove(client: &Client, objects: &mut Vec<Object>, keeps_terminating: bool) -> Option<Error> {
    let mut failure = None;
    let reads = read_each(client, objects);
    for (object, read) in std::mem::take(objects).into_iter().zip(reads) {
        match read {
            Ok(Some(meta))
                if Uid::new(&meta.uid) == object.uid && (keeps_terminating || !meta.being_deleted) =>
            {
                objects.push(object);
            }
            Ok(_) => {}
            // After the deletion of a definition, the 404 does not name the object. No request depends on this answer
            // alone: the next stage lists again.
            Err(Error::Status(status)) if status.code == 404 => {}
            Err(error) => {
                failure = Some(error);
                objects.push(object);
            }
        }
    }
    failure
}

/// Whether reads prove that no object has the name of one of `objects`.
pub(super) fn all_names_are_free(client: &Client, objects: &[Object]) -> bool {
    read_each(client, objects).iter().all(|read| matches!(read, Ok(None)))
}

fn read_each(client: &Client, objects: &[Object]) -> Vec<Result<Option<ObjectMeta>, Error>> {
    read_metadata(client, &Vec::from_iter(objects.iter().map(|object| object.target.clone())))
}
