//! The names that this project uses in a cluster.

/// The label that protects an object if its value is `true`, in any case.
pub const PROTECTION_LABEL: &str = "gc-daemon/protected";
/// The name of the admission policy for that label, and of its binding.
pub(crate) const PROTECTION_POLICY: &str = "gc-daemon-protection";
/// An annotation without a meaning. Changing it makes a controller look at an object again, and restarts no pod.
pub const WAKE_ANNOTATION: &str = "kubectl-gc/wake";
