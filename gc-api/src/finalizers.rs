//! The finalizers of Kubernetes itself.

pub use gc_graph::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER, policy_of_finalizers};

/// Blocks the deletion of a namespace until everything in it is gone. It is in the namespace's `spec.finalizers`, not
/// in its metadata.
pub const NAMESPACE_FINALIZER: &str = "kubernetes";
/// Blocks the deletion of a CustomResourceDefinition until all of its instances are gone.
pub const DEFINITION_FINALIZER: &str = "customresourcecleanup.apiextensions.k8s.io";
/// Blocks the deletion of a PersistentVolumeClaim while a pod uses it.
pub const CLAIM_FINALIZER: &str = "kubernetes.io/pvc-protection";
/// Blocks the deletion of a PersistentVolume while a claim is bound to it.
pub const VOLUME_FINALIZER: &str = "kubernetes.io/pv-protection";
