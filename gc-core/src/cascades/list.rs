//! The list of held cascades, whose length is limited.

use std::time::Duration;

use gc_fair::Shares;
use gc_graph::{Coordinate, Node, Uid};
use serde::{Deserialize, Serialize};

use super::{CascadeContext, Cascades, DataAtStake, HeldCascade, HoldOrder, Root};

/// The maximum number of held cascades. An evicted cascade is counted again before any of its objects is deleted.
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
    /// The maximum length of [`Cascades::held`]. Further cascades are held too, but take turns in the list.
    pub const LISTED_MAX: usize = HELD_MAX;

    /// The held cascades, sorted by [`HoldOrder`].
    pub fn in_order(&self) -> Vec<&HeldCascade> {
        let order: HoldOrder<'_> = self.held().collect();
        let mut held: Vec<&Held> = self.held.values().collect();
        held.sort_by_cached_key(|held| order.rank(&held.cascade, !held.data.is_empty()));
        held.into_iter().map(|held| &held.cascade).collect()
    }

    /// Whether a cascade can be held although there is no limit.
    pub(crate) fn has_holds(&self) -> bool {
        !self.held.is_empty() || !self.unlisted.is_empty()
    }

    /// The held cascades, in no particular order.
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
        if HELD_MAX <= self.held.len()
            && let Some(oldest) = self.to_evict()
            && let Some(evicted) = self.held.remove(&oldest)
            && let Root::Owner(owner, _) = oldest
            && !evicted.data.is_empty()
        {
            self.unlisted.add(owner);
        }
        self.held.insert(
            cascade.root(),
            Held { cascade, data, counted_at: now, is_reported: false, is_being_kept: false },
        );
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

    /// Lists the hold with this key again, if it has lost its place.
    pub(super) fn list_again(&mut self, key: &str, context: &CascadeContext<'_>) {
        let Some((namespace, uid)) = key.split_once('/') else { return };
        let (uid, graph) = (Uid::new(uid), context.graph);
        let root = Root::Owner(uid.clone(), namespace.into());
        if self.held.contains_key(&root) || !self.unlisted.contains(&uid, graph) {
            return;
        }
        let absent = || graph.unobserved().map(|owner| owner.coordinate).find(|owner| owner.uid == uid);
        if let Some(owner) = graph.get(&uid).map(Node::coordinate).or_else(absent) {
            let (size, data) = self.count(&root, None, &context.strict_if(true));
            let owner = Coordinate { namespace: namespace.into(), ..owner };
            self.insert_held(self.new_held(&uid, &root, owner, namespace, size, graph), data, context.now);
        }
    }

    pub(super) fn oldest_held(&self, is_eligible: impl Fn(&Held) -> bool) -> Option<Root> {
        let eligible = self.held.iter().filter(|(_, held)| is_eligible(held));
        // Break ties deterministically, so that a replay chooses the same cascade.
        eligible
            .min_by_key(|(_, held)| (held.counted_at, &held.cascade.key, &held.cascade.namespace))
            .map(|(root, _)| root.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{CascadeCause, CascadeSize, OwnerReference};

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
