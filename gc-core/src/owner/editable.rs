//! Lets the functions of gc-owners work on the metadata of this crate.

use gc_api::{ObjectMeta, OwnerReference};
use gc_owners::{Error, Metadata, Owner, Reference, set_owner_reference};

/// An [`ObjectMeta`] that the functions in [`metadata`](crate::owner::metadata) accept.
///
/// They build no patch for malformed metadata, because the patch would drop the entries that could not be decoded.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Editable(pub ObjectMeta);

impl Editable {
    /// Like [`set_owner_reference`], but a reference that has the owner's UID keeps its flags. So the controller stays
    /// the controller, and a foreground deletion still waits for the dependent.
    ///
    /// # Errors
    /// As [`set_owner_reference`].
    pub fn add_owner(&mut self, owner: &Owner<'_>) -> Result<(), Error> {
        let is_current =
            |it: &OwnerReference| it.uid == owner.uid && owner.is_named_by(&Editable::borrow_reference(it));
        let current = || self.0.owner_references.iter().filter(|it| is_current(it));
        let controller = current().filter_map(|it| it.controller).max();
        let blocks = current().filter_map(|it| it.block_owner_deletion).max();
        set_owner_reference(self, owner)?;
        for new in self.0.owner_references.iter_mut().filter(|it| is_current(it)) {
            new.controller = controller;
            new.block_owner_deletion = new.block_owner_deletion.or(blocks);
        }
        Ok(())
    }
}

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
