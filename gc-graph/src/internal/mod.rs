//! What only gc-daemon's own crates need. It is behind the feature `internal`, and can change in any version.

mod cascades;
mod lists;
mod node;
mod unobserved;

pub use self::unobserved::Unobserved;
use crate::change::{Coordinate, group_of};
use crate::graph::Graph;
use crate::node::Node;
use crate::policy::Propagation;
use crate::uid::{Uid, UidRef};

#[doc(hidden)]
impl Graph {
    /// Number of virtual nodes.
    pub fn virtual_len(&self) -> usize {
        self.store.virtual_len
    }

    /// Like [`Graph::get`], for the text of a UID. It never allocates.
    pub fn get_by_text(&self, uid: &str) -> Option<Node<'_>> {
        self.find_present(UidRef::new(uid)).map(|index| Node::new(&self.store, index))
    }

    /// Number of malformed nodes.
    pub fn malformed_len(&self) -> usize {
        self.store.malformed_len
    }

    /// The UIDs of all owners that have this API group and kind, in any version. Includes virtual and absent owners.
    /// Scans all nodes.
    pub fn owners_of_kind(&self, group: &str, kind: &str) -> impl Iterator<Item = Uid> {
        let owners =
            self.store.indexes().map(|index| Node::new(&self.store, index)).filter(|it| it.has_dependents());
        owners.filter(move |it| it.kind() == kind && group_of(it.api_version()) == group).map(Node::uid)
    }

    /// Whether any owner reference has this UID. The owner may be absent.
    pub fn is_owner(&self, uid: &Uid) -> bool {
        self.store.find(uid.as_ref()).is_some_and(|index| Node::new(&self.store, index).has_dependents())
    }

    /// An estimate of the memory that the graph uses, in bytes. It omits the text of interned strings: namespaces,
    /// kinds, and the names in owner references that do not match their owners.
    pub fn memory_bytes(&self) -> usize {
        self.store.memory_bytes()
    }
}

#[doc(hidden)]
impl Coordinate {
    /// Whether both coordinates identify the same object. The version in `api_version` may differ.
    pub fn is_same_object(&self, other: &Coordinate) -> bool {
        self.uid == other.uid
            && self.kind == other.kind
            && self.name == other.name
            && self.namespace == other.namespace
            && group_of(&self.api_version) == group_of(&other.api_version)
    }
}

#[doc(hidden)]
impl Propagation {
    /// All propagation policies.
    pub const ALL: [Propagation; 3] = [Propagation::Background, Propagation::Foreground, Propagation::Orphan];
}
