//! Lets the functions of gc-owners work on the metadata of this crate.

use gc_owners::{Metadata, Reference};

use crate::api::{ObjectMeta, OwnerReference};

/// An [`ObjectMeta`] that the functions in [`metadata`](crate::owner::metadata) accept.
///
/// They build no patch for malformed metadata, because the patch would drop the entries that could not be decoded.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Editable(pub ObjectMeta);

impl Metadata for Editable {
    type OwnerReference = OwnerReference;

    fn borrow_reference(reference: &OwnerReference) -> Reference<'_> {
        let OwnerReference { api_version, kind, name, uid, controller, block_owner_deletion } = reference;
        let (controller, block_owner_deletion) = (*controller, *block_owner_deletion);
        Reference { api_version, kind, name, uid, controller, block_owner_deletion }
    }

    fn create_reference(reference: Reference<'_>) -> OwnerReference {
        let Reference { api_version, kind, name, uid, controller, block_owner_deletion } = reference;
        let [api_version, kind, name, uid] = [api_version, kind, name, uid].map(String::from);
        OwnerReference { api_version, kind, name, uid, controller, block_owner_deletion }
    }

    fn namespace(&self) -> &str {
        &self.0.namespace
    }

    fn name(&self) -> &str {
        &self.0.name
    }

    fn uid(&self) -> &str {
        &self.0.uid
    }

    fn resource_version(&self) -> &str {
        if self.0.malformed.is_some() { "" } else { &self.0.resource_version }
    }

    fn owner_references(&self) -> &[OwnerReference] {
        &self.0.owner_references
    }

    fn set_owner_references(&mut self, references: Vec<OwnerReference>) {
        self.0.owner_references = references;
    }

    fn finalizers(&self) -> &[String] {
        &self.0.finalizers
    }

    fn set_finalizers(&mut self, finalizers: Vec<String>) {
        self.0.finalizers = finalizers;
    }
}
