//! The label and the annotation that this project puts on objects.

/// The label that protects an object if its value is `true`, in any case.
pub const PROTECTION_LABEL: &str = "gc-daemon/protected";
/// An annotation without a meaning. Changing it makes a controller look at an object again, and restarts no pod.
pub const WAKE_ANNOTATION: &str = "kubectl-gc/wake";
