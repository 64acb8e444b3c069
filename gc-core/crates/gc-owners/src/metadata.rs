//! What this crate needs from the types of a Kubernetes client.

/// The fields of an owner reference, borrowed from a [`Metadata::OwnerReference`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Reference<'a> {
    /// For example `apps/v1`.
    pub api_version: &'a str,
    /// For example `ReplicaSet`.
    pub kind: &'a str,
    /// The owner's name.
    pub name: &'a str,
    /// The owner's UID.
    pub uid: &'a str,
    /// Whether the owner is the managing controller.
    pub controller: Option<bool>,
    /// Whether the dependent blocks the foreground deletion of its owner.
    pub block_owner_deletion: Option<bool>,
}

impl Reference<'_> {
    pub(crate) fn is_controller(&self) -> bool {
        self.controller == Some(true)
    }
}

/// The `metadata` of an object. The features of this crate implement it for `ObjectMeta` of k8s-openapi.
///
/// A field that is not set is empty.
#[diagnostic::on_unimplemented(
    note = "pass the `metadata` of the object, and enable the feature of gc-owners for your version of k8s-openapi, such as `k8s-openapi-0_29`"
)]
pub trait Metadata {
    /// The type of the entries of `ownerReferences`.
    type OwnerReference;

    /// Borrows the fields of an entry.
    fn borrow_reference(reference: &Self::OwnerReference) -> Reference<'_>;
    /// Creates an entry.
    fn create_reference(reference: Reference<'_>) -> Self::OwnerReference;

    /// `metadata.namespace`.
    fn namespace(&self) -> &str;
    /// `metadata.name`.
    fn name(&self) -> &str;
    /// `metadata.uid`.
    fn uid(&self) -> &str;
    /// `metadata.resourceVersion`.
    fn resource_version(&self) -> &str;
    /// `metadata.ownerReferences`.
    fn owner_references(&self) -> &[Self::OwnerReference];
    /// Replaces `metadata.ownerReferences`.
    fn set_owner_references(&mut self, references: Vec<Self::OwnerReference>);
    /// `metadata.finalizers`.
    fn finalizers(&self) -> &[String];
    /// Replaces `metadata.finalizers`.
    fn set_finalizers(&mut self, finalizers: Vec<String>);
}

/// An object whose type determines its kind. The features of this crate implement it for the resources of k8s-openapi.
///
/// The parameter lets several versions of k8s-openapi be enabled at once.
#[diagnostic::on_unimplemented(
    note = "for a custom resource, use `Owner::new`; for an `Arc`, write `&*object`; otherwise enable the feature of gc-owners for your version of k8s-openapi"
)]
pub trait Object<M: Metadata> {
    /// For example `apps/v1`.
    const API_VERSION: &'static str;
    /// For example `Deployment`.
    const KIND: &'static str;

    /// The object's `metadata`.
    fn metadata(&self) -> &M;
}
