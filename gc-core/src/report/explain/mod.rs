//! Explains why an object still exists: what blocks its deletion, and which controller has to act.
//! Also previews deletions, and finds an object's owners and dependents.
//!
//! [`Inventory::scopes`] says which objects are relevant, and the caller lists them into the [`Inventory`]. Then
//! [`Inventory::causes`] finds the objects that block the target.
//! This module sends no requests, and works with any garbage collector.
//!
//! ```
//! use gc_core::api::{ApiResource, MetaRef};
//! use gc_core::explain::{Cause, Inventory};
//! use gc_graph::Uid;
//!
//! let mut inventory = Inventory::default();
//! let pods = ApiResource { version: "v1".into(), resource: "pods".into(), kind: "Pod".into(), ..ApiResource::default() };
//! let pods = inventory.add_resource(&pods).ok_or("too many resources")?;
//! let finalizers = ["example.com/hold"];
//! let pod = MetaRef { name: "web", uid: "u", being_deleted: true, finalizers: &finalizers, ..MetaRef::default() };
//! inventory.observe(pods, &pod);
//!
//! let causes = inventory.causes(&[Uid::new("u")]);
//! assert_eq!(causes[0].cause, Cause::Finalizer("example.com/hold".into()));
//! # Ok::<(), &str>(())
//! ```

mod blockers;
mod causes;
mod finalizers;
mod health;
mod holders;
mod inventory;
mod preview;
mod relatives;
mod remaining;
mod stuck;

pub use causes::{Cause, FoundCause};
pub use finalizers::{FinalizerEntry, FoundBy, KnownFinalizer};
pub use gc_api::NAMESPACE_FINALIZER;
#[expect(deprecated, reason = "released programs use them")]
pub use health::{ControllerEvidence, LeaseStatus};
pub use health::{FieldManager, Health, ObjectHistory, Outlook, age};
pub use holders::{Holder, WaitingObject};
pub use inventory::{Inventory, Scope};
pub use preview::Preview;
pub use relatives::{FOUND_MAX, Relative, RelativeState, Relatives, search};
pub use remaining::Remaining;
pub use stuck::{Stuck, StuckCause};

/// Blocks the deletion of a CustomResourceDefinition until all of its instances are gone.
pub const DEFINITION_FINALIZER: &str = "customresourcecleanup.apiextensions.k8s.io";
/// Blocks the deletion of a PersistentVolumeClaim while a pod uses it.
pub const CLAIM_FINALIZER: &str = "kubernetes.io/pvc-protection";
/// Blocks the deletion of a PersistentVolume while a claim is bound to it.
pub const VOLUME_FINALIZER: &str = "kubernetes.io/pv-protection";
