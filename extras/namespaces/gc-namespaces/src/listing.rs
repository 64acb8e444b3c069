//! The objects of a namespace.

use std::collections::BTreeMap;
use std::sync::Arc;

use gc_api::json_patch::remove_finalizer;
use gc_api::{
    ApiResource, FOREGROUND_FINALIZER, MetaRef, ORPHAN_FINALIZER, Request, Target, policy_of_finalizers,
};
use gc_graph::Uid;
use serde::{Deserialize, Serialize};

/// The maximum number of requests that are created from one list. The remaining objects are deleted after a later list.
const DELETIONS_MAX: usize = 10_000;
/// Once the patches from one list reach this total size, no more patches are created from that list. A single patch can
/// take a megabyte (F3).
const PATCH_BYTES_MAX: usize = 1 << 20;
/// The maximum number of distinct finalizers that are counted, since users can create any number of them.
const FINALIZERS_MAX: usize = 50;

/// The objects of one resource in a namespace, according to one list. The list must be a consistent read (without a
/// resourceVersion) that begins after [`Step::List`](crate::Step::List).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listing {
    pub(crate) resource: Arc<ApiResource>,
    pub(crate) count: usize,
    /// The number of objects with each finalizer.
    pub(crate) finalizers: BTreeMap<String, usize>,
    /// The requests to send: deletions, and patches that remove `orphan` or `foregroundDeletion` from a terminating
    /// object.
    pub(crate) deletions: Vec<Request>,
    #[serde(skip)]
    patch_bytes: usize,
    /// Why the list is incomplete, or why an object cannot be deleted.
    pub(crate) failure: Option<String>,
}

impl Listing {
    /// An empty list.
    pub fn new(resource: Arc<ApiResource>) -> Listing {
        Listing { resource, ..Listing::default() }
    }

    /// Counts a listed object. If possible, also creates the request that deletes the object or removes its finalizer.
    pub fn add(&mut self, object: &MetaRef<'_>) {
        self.count += 1;
        for finalizer in object.finalizers {
            if self.finalizers.len() < FINALIZERS_MAX || self.finalizers.contains_key(*finalizer) {
                *self.finalizers.entry((*finalizer).to_owned()).or_default() += 1;
            }
        }
        let has = |finalizer: &str| object.finalizers.contains(&finalizer);
        let finalizer = [ORPHAN_FINALIZER, FOREGROUND_FINALIZER].into_iter().find(|it| has(it));
        let is_held = object.being_deleted && (finalizer.is_none() || object.malformed.is_some());
        if is_held || DELETIONS_MAX <= self.deletions.len() {
            return;
        }
        if object.uid.is_empty() || object.resource_version.is_empty() {
            let name = object.name;
            self.fail(format!(
                "{} {name} has no UID or no resourceVersion, so it is not deleted",
                self.resource
            ));
            return;
        }
        let target = Target {
            resource: Arc::clone(&self.resource),
            namespace: object.namespace.to_owned(),
            name: object.name.to_owned(),
        };
        let request = match finalizer {
            Some(_) if object.being_deleted && PATCH_BYTES_MAX <= self.patch_bytes => return,
            // Remove the finalizer here, because the garbage collector may be disabled or ignore this resource. The
            // object's dependents are deleted with the namespace anyway.
            Some(finalizer) if object.being_deleted => {
                remove_finalizer(&target, &object.to_owned(), finalizer)
            }
            _ => Request::Delete {
                target,
                uid: Uid::new(object.uid),
                resource_version: object.resource_version.to_owned(),
                policy: policy_of_finalizers(has),
            },
        };
        if let Request::Patch { body, .. } = &request {
            self.patch_bytes += body.len();
        }
        self.deletions.push(request);
    }

    /// Records that the list is incomplete, or that an object cannot be deleted. Only the first reason is kept.
    pub fn fail(&mut self, reason: String) {
        self.failure.get_or_insert(reason);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn f3_patches_of_one_list_are_limited() {
        let finalizers = [ORPHAN_FINALIZER; 1_000];
        let object = MetaRef {
            uid: "u",
            resource_version: "1",
            being_deleted: true,
            finalizers: &finalizers,
            ..MetaRef::default()
        };
        let mut listing = Listing::default();
        (0..1_000).for_each(|_| listing.add(&object));
        assert_eq!(listing.count, 1_000);
        assert!((10..100).contains(&listing.deletions.len()), "{}", listing.deletions.len());
        listing.add(&MetaRef { being_deleted: false, ..object });
        assert!(matches!(listing.deletions.last(), Some(Request::Delete { .. })));
    }
}
