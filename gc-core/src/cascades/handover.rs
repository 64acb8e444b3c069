//! Passes the held cascades to the next leader (R5g).

use std::cmp::Reverse;
use std::collections::BTreeMap;

use hashbrown::HashSet;

use super::{CascadeContext, CascadeSize, Cascades, HeldCascade, HeldWithData, Root};

/// The maximum number of held cascades that survive a restart. They are saved in the leader election Lease, and each
/// adds about 300 bytes to every renewal.
pub(super) const SAVED_MAX: usize = 32;

impl Cascades {
    /// The held cascades that the next leader must pass to `State::inherit_cascades`. If there are too many,
    /// the largest cascade of each namespace has priority, so that one tenant cannot displace the cascades of others.
    /// Only a cascade whose objects are being kept has a higher one.
    pub fn to_save(&self) -> Vec<HeldCascade> {
        let mut held: Vec<&HeldCascade> = self.held().filter(|it| it.release().is_some()).collect();
        held.sort_by_key(|it| (&it.namespace, Reverse(it.size.objects), &it.key));
        let by_namespace = held.chunk_by(|a, b| a.namespace == b.namespace);
        let mut ranked: Vec<_> = by_namespace.flat_map(|held| held.iter().copied().enumerate()).collect();
        let kept: HashSet<&str> =
            self.held.values().filter(|it| it.is_being_kept).map(|it| it.cascade.key.as_str()).collect();
        ranked.sort_by_key(|(rank, it)| {
            (!kept.contains(it.key.as_str()), *rank, !it.namespace.is_empty(), Reverse(it.size.objects))
        });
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
    }

    fn inherit(&mut self, cascade: &HeldCascade, context: &CascadeContext<'_>) {
        let root = cascade.root();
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
            _ => self.count(&root, None, context),
        };
        self.insert_held(HeldCascade { size, is_inherited: true, ..cascade.clone() }, data, context.now);
    }
}
