//! Finds out which objects of a stage still exist.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use gc_api::Target;
use gc_client::{Client, Error};
use gc_graph::Uid;
use gc_threads::lock;

use super::object::Object;
use crate::cluster::send_in_parallel;

/// From this number of objects of one resource in one namespace, a list is faster than a read of each.
const LIST_FROM: usize = 20;

/// Removes the objects that are gone. An object that cannot be read stays, and one such error is returned.
pub(super) fn remove_gone(client: &Client, objects: &mut Vec<Object>) -> Option<Error> {
    remove(client, objects, true)
}

/// Like [`remove_gone`], but also removes the objects that are terminating.
pub(super) fn remove_deleted(client: &Client, objects: &mut Vec<Object>) -> Option<Error> {
    remove(client, objects, false)
}

fn remove(client: &Client, objects: &mut Vec<Object>, keeps_terminating: bool) -> Option<Error> {
    let stays = |is_terminating: bool| keeps_terminating || !is_terminating;
    let mut groups: BTreeMap<String, Vec<&Object>> = BTreeMap::new();
    for object in objects.iter() {
        groups.entry(object.target.resource.path(&object.target.namespace, "")).or_default().push(object);
    }
    let (mut existing, mut unlisted) = (BTreeSet::new(), Vec::new());
    for group in groups.into_values() {
        let is_listed = LIST_FROM <= group.len()
            && group.first().is_some_and(|Object { target, .. }| {
                let mut add = |meta: gc_client::MetaRef<'_>| {
                    existing.extend(stays(meta.being_deleted).then(|| Uid::new(meta.uid)));
                };
                client.list(&target.resource, &target.namespace, &mut add).is_ok()
            });
        if !is_listed {
            unlisted.extend(group);
        }
    }
    let (existing, failure) = (Mutex::new(existing), Mutex::new(None));
    send_in_parallel(unlisted, |Object { uid, target: Target { resource, namespace, name } }| {
        match client.read(resource, namespace, name) {
            Ok(meta) if Uid::new(&meta.uid) != *uid || !stays(meta.being_deleted) => return,
            // After the deletion of a definition, the 404 does not name the object. No request depends on this answer
            // alone: the next stage lists again.
            Err(Error::Status(status)) if status.code == 404 => return,
            Err(error) => *lock(&failure) = Some(error),
            Ok(_) => {}
        }
        lock(&existing).insert(uid.clone());
    });
    let existing = lock(&existing);
    objects.retain(|it| existing.contains(&it.uid));
    lock(&failure).take()
}

/// Whether reads prove that no object has the name of one of `objects`.
pub(super) fn all_names_are_free(client: &Client, objects: &[Object]) -> bool {
    objects.iter().all(|Object { target: Target { resource, namespace, name }, .. }| {
        matches!(client.read(resource, namespace, name), Err(Error::Status(status)) if status.proves_absent(resource, name))
    })
}
