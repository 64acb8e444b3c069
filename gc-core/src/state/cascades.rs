//! Applies the limit on mass deletion to the state.

use gc_api::{MANY_OWNERS_THRESHOLD, ObjectMeta, Outcome, OwnerReference, Reply};
use gc_graph::{Effect, OwnerState, Uid};

use super::State;
use crate::cascades::{CascadeCause, CascadeContext, Cascades, DefinitionRead, HeldCascade, limited_owners};

impl State {
    /// The cascades that `--cascade-limit` holds.
    pub fn cascades(&self) -> &Cascades {
        &self.cascades
    }

    /// Whether any limit is set. Without one, no new deletion is held.
    pub fn has_cascade_limit(&self) -> bool {
        !self.options.cascade_limits.is_empty()
    }

    /// The held cascade that keeps `item` because of one of its direct owners, if any.
    pub fn hold_of(&self, item: &Uid) -> Option<&HeldCascade> {
        let node = self.graph.get(item).filter(|it| !it.is_being_deleted())?;
        let mut holds = Vec::new();
        for (reference, owner) in node.owner_states().take(MANY_OWNERS_THRESHOLD) {
            if matches!(owner, OwnerState::Observed(it) if !it.is_in_foreground_deletion()) {
                return None;
            }
            holds.extend(self.cascades.held().filter(|it| it.covers(&reference, node.namespace())));
        }
        holds.into_iter().min_by_key(|it| (!matches!(it.cause, CascadeCause::Owner(_)), &it.key))
    }

    /// Borrows the cascades mutably, and the rest of the state that they need read-only.
    pub(crate) fn split_cascades(&mut self) -> (&mut Cascades, CascadeContext<'_>) {
        let State { cascades, graph, kinds, watches, options, clock, scratch, .. } = self;
        let (limits, now) = (&options.cascade_limits, clock.now());
        (cascades, CascadeContext { graph, kinds, watches, limits, scratch, is_strict: false, now })
    }

    /// Returns an outcome if `item` must wait because the cascade of one of its owners is held. The caller has
    /// already decided that the item is garbage.
    pub(crate) fn hold(&mut self, item: &Uid, namespace: &str, live: &ObjectMeta) -> Option<Outcome> {
        if self.options.cascade_limits.is_empty() && !self.cascades.has_holds() {
            return None;
        }
        if let Some(node) = self.graph.get(item) {
            self.cascades.data_index.observe_read(node, &live.finalizers);
        }
        let owners = limited_owners(&live.owner_references)
            .map(|it| (it, self.owner_coordinate(it, namespace)))
            .collect();
        let (cascades, context) = self.split_cascades();
        cascades
            .wait_for_watch(item, live, &context)
            .or_else(|| cascades.check(item, namespace, owners, &context))
    }

    /// Resumes released cascades and recounts held cascades. Call this about once per second. `releases` is a list such
    /// as `KEY:5001,KEY:20`: each [`HeldCascade::key`] is followed by the number of objects that may be deleted.
    /// The list can also contain requests ([`HeldCascade::confirm_request`], [`HeldCascade::keep_request`]). Pass each
    /// of those only once.
    ///
    /// A cascade that has shrunk stays held unless it is empty: somebody may be rescuing its objects one by one.
    pub fn recheck_cascades(&mut self, releases: &str, effects: &mut Vec<Effect>) {
        let (cascades, context) = self.split_cascades();
        cascades.recheck(releases, &context, effects);
    }

    /// Holds the cascades that the previous leader held, whatever their size is now. Call this after the initial
    /// lists, and before the first attempt.
    pub fn inherit_cascades(&mut self, saved: &[HeldCascade]) {
        let (cascades, context) = self.split_cascades();
        cascades.inherit_all(saved, &context);
    }

    /// Returns up to `max` held cascades that must be reported, and marks them as reported. A cascade must be reported
    /// if it is new, its size has changed, or a release was refused.
    pub fn take_held_cascades(&mut self, max: usize) -> Vec<HeldCascade> {
        self.cascades.take_unreported(max)
    }

    /// The read that must precede the deletion of an object with these `owners`, if any. The caller has found all of
    /// them absent or in foreground deletion.
    pub(crate) fn definition_to_read(&self, owners: &[OwnerReference]) -> Option<DefinitionRead> {
        if self.options.cascade_limits.is_empty() {
            return None;
        }
        self.cascades.groups.definitions.next_read(owners, &self.kinds)
    }

    /// Applies the reply to `read`. Returns the reply as an error if it says nothing about the definition.
    pub(crate) fn definition_read(&mut self, read: &DefinitionRead, reply: Reply) -> Result<(), Box<Reply>> {
        self.cascades.groups.definitions.apply_read(read, reply, &self.graph, self.clock.now())
    }
}
