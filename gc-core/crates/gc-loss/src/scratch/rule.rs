//! The one rule for scratch data. It applies to a node of the graph as well as to a whole object.

use gc_api::NamespaceFilter;

use super::Exemptions;

/// The maximum number of owner references that are followed for one object. Owners can form a cycle.
const REFERENCES_MAX: usize = 32;

/// What the rule needs to know about an object.
pub trait Subject: Sized {
    /// Whether it has owners, and `test` returns true for each.
    fn has_only_owners(&self, test: impl FnMut(Owner<'_, Self>) -> bool) -> bool;
}

/// An owner reference of a [`Subject`].
pub struct Owner<'a, S> {
    /// The owner's API version.
    pub api_version: &'a str,
    /// The owner's kind.
    pub kind: &'a str,
    /// This can send a request, so the rule calls it only if the kind does not decide.
    pub look_up: &'a dyn Fn() -> Found<S>,
}

/// What is known about an owner.
pub enum Found<S> {
    /// It has an exempt label, or was exempt when it was deleted.
    Exempt,
    /// It is exempt if its own owners are.
    Object(S),
    /// It could not be found.
    Unknown,
}

/// What an object shows without its owners.
pub struct Traits<'a> {
    /// Its namespace, or its name if it is one.
    pub namespace: &'a str,
    /// Whether it or its namespace has an exempt label.
    pub has_exempt_label: bool,
    /// Whether it is the claim of a pod's ephemeral volume.
    pub is_ephemeral_claim: bool,
    /// Whether an owner with [`ExemptOwner::is_direct`](super::ExemptOwner::is_direct) can cover it.
    pub is_claim_or_secret: bool,
}

impl Exemptions {
    /// Whether the data of `subject` is scratch data.
    pub fn cover(&self, subject: &impl Subject, traits: &Traits<'_>) -> bool {
        traits.is_ephemeral_claim
            || traits.has_exempt_label
            || NamespaceFilter::matches(&self.namespaces, traits.namespace)
            || self.cover_owners(subject, traits.is_claim_or_secret, &mut 0)
    }

    /// Whether an owner can be exempt although the reference to it does not show that.
    pub fn are_inherited(&self) -> bool {
        !self.labels.is_empty() || self.owners.iter().any(|owner| !owner.is_direct)
    }

    /// Whether `subject` has owners, and each is exempt by its kind, its label or its own owners. `followed` counts the
    /// references that were needed for the last two.
    pub fn cover_owners(&self, subject: &impl Subject, allows_direct: bool, followed: &mut usize) -> bool {
        subject.has_only_owners(|owner| {
            let mut kinds = self.owners.iter().filter(|kind| allows_direct || !kind.is_direct);
            if kinds.any(|kind| kind.matches(owner.api_version, owner.kind)) {
                return true;
            }
            *followed += 1;
            if !self.are_inherited() || REFERENCES_MAX < *followed {
                return false;
            }
            match (owner.look_up)() {
                Found::Exempt => true,
                Found::Object(owner) => self.cover_owners(&owner, false, followed),
                Found::Unknown => false,
            }
        })
    }
}
