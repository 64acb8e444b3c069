//! The list of held cascades, and its overflow.

use std::time::Duration;

use gc_fair::Shares;
use gc_graph::{Graph, Uid};
use serde::{Deserialize, Serialize};

use super::{Cascades, DataAtStake, HeldCascade, HoldOrder, Root};

/// The maximum number of held cascades that are counted again, reported and ranked for the Lease. This happens
/// every second under the state lock. Further ones wait in the overflow.
const HELD_MAX: usize = 1_000;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Held {
    pub(super) cascade: HeldCascade,
    #[serde(default)]
    pub(super) data: Vec<DataAtStake>,
    pub(super) counted_at: Duration,
    pub(super) is_reported: bool,
    /// Whether a user has begun to keep the objects. The cascade shrinks then, but must not lose its place in the Lease.
    #[serde(default)]
    pub(super) is_being_kept: bool,
}

impl Cascades {
    /// The maximum length of [`Cascades::held`]. Further cascades are held too.
    pub const LISTED_MAX: usize = HELD_MAX;

    /// The number of all held cascades.
    pub fn held_len(&self) -> usize {
        self.held.len() + self.overflow.len()
    }

    /// All held cascades, sorted by [`HoldOrder`].
    pub fn in_order(&self) -> Vec<&HeldCascade> {
        sorted(self.held.values().chain(self.overflow.values()))
    }

    pub(super) fn get(&self, root: &Root) -> Option<&Held> {
        self.held.get(root).or_else(|| self.overflow.get(root))
    }

    /// Whether a cascade can be held although there is no limit.
    pub(crate) fn has_holds(&self) -> bool {
        !self.held.is_empty() || !self.unsaved.is_empty()
    }

    /// Up to [`Cascades::LISTED_MAX`] held cascades, in no particular order.
    pub fn held(&self) -> impl ExactSizeIterator<Item = &HeldCascade> {
        self.held.values().map(|held| &held.cascade)
    }

    /// Implements `State::take_held_cascades`.
    pub(crate) fn take_unreported(&mut self, max: usize) -> Vec<HeldCascade> {
        let new = self.held.values_mut().filter(|held| !held.is_reported).take(max);
        new.map(|held| {
            held.is_reported = true;
            held.cascade.clone()
        })
        .collect()
    }

    pub(super) fn insert_held(&mut self, cascade: HeldCascade, data: Vec<DataAtStake>, now: Duration) {
        self.insert(Held { cascade, data, counted_at: now, is_reported: false, is_being_kept: false });
    }

    fn insert(&mut self, held: Held) {
        if HELD_MAX <= self.held.len()
            && let Some(oldest) = self.to_evict()
        {
            self.overflow.extend(self.held.remove_entry(&oldest));
        }
        self.held.insert(held.cascade.root(), held);
    }

    /// Chooses the held cascade to evict: the least recently counted one with the most frequent kind of owner, in the
    /// namespace with the most holds. A tenant must not be able to evict the cascades of other namespaces.
    fn to_evict(&self) -> Option<Root> {
        let counts: Shares<&str> = self.held().map(|it| (&*it.namespace, 1)).collect();
        let kinds: Shares<[&str; 2]> = self.held().map(|it| (it.owner_kind(), 1)).collect();
        let rank = |Held { cascade, is_being_kept, .. }: &Held| {
            (!is_being_kept, counts.of(&&*cascade.namespace), kinds.of(&cascade.owner_kind()))
        };
        let highest = self.held.values().map(rank).max()?;
        self.oldest_held(|held| rank(held) == highest)
    }

    /// Moves the hold with this key out of the overflow, so that a request can apply to it.
    pub(super) fn promote(&mut self, key: &str) {
        let root = match key.split_once('/') {
            Some((namespace, uid)) if namespace != "Kind" => {
                Some(Root::Owner(Uid::new(uid), namespace.into()))
            }
            _ => self.overflow.iter().find(|(_, held)| held.cascade.key == key).map(|(root, _)| root.clone()),
        };
        if let Some(held) = root.and_then(|root| self.overflow.remove(&root)) {
            self.insert(held);
        }
    }

    /// Fills the list from the overflow. Only a full Lease tells the next leader that more is held.
    pub(super) fn refill(&mut self) {
        let free = HELD_MAX.saturating_sub(self.held.len());
        if 0 < free {
            let waiting = sorted(self.overflow.values());
            let roots: Vec<Root> = waiting.into_iter().take(free).map(HeldCascade::root).collect();
            self.held.extend(roots.iter().filter_map(|root| self.overflow.remove_entry(root)));
        }
    }

    /// Forgets the holds in the overflow whose owner has no dependents left.
    pub(super) fn prune_overflow(&mut self, graph: &Graph) {
        self.overflow.retain(|root, _| !matches!(root, Root::Owner(owner, _) if !graph.is_owner(owner)));
    }

    pub(super) fn oldest_held(&self, is_eligible: impl Fn(&Held) -> bool) -> Option<Root> {
        let eligible = self.held.iter().filter(|(_, held)| is_eligible(held));
        // Break ties deterministically, so that a replay chooses the same cascade.
        eligible
            .min_by_key(|(_, held)| (held.counted_at, &held.cascade.key, &held.cascade.namespace))
            .map(|(root, _)| root.clone())
    }
}

pub(super) fn sorted<'a>(holds: impl Iterator<Item = &'a Held>) -> Vec<&'a HeldCascade> {
    let holds: Vec<_> = holds.map(|held| (&held.cascade, !held.data.is_empty())).collect();
    HoldOrder::positions(&holds).into_iter().filter_map(|position| Some(holds.get(position)?.0)).collect()
}

#[cfg(test)]
mod tests {
    use gc_api::OwnerReference;

    use super::*;
    use crate::cascades::{CascadeCause, CascadeSize};

    #[test]
    fn r5_tenant_cannot_push_out_held_cascades_of_others() {
        let mut cascades = Cascades::default();
        let mut hold = |uid: &str, namespace: &str, second| {
            let (key, namespace, size) = (uid.to_owned(), namespace.to_owned(), CascadeSize::default());
            let owner = OwnerReference { uid: uid.into(), ..OwnerReference::default() };
            let cause = CascadeCause::Owner(owner.coordinate_in(""));
            cascades.insert_held(
                HeldCascade::new(cause, key, namespace, size),
                Vec::new(),
                Duration::from_secs(second),
            );
        };
        hold("other", "other", 0);
        for n in 1..=2 * HELD_MAX as u64 {
            hold(&format!("hostile-{n}"), "hostile", n);
        }
        assert_eq!(cascades.held.len(), HELD_MAX);
        assert!(cascades.held.contains_key(&Root::Owner("other".into(), String::new())));
        let saved = cascades.to_save();
        assert!(saved.len() == HeldCascade::SAVED_MAX && saved.iter().any(|it| it.namespace == "other"));
    }
}
