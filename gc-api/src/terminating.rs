//! What an object waits for after a DELETE.

use std::fmt;

use crate::quoted;
use crate::text::and_more;

/// How many finalizers the text names.
const NAMED_FINALIZERS_MAX: usize = 5;

/// An object that still exists after the API server has accepted its deletion. It is displayed as what the object waits
/// for, such as `the finalizer example.com/backup`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Terminating {
    /// The finalizers that remain.
    pub finalizers: Vec<String>,
    /// Whether the object has a grace period, which the kubelet of a pod ends.
    pub has_grace_period: bool,
}

impl Terminating {
    /// Interprets the metadata of an object with a `deletionTimestamp` in the response to a write. Returns `None` if
    /// nothing keeps the object, so that the server has removed it.
    pub fn new(finalizers: Vec<String>, grace_period_seconds: i64) -> Option<Terminating> {
        let has_grace_period = 0 < grace_period_seconds;
        (has_grace_period || !finalizers.is_empty()).then_some(Terminating { finalizers, has_grace_period })
    }
}

impl fmt::Display for Terminating {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.has_grace_period {
            f.write_str(if self.finalizers.is_empty() { "its kubelet" } else { "its kubelet and " })?;
        }
        let mut separator = if self.finalizers.len() == 1 { "the finalizer " } else { "the finalizers " };
        for finalizer in self.finalizers.iter().take(NAMED_FINALIZERS_MAX) {
            write!(f, "{}{}", std::mem::replace(&mut separator, ", "), quoted(finalizer))?;
        }
        f.write_str(&and_more("", self.finalizers.len().saturating_sub(NAMED_FINALIZERS_MAX)))
    }
}
