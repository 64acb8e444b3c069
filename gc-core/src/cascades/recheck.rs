//! Counts held cascades again, and ends the holds that are confirmed or empty.

use std::collections::BTreeMap;
use std::time::Duration;

use gc_graph::{Effect, Node};

use super::releases::parse_release;
use super::requests::Request;
use super::{CascadeContext, Cascades, HeldCascade, Root};

/// The interval at which a held cascade is recounted, and at which obsolete entries are pruned from [`Cascades`].
const RECOUNT_INTERVAL: Duration = Duration::from_secs(60);

impl Cascades {
    /// Whether `State::recheck_cascades` must be called even if there are no releases.
    pub fn needs_recheck(&self) -> bool {
        self.has_holds()
            || !self.groups.is_empty()
            || !self.absent_virtual_owners.is_empty()
            || !self.released_objects.is_empty()
            || self.released.values().any(|it| !it.is_in_lease)
    }

    pub(crate) fn recheck(
        &mut self,
        releases: &str,
        context: &CascadeContext<'_>,
        effects: &mut Vec<Effect>,
    ) {
        let now = context.now;
        if self.pruned_at + RECOUNT_INTERVAL <= now {
            self.pruned_at = now;
            self.unsaved.prune(context);
            self.prune_overflow(context.graph);
            self.groups.prune(context.graph, context.kinds);
            self.released.values_mut().for_each(|it| _ = it.subtract_deleted(context.graph));
            self.absent_virtual_owners.retain(|uid| context.graph.get(uid).is_some_and(Node::is_virtual));
            self.released_objects.retain(|_, objects| {
                objects.iter().any(|uid| context.graph.get(uid).is_some_and(|it| !it.is_being_deleted()))
            });
        }
        self.drop_finished_releases(context.graph);
        for request in releases.split(',').filter_map(Request::parse) {
            self.apply(&request, context, effects);
        }
        let releases: BTreeMap<String, usize> = releases.split(',').filter_map(parse_release).collect();
        for (key, objects) in releases {
            self.promote(&key);
            let held = self.held().filter(|it| it.key == key && it.refused != Some(objects));
            let roots: Vec<Root> = held.map(HeldCascade::root).collect();
            roots.iter().for_each(|root| self.recount(root, Some(objects), context, effects));
            self.release(key, objects, true);
        }
        if let Some(root) = self.oldest_held(|held| held.counted_at + RECOUNT_INTERVAL <= now) {
            self.recount(&root, None, context, effects);
        }
        self.refill();
    }

    /// Recounts a held cascade, and lifts the hold if the cascade is empty or fits into `budget`. `budget` is the
    /// number of deletions that a user's release allows, or `None` if there is no release.
    pub(super) fn recount(
        &mut self,
        root: &Root,
        budget: Option<usize>,
        context: &CascadeContext<'_>,
        effects: &mut Vec<Effect>,
    ) {
        let (size, mut data) = self.count(root, None, context);
        // New settings do not end a hold, so it still has to name its data.
        if data.is_empty() && self.held.get(root).is_some_and(|held| !held.data.is_empty()) {
            (_, data) = self.count(root, None, &context.strict_if(true));
        }
        let Some(held) = self.held.get_mut(root) else { return };
        // An inherited cascade only counts as empty once all resources are listed, because its objects may not be in
        // the graph yet.
        let is_empty = size.objects == 0 && (!held.cascade.is_inherited || context.watches.has_listed_all());
        if !is_empty && budget.is_none_or(|objects| objects < size.objects) {
            held.is_reported &= held.cascade.size == size && held.data == data && budget.is_none();
            held.cascade.refused = budget.or(held.cascade.refused);
            (held.cascade.size, held.data, held.counted_at) = (size, data, context.now);
            return;
        }
        self.held.remove(root);
        // Requeue the cascade's objects. The visit stops at `CASCADE_LIMIT_MAX`, but the remaining objects are retried
        // after `HELD_DELAY` anyway.
        let mut objects = Vec::new();
        self.visit(root, context.graph, |node| objects.push(node.uid()));
        effects.extend(objects.iter().cloned().map(Effect::AttemptToDelete));
        if budget.is_some() && !matches!(root, Root::Owner(..)) {
            self.released_objects.entry(root.clone()).or_default().extend(objects);
        }
    }
}
