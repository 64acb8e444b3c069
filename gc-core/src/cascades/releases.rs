//! The budgets of deletions that confirmations give to cascades.

use gc_graph::{Graph, Node, Uid};
use hashbrown::HashSet;
use serde::{Deserialize, Serialize};

use super::{CASCADE_LIMIT_MAX, Cascades};

/// The maximum number of stored releases (approvals of held cascades). Each owner inside a released cascade gets an
/// entry too. If an entry is evicted, its cascade may be held again.
const RELEASED_MAX: usize = 10_000;

/// The budget of deletions in a released cascade. Each deleted dependent reduces it by one.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Release {
    pub(super) objects: usize,
    left: usize,
    /// Whether the release stays in the Lease. False if it comes from a request, or from an enclosing cascade.
    pub(super) is_in_lease: bool,
    /// Dependents whose deletion was allowed. They are subtracted from `left` only once the graph shows the deletion,
    /// because a deletion may fail and be retried.
    in_flight: HashSet<Uid>,
}

impl Release {
    /// Allows the deletion of `dependent`. Returns the remaining budget, which the dependent's own cascade may use.
    pub(super) fn admit(&mut self, dependent: &Uid) -> usize {
        // A cascade above `CASCADE_LIMIT_MAX` has no exact count, so its budget is never reduced.
        if self.objects <= CASCADE_LIMIT_MAX {
            self.in_flight.insert(dependent.clone());
        }
        self.left.saturating_sub(self.in_flight.len())
    }

    /// Subtracts the deleted dependents from the budget, and returns the remaining budget.
    pub(super) fn subtract_deleted(&mut self, graph: &Graph) -> usize {
        let deleted = self.in_flight.extract_if(|uid| graph.get(uid).is_none_or(Node::is_being_deleted));
        self.left = self.left.saturating_sub(deleted.count());
        self.in_flight.shrink_to_fit();
        self.left
    }
}

impl Cascades {
    pub(super) fn release(&mut self, key: String, objects: usize, is_in_lease: bool) {
        if RELEASED_MAX <= self.released.len() && !self.released.contains_key(&key) {
            // First evict the releases that were derived from an enclosing cascade. If a release from the Lease were
            // evicted, it would be read from the Lease again, which would reset its budget.
            let has_others = self.released.values().any(|it| !it.is_in_lease);
            self.released.retain(|_, it| has_others && it.is_in_lease);
        }
        if self.released.get(&key).is_none_or(|known| known.objects != objects) {
            self.released
                .insert(key, Release { objects, left: objects, is_in_lease, in_flight: HashSet::new() });
        }
    }
}

pub(super) fn parse_release(text: &str) -> Option<(String, usize)> {
    let (key, objects) = text.trim().rsplit_once(':')?;
    Some((key.to_owned(), objects.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r5_f3_derived_releases_are_evicted_first() {
        for (are_in_lease, kept) in [(false, vec!["first", "new"]), (true, vec!["new"])] {
            let mut cascades = Cascades::default();
            cascades.release("first".into(), 1, true);
            (1..RELEASED_MAX).for_each(|n| cascades.release(n.to_string(), 1, are_in_lease));
            cascades.release("first".into(), 1, true);
            assert_eq!(cascades.released.len(), RELEASED_MAX, "a known release evicts nothing");
            cascades.release("new".into(), 1, true);
            assert_eq!(
                cascades.released.keys().map(String::as_str).collect::<HashSet<_>>(),
                HashSet::from_iter(kept)
            );
        }
    }
}
