//! Looks up owners in the graph and the caches, and maps objects to the resources that serve them.

use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, OwnerReference, Target};
use gc_graph::{Coordinate, Node, OwnerState, Uid};

use super::{State, from_proof_time};

/// Owners.
impl State {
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
    pub(crate) fn absent_since_in_any_version(&self, owner: &Coordinate) -> Option<Duration> {
        let in_graph = self.graph.absent_since_in_any_version(owner).map(from_proof_time);
        in_graph.max(self.owners.absent_since_in_any_version(owner))
    }

    /// Whether the last fact about an owner, however old, is that it is absent or in foreground deletion.
    pub(crate) fn was_last_seen_going(&self, reference: &OwnerReference, item_namespace: &str) -> bool {
        let places = match self.coordinate_in_any_version(reference, item_namespace) {
            Some(owner) if self.target(&owner).is_none() => Vec::new(),
            Some(owner) => vec![owner],
            // The scope of the kind is unknown.
            None => vec![reference.coordinate_in(item_namespace), reference.coordinate_in("")],
        };
        places.iter().any(|owner| match self.observed_at(owner) {
            Some(node) => node.is_in_foreground_deletion(),
            None => self.absent_since_in_any_version(owner).is_some(),
        })
    }

    /// Whether the graph has this owner, and it is orphaning its dependents in `namespace`.
    pub(crate) fn is_orphaning(&self, owner: &Uid, namespace: &str) -> bool {
        self.graph.get(owner).is_some_and(|owner| is_orphaning_in(owner, namespace))
    }

    /// Whether the owner in a reference is being deleted, or was deleted, with the Orphan policy.
    pub(crate) fn is_orphaned(&self, reference: &OwnerReference, item_namespace: &str) -> bool {
        let uid = Uid::new(&reference.uid);
        // Check the graph first: the cache may have evicted an owner that still has the finalizer `orphan`.
        if self.is_orphaning(&uid, item_namespace) || self.is_recorded_as_orphaned(&uid, item_namespace) {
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

    /// Whether the orphan record has this owner of a dependent in `namespace`. If the graph shows an owner that is not
    /// being deleted, either of them can be out of date, so that owner counts as existing until a read shows otherwise.
    pub(crate) fn is_recorded_as_orphaned(&self, owner: &Uid, namespace: &str) -> bool {
        self.orphan_record.has(owner, namespace)
            && self.graph.get(owner).is_none_or(|it| it.is_virtual() || it.is_being_deleted())
    }

    /// Whether the cache or the record says that this owner of a dependent in `namespace` was deleted with Orphan.
    pub fn is_uid_orphaned(&self, owner: &Uid, namespace: &str) -> bool {
        self.owners.is_uid_orphaned(owner) || self.is_recorded_as_orphaned(owner, namespace)
    }

    /// Whether this owner was deleted with the Orphan policy and has lost the finalizer `orphan`, but is still
    /// terminating.
    pub(crate) fn was_orphaned(&self, owner: &Node<'_>) -> bool {
        owner.is_being_deleted()
            && !owner.is_orphaning()
            && self.is_uid_orphaned(&owner.uid(), owner.namespace())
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
    pub(crate) fn is_alive(&self, owner: &Node<'_>, reference: [&str; 3], item_namespace: &str) -> bool {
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

    /// Where to read an owner that is believed to exist. Prefers the watched API version, because the version in the
    /// reference may need a conversion webhook that fails (S10).
    pub(crate) fn owner_target(&self, reference: &OwnerReference, item_namespace: &str) -> Option<Target> {
        let owner = self.coordinate_in_any_version(reference, item_namespace)?;
        let watched = self.observed_at(&owner);
        watched.and_then(|node| self.target(&node.coordinate())).or_else(|| self.target(&owner))
    }

    /// Whether the kind is served, but `coordinate` has an invalid name or lacks a required namespace (D6).
    pub(crate) fn is_impossible(&self, coordinate: &Coordinate) -> bool {
        self.kinds.resolve(&coordinate.api_version, &coordinate.kind).is_some()
            && self.target(coordinate).is_none()
    }
}

/// Whether `owner` is orphaning its dependents in `namespace`. A reference to such an owner is matched by UID only, not
/// by name or kind. Classification and patches must both use this rule, or a patch could remove a reference that was
/// expected to keep the dependent alive.
pub(crate) fn is_orphaning_in(owner: Node<'_>, namespace: &str) -> bool {
    owner.is_orphaning() && ["", namespace].contains(&owner.namespace())
}
