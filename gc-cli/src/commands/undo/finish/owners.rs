//! Reads the owners that references name, one level of all objects at a time.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use gc_api::json::Json;
use gc_api::{ObjectExt, Reference, Target};
use gc_client::Error;
use gc_restore::finish::ReadOwner;
use serde_json::Value;

use crate::cluster::{Cluster, map_in_parallel};

/// Repeats `search` until it has seen all owners that it asks for, and returns its last result. In the earlier runs, an
/// owner that is yet to be read counts as absent.
pub(super) fn with_owners<T>(
    cluster: &Cluster,
    mut search: impl FnMut(ReadOwner<'_, Error>) -> Result<T, Error>,
) -> Result<T, Error> {
    let mut known: BTreeMap<Reference, Result<Option<Value>, Error>> = BTreeMap::new();
    loop {
        let unread = RefCell::new(BTreeSet::new());
        let result = search(&|reference, namespace| {
            let owner =
                Reference::new(reference.group(), reference.kind(), namespace, reference.text("name"));
            let Some(read) = known.get(&owner) else {
                unread.borrow_mut().insert(owner);
                return Ok(None);
            };
            read.clone()
        })?;
        let unread = unread.into_inner();
        if unread.is_empty() {
            return Ok(result);
        }
        let reads = map_in_parallel(unread.iter().collect(), |owner| read_whole(cluster, owner));
        known.extend(unread.into_iter().zip(reads));
    }
}

fn read_whole(cluster: &Cluster, owner: &Reference) -> Result<Option<Value>, Error> {
    let Ok(Target { resource, namespace, name }) = cluster.locate(owner) else { return Ok(None) };
    cluster.find(&resource, &namespace, &name).needed()
}
