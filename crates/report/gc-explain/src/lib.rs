#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

// Public for gc-core, which searches its own state.
mod age;
#[doc(hidden)]
pub mod blockers;
mod causes;
mod deprecated;
mod finalizers;
mod health;
mod history;
mod inventory;
mod preview;
mod relatives;

pub use age::age;
pub use causes::{Cause, FoundCause};
#[expect(deprecated, reason = "released programs use them")]
pub use deprecated::{ControllerEvidence, LeaseStatus};
pub use finalizers::{FinalizerEntry, FoundBy, KnownFinalizer};
pub use gc_api::NAMESPACE_FINALIZER;
pub use health::{Health, Outlook};
pub use history::{FieldManager, ObjectHistory};
pub use inventory::{Inventory, Scope};
pub use preview::Preview;
pub use relatives::{FOUND_MAX, Relative, RelativeState, Relatives, search};

/// Blocks the deletion of a CustomResourceDefinition until all of its instances are gone.
pub const DEFINITION_FINALIZER: &str = "customresourcecleanup.apiextensions.k8s.io";
/// Blocks the deletion of a PersistentVolumeClaim while a pod uses it.
pub const CLAIM_FINALIZER: &str = "kubernetes.io/pvc-protection";
/// Blocks the deletion of a PersistentVolume while a claim is bound to it.
pub const VOLUME_FINALIZER: &str = "kubernetes.io/pv-protection";
