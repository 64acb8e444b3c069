//! A pure function that decides whether to keep an object, remove some of its owner references, or delete it.

use crate::policy::Propagation;

/// The state of the owner that an owner reference points to.
// The serialized names appear in the journal of gc-daemon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Class {
    /// The owner exists, and is not in foreground deletion.
    #[cfg_attr(feature = "serde", serde(rename = "exists"))]
    Solid,
    /// The owner is proved absent.
    #[cfg_attr(feature = "serde", serde(rename = "absent"))]
    Dangling,
    /// The owner is in foreground deletion and waits for its dependents.
    #[cfg_attr(feature = "serde", serde(rename = "inForegroundDeletion"))]
    Waiting,
    /// The owner is being deleted, or was deleted, with the Orphan policy. The dependent is kept and its reference is
    /// removed. This also applies to a dependent that a watch reports late, after the owner's other dependents were
    /// orphaned (kubernetes/kubernetes#131307).
    #[cfg_attr(feature = "serde", serde(rename = "orphaned"))]
    Orphaned,
}

/// Everything that the verdict depends on. It has no default, so that no caller can leave out a fact.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Facts<'a> {
    /// One class for each owner reference of the live object, in order.
    pub classes: &'a [Class],
    /// Whether the object has dependents in the graph, or may have some that are not listed yet.
    pub has_dependents: bool,
    /// Whether a dependent of the object is in foreground deletion. The two may then be in an ownership cycle.
    pub has_dependent_in_foreground_deletion: bool,
    /// The propagation policy that the finalizers of the live object imply ([`policy_of_finalizers`](crate::policy_of_finalizers)).
    pub finalizer_policy: Propagation,
}

/// What to do with an object, given the state of its owners.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Do nothing.
    Keep,
    /// Keep the object, and remove the owner references with these indexes, which are in ascending order.
    RemoveReferences(Vec<usize>),
    /// Delete the object with this policy.
    Delete {
        /// What happens to the object's own dependents.
        policy: Propagation,
        /// Whether to make the object's owner references non-blocking first, so that objects in an ownership cycle do
        /// not block each other.
        unblock: bool,
    },
}

/// Decides what to do with an object, given the state of its owners.
///
/// ```
/// use gc_graph::{Class, Facts, Propagation, Verdict, verdict};
///
/// let facts = Facts {
///     classes: &[Class::Dangling, Class::Solid],
///     has_dependents: false,
///     has_dependent_in_foreground_deletion: false,
///     finalizer_policy: Propagation::Background,
/// };
/// assert_eq!(verdict(&facts), Verdict::RemoveReferences(vec![0]));
/// ```
pub fn verdict(facts: &Facts<'_>) -> Verdict {
    let any = |class| facts.classes.contains(&class);
    if facts.classes.is_empty() {
        return Verdict::Keep;
    }
    if any(Class::Solid) || any(Class::Orphaned) {
        let gone: Vec<usize> =
            (0..facts.classes.len()).filter(|&i| facts.classes[i] != Class::Solid).collect();
        return if gone.is_empty() { Verdict::Keep } else { Verdict::RemoveReferences(gone) };
    }
    if any(Class::Waiting) && facts.has_dependents {
        return Verdict::Delete {
            policy: Propagation::Foreground,
            unblock: facts.has_dependent_in_foreground_deletion,
        };
    }
    Verdict::Delete { policy: facts.finalizer_policy, unblock: false }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All combinations of up to three references, the two flags and the three policies: 85 × 12 cases.
    #[test]
    fn d8_d9_d10_all_combinations_of_references_and_flags() {
        let classes = [Class::Solid, Class::Dangling, Class::Waiting, Class::Orphaned];
        let mut lists: Vec<Vec<Class>> = vec![vec![]];
        for len in 1..=3 {
            let shorter: Vec<_> = lists.iter().filter(|l| l.len() == len - 1).cloned().collect();
            for list in shorter {
                lists.extend(classes.iter().map(|&c| [list.clone(), vec![c]].concat()));
            }
        }
        assert_eq!(lists.len(), 85);
        for list in &lists {
            for (has_dependents, has_dependent_in_foreground_deletion) in
                [(false, false), (false, true), (true, false), (true, true)]
            {
                for finalizer_policy in
                    [Propagation::Background, Propagation::Foreground, Propagation::Orphan]
                {
                    let facts = Facts {
                        classes: list,
                        has_dependents,
                        has_dependent_in_foreground_deletion,
                        finalizer_policy,
                    };
                    check(&facts, &verdict(&facts));
                }
            }
        }
    }

    fn check(facts: &Facts<'_>, verdict: &Verdict) {
        let kept_by = |c: &Class| matches!(c, Class::Solid | Class::Orphaned);
        match verdict {
            Verdict::Keep => {
                assert!(facts.classes.iter().all(|c| *c == Class::Solid), "{facts:?}: a reference must go");
            }
            Verdict::RemoveReferences(indexes) => {
                assert!(facts.classes.iter().any(kept_by) && !indexes.is_empty(), "{facts:?}");
                for (i, class) in facts.classes.iter().enumerate() {
                    assert_eq!(indexes.contains(&i), *class != Class::Solid, "{facts:?} at {i}");
                }
            }
            Verdict::Delete { policy, unblock } => {
                assert!(!facts.classes.is_empty() && !facts.classes.iter().any(kept_by), "{facts:?}");
                let waiting = facts.classes.contains(&Class::Waiting);
                if waiting && facts.has_dependents {
                    assert_eq!(*policy, Propagation::Foreground, "{facts:?}");
                    assert_eq!(*unblock, facts.has_dependent_in_foreground_deletion, "{facts:?}");
                } else {
                    assert!(!unblock, "{facts:?}");
                    assert_eq!(*policy, facts.finalizer_policy, "{facts:?}");
                }
            }
        }
    }
}
