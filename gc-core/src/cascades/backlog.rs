//! The list of held cascades, whose length is limited.

use std::time::Duration;

use gc_fair::Shares;
use serde::{Deserialize, Serialize};

use super::{Cascades, DataAtStake, HeldCascade, Root};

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
            && let Some(oldest) = self.oldest_held_of_largest_namespace()
        {
            self.held.remove(&oldest);
        }
        self.held.insert(
            cascade.root(),
            Held { cascade, data, counted_at: now, is_reported: false, is_being_kept: false },
        );
    }

    /// Chooses the held cascade to evict: the least recently counted one in the namespace with the most held cascades.
    /// A tenant must not be able to evict the cascades of other namespaces. After an eviction, a cascade's objects are
    /// deleted if it has shrunk below the limits.
    fn oldest_held_of_largest_namespace(&self) -> Option<Root> {
        let counts: Shares<&str> = self.held().map(|it| (&*it.namespace, 1)).collect();
        let largest = *counts.largest()?;
        self.oldest_held(|held| held.cascade.namespace == largest)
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
