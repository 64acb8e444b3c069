//! Passes the held cascades to the next leader (R5g).

use std::collections::BTreeMap;

use hashbrown::{HashMap, HashSet};

use super::list::sorted;
use super::{CascadeContext, CascadeSize, Cascades, HeldCascade, HeldWithData, Root};

/// The maximum number of held cascades that survive a restart. They are saved in the leader election Lease, and each
/// adds about 300 bytes to every renewal.
pub(super) const SAVED_MAX: usize = 32;

impl Cascades {
    /// The held cascades that the next leader must pass to `State::inherit_cascades`. If there are too many,
    /// the first cascade of each namespace has priority, so that one tenant cannot displace the cascades of others.
    /// Only a cascade whose objects are being kept has a higher one.
    pub fn to_save(&self) -> Vec<HeldCascade> {
        let mut counts: HashMap<&str, usize> = HashMap::new();
        let mut ranked: Vec<(usize, &HeldCascade)> = Vec::new();
        for cascade in sorted(self.held.values()).into_iter().filter(|it| it.release().is_some()) {
            let count = counts.entry(&cascade.namespace).or_default();
            *count += 1;
            ranked.push((*count, cascade));
        }
        let kept: HashSet<&str> =
            self.held.values().filter(|it| it.is_being_kept).map(|it| it.cascade.key.as_str()).collect();
        ranked.sort_by_key(|(rank, it)| (!kept.contains(it.key.as_str()), *rank, !it.namespace.is_empty()));
        let without_resources = |(_, cascade): (usize, &HeldCascade)| {
            let size = CascadeSize { objects: cascade.size.objects, by_resource: BTreeMap::new() };
            HeldCascade { size, ..cascade.clone() }
        };
        ranked.into_iter().take(SAVED_MAX).map(without_resources).collect()
    }

    /// [`Cascades::to_save`] with the data, for the Lease. Names are left out, because each renewal sends all of this.
    pub fn saved(&self) -> Vec<HeldWithData> {
        let mut saved: Vec<_> = self.to_save().into_iter().map(|cascade| self.with_data(cascade)).collect();
        saved.iter_mut().flat_map(|hold| &mut hold.data).for_each(|entry| entry.names.clear());
        saved
    }

    pub(crate) fn inherit_all(&mut self, saved: &[HeldCascade], context: &CascadeContext<'_>) {
        saved.iter().take(SAVED_MAX).for_each(|cascade| self.inherit(cascade, context));
        // A full list can have been cut. The previous leader's limit is unknown, and may have been `data`.
        let has_only_numbers = !context.limits.is_empty() && !context.holds_data();
        if SAVED_MAX <= saved.len()
            && (!has_only_numbers || self.held.values().any(|held| !held.data.is_empty()))
        {
            self.unsaved.add_unfinished(context);
        }
    }

    fn inherit(&mut self, cascade: &HeldCascade, context: &CascadeContext<'_>) {
        let root = cascade.root();
        self.promote(&cascade.key);
        if let Some(held) = self.held.get_mut(&root) {
            // This instance already held the cascade when it last was the leader. Another leader may have refused a
            // release since then.
            held.cascade.refused = cascade.refused.or(held.cascade.refused);
            return;
        }
        if let Root::Kind(kind) = &root {
            self.search_group(kind, context);
        }
        // Keep the saved size for restored objects: they cannot be recounted until their owners have been read.
        let (size, data) = match root {
            Root::Restored(_) => (cascade.size.clone(), Vec::new()),
            _ => match self.count(&root, None, context) {
                // Today's settings do not explain the hold, but its data may.
                (size, data) if context.is_within_limits(&root, &size, &data) => {
                    self.count(&root, None, &context.strict_if(true))
                }
                counted => counted,
            },
        };
        self.insert_held(HeldCascade { size, is_inherited: true, ..cascade.clone() }, data, context.now);
    }
}
