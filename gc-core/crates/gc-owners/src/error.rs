//! The error of this crate.

/// Why a reference cannot be set or removed, or a patch cannot be built. The metadata is then unchanged.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// An object can have only one controller, and the dependent has another one.
    #[error("{kind} {name} is already its controller")]
    AlreadyControlled {
        /// The kind of the current controller.
        kind: String,
        /// The name of the current controller.
        name: String,
    },
    /// The owner is in another namespace, so the garbage collector would delete the dependent.
    #[error(
        "the owner is in namespace {owner:?}, the dependent in {dependent:?}: owners are looked up in the dependent's namespace, so it would be deleted"
    )]
    OtherNamespace {
        /// The owner's namespace.
        owner: String,
        /// The dependent's namespace.
        dependent: String,
    },
    /// The owner has a namespace, and the dependent has none.
    #[error(
        "the owner is in namespace {owner:?}, but the dependent has no namespace; set its metadata.namespace, or give a cluster-scoped dependent a cluster-scoped owner"
    )]
    NamespacedOwner {
        /// The owner's namespace.
        owner: String,
    },
    /// The owner lacks a field that the API server requires in a reference.
    #[error("the owner has no valid {field}; use the object that the API server has returned")]
    IncompleteOwner {
        /// `apiVersion`, `kind`, `name` or `uid`.
        field: &'static str,
    },
    /// The object to patch lacks a field that the patch needs as a precondition.
    #[error("the object to patch has no {field}; use the object that the API server has returned")]
    MissingPrecondition {
        /// `uid` or `resourceVersion`.
        field: &'static str,
    },
    /// The dependent has no reference to the owner that was to be removed.
    #[error("{kind} {name} is not one of its owners")]
    NotAnOwner {
        /// The kind of the owner.
        kind: String,
        /// The name of the owner.
        name: String,
    },
    /// The owner that was to be removed is not the controller of the dependent.
    #[error("{kind} {name} is not its controller")]
    NotTheController {
        /// The kind of the owner.
        kind: String,
        /// The name of the owner.
        name: String,
    },
    /// The owner has the UID of the dependent, so the garbage collector would never delete it.
    #[error(
        "an object cannot be its own owner; pass the metadata of the dependent, and another object as the owner"
    )]
    OwnsItself,
    /// No API server serves such a type, so the garbage collector would never delete the dependent.
    #[error(
        "the owner has the apiVersion {api_version:?} and the kind {kind:?}; write them like \"apps/v1\" and \"Deployment\", in this order"
    )]
    InvalidType {
        /// The owner's `apiVersion`.
        api_version: String,
        /// The owner's kind.
        kind: String,
    },
}
