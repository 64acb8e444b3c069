//! What has become of the owner of a deleted object.

use gc_api::ObjectId;

/// An owner reference, and what it leads to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owner {
    /// The owner as the reference names it, with the namespace of the dependent.
    pub id: ObjectId,
    /// What is known of it.
    pub state: OwnerState,
}

/// What an owner reference leads to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OwnerState {
    /// The owner has outlived its dependent.
    Exists,
    /// No object has its name.
    Missing,
    /// The object with its name has another UID.
    Replaced,
    /// The owner is in another namespace. The name of that is empty if it is unknown.
    Elsewhere(String),
    /// It was not read, cannot be read, or may have taken its dependent along.
    Unknown,
}

impl Owner {
    /// Why the garbage collector has not found this owner, as a clause that follows "because". The state is that of now,
    /// which can differ from that at the deletion.
    pub fn why_lost(&self) -> String {
        // An owner reference has no namespace.
        let owner = self.id.shown(&self.id.namespace);
        match &self.state {
            OwnerState::Replaced => {
                format!("its owner {owner} was not found; the present one has another UID")
            }
            OwnerState::Elsewhere(namespace) if namespace.is_empty() => {
                format!("its owner {owner} is in another namespace, and so counts as deleted")
            }
            OwnerState::Elsewhere(namespace) => {
                format!("its owner {owner} is in another namespace ({namespace}), and so counts as deleted")
            }
            OwnerState::Missing | OwnerState::Exists | OwnerState::Unknown => {
                format!("its owner {owner} was not found")
            }
        }
    }
}
