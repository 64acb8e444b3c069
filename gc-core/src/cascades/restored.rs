//! Makes restored objects wait until a backup tool has created all of them (R5e).

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Cascades;

/// How long to wait before deleting the first restored object of a namespace. A backup tool creates objects gradually,
/// so an earlier count would be too low. A count that is within the limits also stays valid for this long.
pub(super) const RESTORE_LASTS: Duration = Duration::from_secs(60);
/// The maximum number of namespaces in [`Cascades::restored`]. If the map is full, restored objects in other namespaces
/// are retried after [`RESTORE_LASTS`].
const RESTORED_MAX: usize = 1_000;
/// The minimum time between two counts of restored objects. Each count reads all nodes of the graph, which takes 15 ms
/// for a million nodes.
const RESTORED_COUNT_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Restored {
    /// When the first restored object of the namespace was checked.
    since: Duration,
    /// How often restored objects of the namespace were checked since they were last counted. This is an upper bound
    /// for the number of new objects, because an object can be checked more than once.
    checks: usize,
}

impl Cascades {
    /// Records that an attempt wants to delete a restored object. Returns how much longer the restored objects of
    /// `namespace` must wait, and whether the caller must count them now.
    pub(super) fn check_restored(
        &mut self,
        namespace: &str,
        limit: usize,
        now: Duration,
    ) -> (Duration, bool) {
        let age = |it: &Restored| now.saturating_sub(it.since);
        // Expire old entries, whose objects may have disappeared. Objects that are restored later start a new wait.
        self.restored.retain(|_, it| age(it) < 2 * RESTORE_LASTS);
        if RESTORED_MAX <= self.restored.len() && !self.restored.contains_key(namespace) {
            return (RESTORE_LASTS, false);
        }
        let restored =
            self.restored.entry(namespace.to_owned()).or_insert(Restored { since: now, checks: 0 });
        restored.checks += 1;
        let wait = RESTORE_LASTS.saturating_sub(age(restored));
        if !wait.is_zero() && restored.checks <= limit {
            return (wait, false);
        }
        if now < self.restored_counted_at + RESTORED_COUNT_INTERVAL {
            // Another count ran too recently. Wait long enough for every waiting namespace to be counted once.
            let turns = u32::try_from(self.restored.len()).unwrap_or(u32::MAX);
            return (wait.max(RESTORED_COUNT_INTERVAL.saturating_mul(turns)), false);
        }
        self.restored_counted_at = now;
        restored.checks = 0;
        if wait.is_zero() {
            self.restored.remove(namespace);
        }
        (wait, true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r5e_f3_further_namespaces_wait_for_a_free_entry() {
        let entry = |n: usize| (n.to_string(), Restored { since: Duration::ZERO, checks: 1 });
        let mut cascades =
            Cascades { restored: (0..RESTORED_MAX).map(entry).collect(), ..Cascades::default() };
        assert_eq!(cascades.check_restored("new", 0, RESTORE_LASTS), (RESTORE_LASTS, false));
        assert_eq!(cascades.check_restored("0", 0, RESTORE_LASTS), (Duration::ZERO, true));
    }
}
