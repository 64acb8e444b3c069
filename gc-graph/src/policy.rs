//! The three policies of a deletion, and their finalizers.

use std::fmt;

/// The finalizer that the API server adds for a foreground deletion.
pub const FOREGROUND_FINALIZER: &str = "foregroundDeletion";
/// The finalizer that the API server adds for an orphaning deletion.
pub const ORPHAN_FINALIZER: &str = "orphan";

/// What happens to the dependents of an object that is deleted (`metav1.DeletionPropagation`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Propagation {
    /// The object is deleted at once, and its dependents after it.
    Background,
    /// The object stays until its blocking dependents are gone.
    Foreground,
    /// The dependents stay, and their references to the object are removed.
    Orphan,
}

impl Propagation {
    /// The value of `propagationPolicy` in a delete request.
    pub fn as_str(self) -> &'static str {
        match self {
            Propagation::Background => "Background",
            Propagation::Foreground => "Foreground",
            Propagation::Orphan => "Orphan",
        }
    }
}

impl fmt::Display for Propagation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The propagation policy that an object's finalizers imply. `has` tests for one finalizer by name.
///
/// An object whose only finalizer is `orphan` or `foregroundDeletion` cannot be deleted with Background: API servers
/// answer 409 although the resourceVersion is the current one.
// `background-delete-refused` in docs/dev/assumptions.md checks this.
pub fn policy_of_finalizers(has: impl Fn(&str) -> bool) -> Propagation {
    if has(ORPHAN_FINALIZER) {
        Propagation::Orphan
    } else if has(FOREGROUND_FINALIZER) {
        Propagation::Foreground
    } else {
        Propagation::Background
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn d10_orphan_finalizer_goes_before_foreground() {
        let policy =
            |finalizers: &[&str]| policy_of_finalizers(|name| finalizers.contains(&name)).to_string();
        assert_eq!(policy(&["foregroundDeletion", "orphan"]), "Orphan");
        assert_eq!(policy(&["foregroundDeletion"]), "Foreground");
        assert_eq!(policy(&["other"]), "Background");
    }
}
