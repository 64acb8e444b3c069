//! Chooses who loses entries when a bounded table is full, so that no tenant can evict the entries of others (F3).

use std::hash::Hash;

use hashbrown::HashMap;

/// How much of a table each tenant uses, in entries or in bytes. Collect it from one `(tenant, amount)` for each entry,
/// and evict from the largest shares only.
///
/// ```
/// use gc_fair::Shares;
///
/// let shares: Shares<&str> = [("team-a", 1), ("team-b", 4), ("team-c", 3), ("team-b", 2)].into_iter().collect();
/// assert_eq!((shares.largest(), shares.of(&"team-b"), shares.total()), (Some(&"team-b"), 6, 10));
/// assert!(shares.is_large(&"team-c") && !shares.is_large(&"team-a"));
/// ```
#[derive(Clone, Debug)]
pub struct Shares<T> {
    by_tenant: HashMap<T, usize>,
    largest: usize,
}

impl<T: Eq + Hash> FromIterator<(T, usize)> for Shares<T> {
    fn from_iter<I: IntoIterator<Item = (T, usize)>>(entries: I) -> Shares<T> {
        let mut by_tenant: HashMap<T, usize> = HashMap::new();
        for (tenant, amount) in entries {
            *by_tenant.entry(tenant).or_default() += amount;
        }
        let largest = by_tenant.values().max().copied().unwrap_or_default();
        Shares { by_tenant, largest }
    }
}

impl<T: Ord + Hash> Shares<T> {
    /// The share of one tenant.
    pub fn of(&self, tenant: &T) -> usize {
        self.by_tenant.get(tenant).copied().unwrap_or_default()
    }

    /// The sum of all shares.
    pub fn total(&self) -> usize {
        self.by_tenant.values().sum()
    }

    /// The tenant with the largest share. A tie goes to the last tenant in sort order, so that a replay evicts the same
    /// entries.
    pub fn largest(&self) -> Option<&T> {
        self.by_tenant.iter().filter(|(_, share)| **share == self.largest).map(|(tenant, _)| tenant).max()
    }

    /// Whether a tenant's share is at least half of the largest one.
    pub fn is_large(&self, tenant: &T) -> bool {
        self.largest <= 2 * self.of(tenant)
    }
}
