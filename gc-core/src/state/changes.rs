//! Applies watch events, lists, discovery results and restores to the state.

use std::collections::BTreeSet;
use std::time::Duration;

use gc_api::{ApiResource, Kinds};
use gc_graph::{Effect, Graph, Observation, SourceId, Uid};

use super::{State, to_proof_time};

impl State {
    /// Applies an object from a list or a watch event.
    pub fn observe(&mut self, seen: &Observation<'_>, effects: &mut Vec<Effect>) {
        self.owners.observe(seen, &self.graph);
        self.orphan_record.observe(seen, &self.graph, |owner| self.owners.is_policy_final(owner));
        self.observe_late(seen, effects);
        self.cascades.groups.definitions.observe(seen, seen.being_deleted, &self.graph, self.clock.now());
        self.change(self.clock.received_at(), effects, |graph, effects| graph.observe(seen, effects));
        if seen.has_orphan_finalizer
            && let Some(owner) = self.graph.get_by_text(seen.uid).filter(|it| it.is_orphaning())
        {
            self.owners.record_orphaned(owner.coordinate(), &owner.version().to_string());
        }
    }

    /// Applies a `DELETED` watch event.
    pub fn delete(&mut self, seen: &Observation<'_>, effects: &mut Vec<Effect>) {
        let uid = Uid::new(seen.uid);
        self.owners.forget_unconfirmed(&uid);
        self.watches.forget(&uid);
        self.late.forget(&uid);
        self.terminating.forget(&uid);
        self.scratch.delete(&uid, &self.graph, self.clock.now());
        self.cascades.data_index.delete(seen, &self.options.cascade_limits);
        self.cascades.groups.definitions.observe(seen, true, &self.graph, self.clock.now());
        self.change(self.clock.received_at(), effects, |graph, effects| graph.delete(seen, effects));
    }

    /// Records the start of a full list of this source.
    pub fn begin_list(&mut self, source: SourceId) {
        self.watches.begin_list(source, self.clock.received_at(), self.clock.now());
        self.graph.begin_list(source);
        let began_at = self.clock.received_at();
        let (cascades, context) = self.split_cascades();
        cascades.begin_list(source, began_at, &context);
    }

    /// Completes a list. Objects of this source that were not in the list are removed from the graph.
    pub fn end_list(&mut self, source: SourceId, effects: &mut Vec<Effect>) {
        self.watches.end_list(source);
        let since = self.clock.received_at();
        self.delete_unlisted(source, since, effects, |graph, effects| graph.end_list(source, effects));
    }

    /// Completes a list that covers only the namespaces in `listed`.
    pub fn end_list_by_namespace(
        &mut self,
        source: SourceId,
        listed: &BTreeSet<String>,
        effects: &mut Vec<Effect>,
    ) {
        // The proofs of absence get the time at which the list began. Listing can take minutes, during which the server
        // may be restored from a backup (S7).
        let Some(began_at) = self.watches.end_list_by_namespace(source, listed, self.clock.now()) else {
            return;
        };
        self.delete_unlisted(source, began_at, effects, |graph, effects| {
            graph.delete_unlisted(source, |it| listed.contains(it), effects);
        });
    }

    /// Like [`State::change`], for the removal of objects that a list did not contain.
    fn delete_unlisted(
        &mut self,
        source: SourceId,
        since: Duration,
        effects: &mut Vec<Effect>,
        delete: impl FnOnce(&mut Graph, &mut Vec<Effect>),
    ) {
        let first = effects.len();
        self.graph.set_proof_time(to_proof_time(since));
        delete(&mut self.graph, effects);
        let (cascades, context) = self.split_cascades();
        cascades.group_missing_owners(effects.get(first..).unwrap_or_default(), &context);
        cascades.end_list(source, &context);
        self.update_owner_cache(since, effects, first);
        self.terminating.forget_absent(&self.graph);
    }

    /// Registers or replaces the watch of a resource. The watch's objects are read, patched and deleted through
    /// `resource`, even if another resource has the same kind. Owners in foreground deletion wait a limited time
    /// for registered watches to catch up.
    pub fn begin_watch(&mut self, source: SourceId, resource: ApiResource) {
        self.watches.begin(source, resource, self.clock.now());
    }

    /// Records that a watch is open. The watch is not caught up yet, because the server first sends the changes that
    /// happened before the watch was opened.
    pub fn open_watch(&mut self, source: SourceId) {
        self.watches.open(source, self.clock.now());
    }

    /// Records that a resource is no longer served. This does not prove that its objects are gone.
    pub fn unserve(&mut self, source: SourceId, effects: &mut Vec<Effect>) {
        let (cascades, context) = self.split_cascades();
        cascades.groups.add_unserved(source, &context);
        self.watches.end(source);
        self.change(self.clock.now(), effects, |graph, effects| graph.unserve(source, effects));
        self.cascades.groups.prune(&self.graph, &self.kinds);
    }

    /// Applies a change of the graph, and updates the owner cache from its effects. If the change proves that an owner
    /// is absent, `since` is stored as the time of that proof.
    pub(crate) fn change(
        &mut self,
        since: Duration,
        effects: &mut Vec<Effect>,
        change: impl FnOnce(&mut Graph, &mut Vec<Effect>),
    ) {
        let first = effects.len();
        self.graph.set_proof_time(to_proof_time(since));
        change(&mut self.graph, effects);
        self.update_owner_cache(since, effects, first);
    }

    /// Records the absent owners in `effects[first..]`, and removes the `Absent` effects.
    fn update_owner_cache(&mut self, since: Duration, effects: &mut Vec<Effect>, first: usize) {
        for absent in effects.extract_if(first.., |effect| matches!(effect, Effect::Absent(_))) {
            if let Effect::Absent(owner) = absent {
                let is_namespaced = self.kinds.is_namespaced(&owner.api_version, &owner.kind);
                // If a cluster-scoped dependent refers to an owner of a namespaced kind, `owner` has no namespace. Do
                // not cache such an owner as absent, because the same reference may be valid for dependents in a
                // namespace.
                let is_possible = is_namespaced != Some(true) || !owner.namespace.is_empty();
                if is_possible {
                    self.owners.record_absent(*owner, since);
                }
            }
        }
    }

    /// Applies a new discovery result, and requeues the objects that waited for a kind that is now served.
    pub fn set_kinds(&mut self, kinds: Kinds, effects: &mut Vec<Effect>) {
        self.json_patch_only.retain(|resource| {
            kinds.resolve(&resource.api_version(), &resource.kind).is_some_and(|now| now == resource)
        });
        let before = std::mem::replace(&mut self.kinds, kinds);
        self.requeue_served(Some(&before), effects);
    }

    /// Requeues the objects that no longer need to wait for a kind, because the object or the discovered kinds have
    /// changed. `before` has the previous kinds, to detect that a temporarily unserved kind is now permanently gone.
    pub(crate) fn requeue_served(&mut self, before: Option<&Kinds>, effects: &mut Vec<Effect>) {
        let now = &self.kinds;
        let is_decided = |api_version: &str, kind: &str| {
            let might_return = before.is_some_and(|before| before.is_unserved(api_version, kind));
            now.resolve(api_version, kind).is_some() || (might_return && !now.is_unserved(api_version, kind))
        };
        for uid in self.kind_queue.take_served(&self.graph, is_decided) {
            effects.push(match self.graph.get(&uid) {
                Some(node) if node.is_orphaning() => Effect::AttemptToOrphan(uid),
                _ => Effect::AttemptToDelete(uid),
            });
        }
    }

    /// Queues all nodes that may need an attempt. A new leader calls this first, because it discarded all effects while
    /// it was on standby.
    pub fn unfinished(&self, effects: &mut Vec<Effect>) {
        for node in self.graph.nodes() {
            if node.is_orphaning() {
                effects.push(Effect::AttemptToOrphan(node.uid()));
            } else if node.is_virtual() || node.is_in_foreground_deletion() || !self.all_owners_alive(&node) {
                effects.push(Effect::AttemptToDelete(node.uid()));
            }
        }
    }

    /// Invalidates earlier evidence after a restore from a backup, which can bring back deleted objects. `group`
    /// is the restored aggregated API group, or `None` if kube-apiserver was restored. The caller must relist the
    /// restored resources and, for `None`, pause all attempts meanwhile.
    pub fn begin_epoch(&mut self, group: Option<&str>, effects: &mut Vec<Effect>) {
        self.clock.begin_epoch();
        self.owners.begin_epoch(group.is_some());
        self.cascades.groups.definitions.begin_epoch();
        if group.is_none() {
            self.watches.begin_epoch();
            self.orphan_record.begin_epoch(self.clock.now());
        }
        // If only `group` was restored, keep the proofs of absence for other groups. A proof cannot be renewed if the
        // owner's kind is no longer served.
        self.graph.forget_proofs_and_versions(group, effects);
    }
}
