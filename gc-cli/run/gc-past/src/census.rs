//! Which objects of a resource exist now. This takes a few bytes for each, because there can be a hundred thousand.

use std::hash::BuildHasher;

use gc_api::MetaRef;
use gc_undo::Record;
use hashbrown::{DefaultHashBuilder, HashMap};

/// A watch replays at most this many of the writes that the present objects show. It sends whole objects, and so is far
/// slower than a list of metadata.
const REPLAYED_WRITES_MAX: usize = 2_000;
/// Helm gives its records names that begin so.
const HELM_PREFIX: &str = "sh.helm.release.";

/// An object of which only the name is known.
#[derive(Clone)]
pub(crate) struct Named {
    pub(crate) namespace: String,
    pub(crate) name: String,
    pub(crate) uid: String,
}

impl Named {
    pub(crate) fn of(meta: &MetaRef<'_>) -> Named {
        Named { namespace: meta.namespace.into(), name: meta.name.into(), uid: meta.uid.into() }
    }

    pub(crate) fn of_record(Record { id, uid, .. }: &Record) -> Named {
        Named { namespace: id.namespace.clone(), name: id.name.clone(), uid: uid.clone() }
    }
}

#[derive(Default)]
pub(crate) struct Census {
    hasher: DefaultHashBuilder,
    /// The hash of each UID, by the hash of the namespace and the name.
    uids: HashMap<u64, u64>,
    versions: Vec<u64>,
    pub(crate) terminating: Vec<Named>,
    pub(crate) has_helm_records: bool,
}

impl Census {
    pub(crate) fn add(&mut self, meta: &MetaRef<'_>) {
        self.uids.insert(self.hasher.hash_one((meta.namespace, meta.name)), self.hasher.hash_one(meta.uid));
        self.versions.push(meta.resource_version.parse().unwrap_or(0));
        self.has_helm_records |= meta.name.starts_with(HELM_PREFIX);
        if meta.being_deleted {
            self.terminating.push(Named::of(meta));
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.uids.len()
    }

    /// Whether the object of this name has this UID. `None` if there is none.
    pub(crate) fn has_uid(&self, namespace: &str, name: &str, uid: &str) -> Option<bool> {
        let present = self.uids.get(&self.hasher.hash_one((namespace, name)))?;
        Some(*present == self.hasher.hash_one(uid))
    }

    /// The version of the latest write that an object shows.
    pub(crate) fn last_write(&self) -> u64 {
        self.versions.iter().copied().max().unwrap_or(0)
    }

    /// The earliest version from which a watch is cheap enough.
    pub(crate) fn watch_start(&mut self) -> u64 {
        match self.versions.len().checked_sub(REPLAYED_WRITES_MAX + 1) {
            Some(position) => (*self.versions.select_nth_unstable(position).1).max(1),
            None => 1,
        }
    }
}
