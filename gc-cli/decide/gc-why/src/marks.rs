//! The names that this project uses in a cluster.

/// The label that protects an object if its value is `true`, in any case.
pub const PROTECTION_LABEL: &str = "gc-daemon/protected";
/// The name of the admission policy for that label, and of its binding.
pub(crate) const PROTECTION_POLICY: &str = "gc-daemon-protection";
/// The part of kube-controller-manager that binds and reclaims volumes, as its events name it.
pub(crate) const VOLUME_CONTROLLER: &str = "persistentvolume-controller";
/// The only finalizer that it removes.
pub(crate) const VOLUME_CONTROLLER_FINALIZER: &str = "kubernetes.io/pv-controller";
