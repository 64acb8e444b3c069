//! Owners that no watch reports, and the times at which they were proved absent.

use crate::change::Coordinate;
use crate::graph::Graph;
use crate::node::Node;
use crate::store::{ABSENT, NEVER_OBSERVED, VIRTUAL};
use crate::uid::Uid;

/// An owner that appears in owner references, but that no watch currently reports.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(feature = "serde", serde(rename_all = "camelCase"))]
pub struct Unobserved {
    /// The coordinate at which the graph expects the owner. Some dependents may refer to the owner by other
    /// coordinates.
    pub coordinate: Coordinate,
    /// When the owner was last proved absent, or 0; see [`Graph::set_proof_time`](crate::Graph::set_proof_time).
    pub proof_time: u32,
    /// Whether the owner currently counts as absent. This can be false even if `proof_time` is set, for example after a
    /// new dependent has referred to the owner.
    pub is_absent: bool,
    /// Whether a watch has reported the owner in the past.
    pub was_observed: bool,
}

#[doc(hidden)]
impl Graph {
    /// Sets the time that is stored with each proof of absence from now on, and that [`Graph::absent_since`] returns.
    /// The unit is up to the caller, but 0 is reserved for "no proof".
    pub fn set_proof_time(&mut self, proof_time: u32) {
        self.proof_time = proof_time;
    }

    /// The time at which exactly this coordinate was proved absent; see [`Graph::set_proof_time`]. `None` if the
    /// node is not absent. The graph keeps a proof only while an owner reference has the object's UID.
    pub fn absent_since(&self, coordinate: &Coordinate) -> Option<u32> {
        let index = self.store.find_with(&coordinate.uid, ABSENT)?;
        let is_same = self.store.is_at(index, coordinate.typed_name(), &coordinate.namespace);
        is_same.then(|| self.store.proof_time_of(index))
    }

    /// Like [`Graph::absent_since`], but accepts a proof for any version of the object's API group. The proof is
    /// returned even if a new dependent has made the absent node virtual again.
    pub fn absent_since_in_any_version(&self, coordinate: &Coordinate) -> Option<u32> {
        let index = self.store.find_with(&coordinate.uid, VIRTUAL | ABSENT)?;
        let node = Node::new(&self.store, index);
        let namespace = &coordinate.namespace;
        let is_same = node.namespace() == namespace && node.is_found_by(coordinate.typed_name(), namespace);
        Some(self.store.proof_time_of(index)).filter(|time| is_same && *time != 0)
    }

    /// Whether `owner` has never been observed since the first reference to it was added. If such an owner is absent,
    /// it was probably gone before its dependents appeared.
    pub fn was_never_observed(&self, owner: &Uid) -> bool {
        self.store.find_with(owner, NEVER_OBSERVED).is_some()
    }

    /// The virtual and absent owners. Together with the observed objects, they are enough to rebuild the graph; see
    /// [`Graph::restore_unobserved`].
    pub fn unobserved(&self) -> impl Iterator<Item = Unobserved> {
        let unobserved = self.store.indexes().filter(|index| self.store.is(*index, VIRTUAL | ABSENT));
        unobserved.map(|index| Unobserved {
            coordinate: Node::new(&self.store, index).coordinate(),
            proof_time: self.store.proof_time_of(index),
            is_absent: self.store.is(index, ABSENT),
            was_observed: !self.store.is(index, NEVER_OBSERVED),
        })
    }

    /// Restores the state of a virtual or absent owner from a snapshot that was taken with [`Graph::unobserved`].
    pub fn restore_unobserved(&mut self, owner: &Unobserved) {
        let Unobserved { coordinate, proof_time, is_absent, was_observed } = owner;
        let Some(index) = self.store.find_with(&coordinate.uid, VIRTUAL) else { return };
        self.choose_coordinate(coordinate, &mut Vec::new());
        self.store.set_proof_time(index, *proof_time);
        if *was_observed {
            self.store.change_flags(index, NEVER_OBSERVED, 0);
        }
        if *is_absent {
            self.store.change_flags(index, VIRTUAL, ABSENT);
        }
    }
}
