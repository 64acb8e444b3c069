//! Classifies owners from the graph and the caches.

use std::time::Duration;

use gc_api::{OwnerReference, Target};
use gc_graph::{Uid, group_of};

use crate::Class;
use crate::state::{State, from_proof_time};

/// The result of classifying an owner from the graph and the caches, without an API request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Known {
    Class(Class),
    /// The owner was proved absent at this time.
    Absent(Duration),
    /// A read for another dependent found the owner in foreground deletion at this time.
    Waiting(Duration),
    /// The owner must be read.
    NeedsRead(Target),
    /// No resource serves the owner's kind (D7).
    KindNotServed,
    /// The owner's kind is not served, and the proof that the owner is absent has expired. A restore from a backup may
    /// have brought back the kind and the owner.
    KindMayReturn,
    /// The item is cluster-scoped and the owner's kind is namespaced, or the owner's name is invalid.
    Unresolvable,
}

impl State {
    /// Classifies an owner reference as far as possible without a request (D5). An owner in foreground deletion must be
    /// read. If `may_reuse_read` is set, an earlier read of that owner is enough, if it is at most
    /// [`gc_api::WAITING_AGE_MAX`] old.
    pub(crate) fn classify(
        &self,
        reference: &OwnerReference,
        item_namespace: &str,
        may_reuse_read: bool,
    ) -> Known {
        if self.is_orphaned(reference, item_namespace) {
            return Known::Class(Class::Orphaned);
        }
        let OwnerReference { api_version, kind, name, .. } = reference;
        // Fast path for an existing owner. It copies nothing, because an object may have 10,000 owner references.
        if self.kinds.resolve_any_version(api_version, kind).is_some()
            && let Some(owner) = self.graph.get(&Uid::new(&reference.uid))
            && self.is_alive(&owner, [api_version, kind, name], item_namespace)
        {
            return Known::Class(Class::Solid);
        }
        let Some(owner) = self.owner_coordinate(reference, item_namespace) else {
            return self.classify_without_kind(reference, item_namespace);
        };
        let Some(target) = self.target(&owner) else { return Known::Unresolvable };
        match self.observed_at(&owner) {
            // An owner in foreground deletion can cause the deletion of the item, so it must be read. Any other
            // existing owner prevents the deletion.
            Some(node) if !node.is_in_foreground_deletion() => return Known::Class(Class::Solid),
            Some(_) => {
                let read_at = self.owners.waiting_since(&owner).filter(|_| may_reuse_read);
                if let Some(read_at) = read_at.filter(|read_at| self.clock.is_waiting_recent(*read_at)) {
                    return Known::Waiting(read_at);
                }
            }
            // Look for a proof of absence in the graph too. The cache evicts entries, but the graph keeps its proof for
            // as long as the owner is referenced (D15).
            None => {
                let in_graph = self.graph.absent_since(&owner).map(from_proof_time);
                let proved_at = in_graph.max(self.owners.absent_since(&owner));
                if let Some(proved_at) = proved_at.filter(|since| self.clock.is_recent(*since)) {
                    return Known::Absent(proved_at);
                }
            }
        }
        Known::NeedsRead(target)
    }

    /// Classifies an owner that exists according to the graph, when the graph may be stale. The owner must be read,
    /// unless the cache has a recent proof that it is absent.
    pub(crate) fn classify_without_graph(&self, reference: &OwnerReference, item_namespace: &str) -> Known {
        let Some(owner) = self.owner_coordinate(reference, item_namespace) else {
            return Known::KindNotServed;
        };
        if let Some(proved_at) = self.owners.absent_since(&owner).filter(|it| self.clock.is_recent(*it)) {
            return Known::Absent(proved_at);
        }
        self.owner_target(reference, item_namespace).map_or(Known::Unresolvable, Known::NeedsRead)
    }

    /// Classifies an owner that cannot be read because its kind is not served. A watch may have reported the owner's
    /// deletion earlier, for example when its CustomResourceDefinition was deleted.
    fn classify_without_kind(&self, reference: &OwnerReference, item_namespace: &str) -> Known {
        let OwnerReference { api_version, kind, .. } = reference;
        // The scope of the kind is unknown, so try both scopes.
        let proofs = [item_namespace, ""]
            .map(|namespace| self.absent_since_in_any_version(&reference.coordinate_in(namespace)));
        match proofs.into_iter().max().flatten() {
            None => Known::KindNotServed,
            Some(proved_at) if self.clock.is_recent(proved_at) => Known::Absent(proved_at),
            // The kind is only temporarily unserved. The item is requeued when the kind is served again or is removed.
            Some(_) if self.kinds.is_unserved(api_version, kind) => Known::KindNotServed,
            // Another version of the kind is served, but the proof is for the wrong scope (namespaced or
            // cluster-scoped).
            Some(_) if self.kinds.resolve_any_version(api_version, kind).is_some() => Known::KindNotServed,
            // No CRD or APIService defines the kind, so the owner cannot exist.
            Some(_) if self.watches.is_undefined(group_of(api_version), self.clock.now()) => {
                Known::Absent(self.clock.now())
            }
            // The server may have been restored from a backup that contains the kind and the owner (S7).
            Some(_) => Known::KindMayReturn,
        }
    }
}
