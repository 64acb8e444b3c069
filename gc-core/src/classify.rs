//! Classifies owners from the graph and the caches, and maps objects to the resources that serve them.

use std::sync::Arc;
use std::time::Duration;

use gc_graph::{Coordinate, Node, OwnerState, Uid, group_of};

use crate::api::NAME_BYTES_MAX;
use crate::state::{State, from_proof_time};
use crate::{ApiResource, Class, DependentSearch, OwnerReference, Target};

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
    /// The item is cluster-scoped and the owner's kind is namespaced, or the owner's name is invalid (D6).
    Unresolvable,
}

impl State {
    /// Classifies an owner reference as far as possible without a request (D5). An owner in foreground deletion must be
    /// read. If `may_reuse_read` is set, an earlier read of that owner is enough, if it is at most
    /// [`crate::WAITING_AGE_MAX`] old.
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

    /// Where to read an owner that is believed to exist. Prefers the watched API version, because the version in the
    /// reference may need a conversion webhook that fails (S10).
    pub(crate) fn owner_target(&self, reference: &OwnerReference, item_namespace: &str) -> Option<Target> {
        let owner = self.coordinate_in_any_version(reference, item_namespace)?;
        let watched = self.observed_at(&owner);
        watched.and_then(|node| self.target(&node.coordinate())).or_else(|| self.target(&owner))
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

    /// The coordinate of the owner that `reference` names. An owner of a namespaced kind is in the item's namespace.
    /// `None` if no resource serves the kind.
    ///
    /// If the referenced version is not served, falls back to another version, but only for an owner that was observed
    /// or proved absent. For any other owner, the apiVersion may be a mistake, so a 404 would prove nothing.
    pub(crate) fn owner_coordinate(
        &self,
        reference: &OwnerReference,
        item_namespace: &str,
    ) -> Option<Coordinate> {
        let owner = self.coordinate_in_any_version(reference, item_namespace)?;
        let is_known = self.kinds.resolve(&reference.api_version, &reference.kind).is_some()
            || self.observed_at(&owner).is_some()
            || self.absent_since_in_any_version(&owner).is_some();
        is_known.then_some(owner)
    }

    /// Like [`State::owner_coordinate`], but falls back to another API version even if the owner was neither observed
    /// nor proved absent.
    pub(crate) fn coordinate_in_any_version(
        &self,
        reference: &OwnerReference,
        item_namespace: &str,
    ) -> Option<Coordinate> {
        let OwnerReference { api_version, kind, .. } = reference;
        let exact = self.kinds.resolve(api_version, kind);
        let resource = exact.or_else(|| self.kinds.resolve_any_version(api_version, kind))?;
        let namespace = if resource.namespaced { item_namespace } else { "" };
        Some(Coordinate { api_version: resource.api_version(), ..reference.coordinate_in(namespace) })
    }

    /// When an owner was last proved absent, in any version of its API group.
    fn absent_since_in_any_version(&self, owner: &Coordinate) -> Option<Duration> {
        let in_graph = self.graph.absent_since_in_any_version(owner).map(from_proof_time);
        in_graph.max(self.owners.absent_since_in_any_version(owner))
    }

    /// Whether the graph has this owner, and it is orphaning its dependents in `namespace`.
    pub(crate) fn is_orphaning(&self, owner: &Uid, namespace: &str) -> bool {
        self.graph.get(owner).is_some_and(|owner| is_orphaning_in(owner, namespace))
    }

    /// Whether the owner in a reference is being deleted, or was deleted, with the Orphan policy.
    pub(crate) fn is_orphaned(&self, reference: &OwnerReference, item_namespace: &str) -> bool {
        let uid = Uid::new(&reference.uid);
        // Check the graph first: the cache may have evicted an owner that still has the finalizer `orphan`.
        if self.is_orphaning(&uid, item_namespace) {
            return true;
        }
        if !self.owners.is_uid_orphaned(&uid) {
            return false;
        }
        if let Some(owner) = self.owner_coordinate(reference, item_namespace) {
            return self.owners.is_orphaned(&owner);
        }
        // The scope of the kind is unknown, so try both scopes.
        [item_namespace, ""].iter().any(|it| self.owners.is_orphaned(&reference.coordinate_in(it)))
    }

    /// Whether the graph alone shows that an item needs no work (D17): all of its references name existing owners, and
    /// none of these owners waits for its dependents or orphans them.
    pub(crate) fn all_owners_alive(&self, item: &Node<'_>) -> bool {
        item.named_owners().all(|(reference, owner)| {
            matches!(owner, OwnerState::Observed(owner) if self.is_alive(&owner, reference, item.namespace()))
        })
    }

    /// Whether `owner` was observed, matches the reference in any API version, and neither waits for its dependents nor
    /// orphans them.
    fn is_alive(&self, owner: &Node<'_>, reference: [&str; 3], item_namespace: &str) -> bool {
        !owner.is_virtual()
            && !owner.is_in_foreground_deletion()
            && !owner.is_orphaning()
            && !self.was_orphaned(owner)
            && owner.is_found_by(reference, item_namespace)
    }

    /// The object that a list or watch has reported at this coordinate, in any API version of its kind.
    pub(crate) fn observed_at(&self, coordinate: &Coordinate) -> Option<Node<'_>> {
        let Coordinate { api_version, kind, namespace, name, uid } = coordinate;
        self.graph
            .get(uid)
            .filter(|it| !it.is_virtual() && it.is_found_by([api_version, kind, name], namespace))
    }
}

/// Mapping of objects to resources.
impl State {
    /// The request target for `coordinate`. `None` if the kind is not served, a required namespace is missing, or the
    /// name is invalid.
    pub(crate) fn target(&self, coordinate: &Coordinate) -> Option<Target> {
        let of_kind = self.kinds.resource_at(coordinate)?;
        // Two resources can have the same kind. Use the resource that listed the object (D18).
        let source = self.graph.get(&coordinate.uid).and_then(Node::source);
        let listed = source.and_then(|source| self.watches.resource(source));
        let is_of_kind = |it: &&Arc<ApiResource>| {
            (&it.group, &it.version, &it.kind) == (&of_kind.group, &of_kind.version, &of_kind.kind)
        };
        let resource = listed.filter(is_of_kind).unwrap_or(of_kind);
        let namespace = if resource.namespaced { coordinate.namespace.clone() } else { String::new() };
        Some(Target { resource: Arc::clone(resource), namespace, name: coordinate.name.clone() })
    }

    /// Whether the kind is served, but `coordinate` has an invalid name or lacks a required namespace (D6).
    pub(crate) fn is_impossible(&self, coordinate: &Coordinate) -> bool {
        self.kinds.resolve(&coordinate.api_version, &coordinate.kind).is_some()
            && self.target(coordinate).is_none()
    }

    /// Creates the search for an owner's dependents (O3): in its namespace, or everywhere if it is cluster-scoped.
    pub(crate) fn dependent_search(&self, owner: &Coordinate) -> DependentSearch {
        let mut resources = self.watches.resources();
        resources.retain(|resource| resource.namespaced || owner.namespace.is_empty());
        DependentSearch { owner: owner.uid.clone(), namespace: owner.namespace.clone(), resources }
    }
}

/// Whether `owner` is orphaning its dependents in `namespace`. A reference to such an owner is matched by UID only, not
/// by name or kind. Classification and patches must both use this rule, or a patch could remove a reference that was
/// expected to keep the dependent alive.
pub(crate) fn is_orphaning_in(owner: Node<'_>, namespace: &str) -> bool {
    owner.is_orphaning() && ["", namespace].contains(&owner.namespace())
}

/// Whether `name` is short enough for a request and is a valid path segment (`IsValidPathSegmentName` in apimachinery).
/// Names from owner references need this check, because they can contain any text.
pub(crate) fn is_possible_name(name: &str) -> bool {
    let escaped_len =
        || name.bytes().map(|byte| if byte.is_ascii_alphanumeric() { 1 } else { 3 }).sum::<usize>();
    name.len() <= NAME_BYTES_MAX
        && escaped_len() <= NAME_BYTES_MAX
        && !matches!(name, "" | "." | "..")
        && !name.contains(['/', '%'])
}
