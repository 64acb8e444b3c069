//! The state of the collector, and the changes that watches and workers report.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use gc_api::{Clock, Evidence};
use gc_graph::{Coordinate, Effect, Graph, Node, Observation, SourceId, Uid};
use hashbrown::HashSet;
use serde::{Deserialize, Serialize};

use crate::cascades::Cascades;
use crate::classify::is_orphaning_in;
use crate::kind_queue::KindQueue;
use crate::owner_cache::{CONFIRM_DELAY, OwnerCache};
use crate::terminating::Terminating;
use crate::watch_progress::WatchProgress;
use crate::{ApiResource, CascadeLimit, Finding, Kinds, Outcome, Reply, Step, Target, Why};

/// Settings of the garbage collector.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Options {
    /// Size of the cache of absent owners (G10), which saves a read for each dependent. An entry takes about 400 bytes,
    /// so 5,000 entries take 2 MB. kube-controller-manager caches 500.
    pub absent_owners_max: usize,
    /// Whether an object may be deleted at its last observed resourceVersion, without reading it first (D15). If the
    /// object has changed, the server refuses the delete, and the object is read.
    pub decides_from_graph: bool,
    /// How long an owner keeps the finalizer `orphan` while a kind that may hold dependents cannot be listed (O3).
    /// There is no limit by default: once the finalizer is removed, any dependent that was missed may be garbage
    /// collected.
    pub orphan_wait_limit: Option<Duration>,
    /// A cascade that exceeds any of these limits is held (R5). Empty means no limit.
    pub cascade_limits: Vec<CascadeLimit>,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            absent_owners_max: 5_000,
            decides_from_graph: true,
            orphan_wait_limit: None,
            cascade_limits: Vec::new(),
        }
    }
}

/// Everything that the garbage collector's decisions depend on. The caller protects it with one lock, which must never
/// be held during a request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct State {
    pub(crate) clock: Clock,
    /// Not serialized here, because a recording stores each node on a separate line.
    #[serde(skip)]
    pub(crate) graph: Graph,
    pub(crate) kinds: Kinds,
    pub(crate) owners: OwnerCache,
    pub(crate) watches: WatchProgress,
    pub(crate) kind_queue: KindQueue,
    pub(crate) cascades: Cascades,
    /// Resources that do not support strategic merge patches, such as custom resources. They get JSON patches.
    json_patch_only: HashSet<Arc<ApiResource>>,
    /// Not serialized, because no decision depends on it.
    #[serde(skip)]
    pub(crate) terminating: Terminating,
    absence_unconfirmed_total: u64,
    pub(crate) options: Options,
}

impl State {
    /// An empty state.
    pub fn new(options: Options) -> State {
        State {
            clock: Clock::default(),
            graph: Graph::new(),
            kinds: Kinds::default(),
            owners: OwnerCache::new(&options),
            watches: WatchProgress::default(),
            kind_queue: KindQueue::default(),
            cascades: Cascades::default(),
            json_patch_only: HashSet::new(),
            terminating: Terminating::default(),
            absence_unconfirmed_total: 0,
            options,
        }
    }

    /// Replaces the settings. A new `absent_owners_max` has no effect, and held cascades stay held even if the limits
    /// change.
    pub fn set_options(&mut self, options: Options) {
        if options.cascade_limits != self.options.cascade_limits {
            self.cascades.forget_counts();
        }
        self.options = options;
    }

    /// Sets the current monotonic time. All callers must measure it from the same origin.
    pub fn set_now(&mut self, now: Duration) {
        self.clock.set_now(now);
    }

    /// Sets the time at which the watch's reader received the events that are applied next. It can be earlier than now,
    /// because events wait in a channel and the process can be suspended. Proofs of absence from these events get this
    /// timestamp.
    pub fn set_received_at(&mut self, received_at: Duration) {
        self.clock.set_received_at(received_at);
    }

    /// The current time.
    pub fn now(&self) -> Duration {
        self.clock.now()
    }

    /// New evidence with the current time and epoch.
    pub fn evidence(&self) -> Evidence {
        self.clock.evidence()
    }

    /// The ownership graph.
    pub fn graph(&self) -> &Graph {
        &self.graph
    }

    /// The kinds that are served.
    pub fn kinds(&self) -> &Kinds {
        &self.kinds
    }

    /// Which watches are caught up, and the owners that wait for them.
    pub fn watches(&self) -> &WatchProgress {
        &self.watches
    }

    /// How many absent owners are cached.
    pub fn absent_len(&self) -> usize {
        self.owners.absent_len()
    }

    /// The number of reads that found no object, but needed a second read to confirm the absence (D16).
    pub fn absence_unconfirmed_total(&self) -> u64 {
        self.absence_unconfirmed_total
    }

    /// The unserved kinds that the most objects wait for, each with the number of these objects. At most `max` kinds.
    pub fn awaited_kinds(&self, max: usize) -> Vec<(String, usize)> {
        self.kind_queue.counts(&self.graph, max)
    }

    /// The number of objects that wait until a kind is served, and the number of distinct kinds that they wait for.
    pub fn waiting_for_kind_len(&self) -> (usize, usize) {
        self.kind_queue.len()
    }

    /// Up to `max` owners that were deleted with the Orphan policy and wait until a kind can be listed.
    pub fn waiting_orphaning(&self, max: usize) -> Vec<Coordinate> {
        let owners = self.watches.orphaning().filter_map(|owner| self.graph.get(owner));
        owners.take(max).map(|owner| owner.coordinate()).collect()
    }

    /// Returns up to `max` owners that were deleted with the Orphan policy and have waited at least ten seconds for a
    /// kind that cannot be listed. Each owner is returned only once. Call this regularly, because it also forgets
    /// waiting owners that have left the graph.
    pub fn take_long_waits(&mut self, max: usize) -> Vec<Coordinate> {
        self.watches.retain_owners(&self.graph);
        let long = self.watches.take_long_waits(max);
        long.iter().filter_map(|owner| self.graph.get(owner).map(Node::coordinate)).collect()
    }

    /// The number of entries in each cache besides the graph (F3).
    pub fn cache_entries(&self) -> Vec<(&'static str, usize)> {
        let (items, kinds) = self.kind_queue.len();
        let mut entries = self.owners.entries().to_vec();
        let terminating = ("terminating_objects", self.terminating.len());
        entries.extend([("objects_waiting_for_kind", items), ("awaited_kinds", kinds), terminating]);
        entries.push(("cascade_objects", self.cascades.tracked_len()));
        entries
    }

    /// The contents of the caches, without times, in a stable order. Tests compare states with it.
    #[cfg(any(test, feature = "fixture"))]
    pub fn print_memory(&self) -> String {
        let (owners, items) = (self.owners.print(), self.kind_queue.print());
        let mut json_only: Vec<String> = self.json_patch_only.iter().map(|it| it.to_string()).collect();
        json_only.sort();
        format!("{owners}{items}JSON patch only {json_only:?}\n{:?}\n", self.clock.epoch())
    }

    /// Whether this owner is cached as being in foreground deletion, regardless of the entry's age.
    #[cfg(any(test, feature = "fixture"))]
    pub fn has_found_waiting(&self, uid: &Uid) -> bool {
        self.owners.is_waiting(uid)
    }
}

/// Changes of the graph.
impl State {
    /// Applies an object from a list or a watch event (G3 to G7).
    pub fn observe(&mut self, seen: &Observation<'_>, effects: &mut Vec<Effect>) {
        self.owners.observe(seen, &self.graph);
        self.cascades.groups.definitions.observe(seen, seen.being_deleted, &self.graph, self.clock.now());
        self.change(self.clock.received_at(), effects, |graph, effects| graph.observe(seen, effects));
        self.release_late_dependent(seen, effects);
    }

    /// If `seen` refers to an owner that was deleted with the Orphan policy, queues the removal of that reference (O3).
    /// A lagging watch can deliver such a dependent after the owner has lost its finalizer. The removal is urgent:
    /// after a restart, the owner's policy would be unknown and the dependent would be deleted.
    fn release_late_dependent(&self, seen: &Observation<'_>, effects: &mut Vec<Effect>) {
        if !self.owners.has_orphaned() {
            return;
        }
        for reference in seen.owner_references {
            let owner = Uid::new(reference.uid);
            match self.graph.get(&owner) {
                // The graph still shows the finalizer `orphan`, but the owner's attempt may have finished already.
                // Requeue the owner, so that a new attempt releases this dependent.
                Some(node) if is_orphaning_in(node, seen.namespace) => {
                    effects.push(Effect::AttemptToOrphan(owner));
                }
                Some(node) if self.was_orphaned(&node) => {
                    effects.push(Effect::AttemptToDelete(Uid::new(seen.uid)));
                }
                _ => {}
            }
        }
    }

    /// Whether this owner was deleted with the Orphan policy and has lost the finalizer `orphan`, but is still
    /// terminating.
    pub(crate) fn was_orphaned(&self, owner: &Node<'_>) -> bool {
        owner.is_being_deleted() && !owner.is_orphaning() && self.owners.is_uid_orphaned(&owner.uid())
    }

    /// Applies a `DELETED` watch event (G8).
    pub fn delete(&mut self, seen: &Observation<'_>, effects: &mut Vec<Effect>) {
        let uid = Uid::new(seen.uid);
        self.owners.forget_unconfirmed(&uid);
        self.watches.forget(&uid);
        self.terminating.forget(&uid);
        self.cascades.groups.definitions.observe(seen, true, &self.graph, self.clock.now());
        self.change(self.clock.received_at(), effects, |graph, effects| graph.delete(seen, effects));
    }

    /// Records the start of a full list of this source (S5).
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

    /// Completes a list that covers only the namespaces in `listed` (S11).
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
    /// `resource`, even if another resource has the same kind (D18). Owners in foreground deletion wait a limited time
    /// for registered watches to catch up (O3).
    pub fn begin_watch(&mut self, source: SourceId, resource: ApiResource) {
        self.watches.begin(source, resource, self.clock.now());
    }

    /// Records that a watch is open. The watch is not caught up yet, because the server first sends the changes that
    /// happened before the watch was opened.
    pub fn open_watch(&mut self, source: SourceId) {
        self.watches.open(source, self.clock.now());
    }

    /// Records that a resource is no longer served. This does not prove that its objects are gone (S2).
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

    /// Records the orphaning and absent owners in `effects[first..]`, and removes the `Absent` effects.
    fn update_owner_cache(&mut self, since: Duration, effects: &mut Vec<Effect>, first: usize) {
        for effect in effects.iter().skip(first) {
            if let Effect::AttemptToOrphan(uid) = effect
                && let Some(node) = self.graph.get(uid)
            {
                self.owners.record_orphaned(node.coordinate(), &node.version().to_string());
            }
        }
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

    /// Applies a new discovery result, and requeues the objects that waited for a kind that is now served (D17).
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

    /// Ends an attempt that needs an unserved kind. [`State::set_kinds`] requeues `uid` when the kind is served (D17).
    pub(crate) fn wait_for_kind(&mut self, uid: &Uid, api_version: &str, kind: &str) -> Step {
        self.kind_queue.add(&self.graph, uid, api_version, kind);
        Step::Done(Outcome::WaitForKind { api_version: api_version.into(), kind: kind.into() })
    }

    /// Queues all nodes that may need an attempt. A new leader calls this first, because it discarded all effects while
    /// it was on standby (R3).
    pub fn unfinished(&self, effects: &mut Vec<Effect>) {
        for node in self.graph.nodes() {
            if node.is_orphaning() {
                effects.push(Effect::AttemptToOrphan(node.uid()));
            } else if node.is_virtual() || node.is_in_foreground_deletion() || !self.all_owners_alive(&node) {
                effects.push(Effect::AttemptToDelete(node.uid()));
            }
        }
    }

    /// Invalidates earlier evidence after a restore from a backup, which can bring back deleted objects (S7). `group`
    /// is the restored aggregated API group, or `None` if kube-apiserver was restored. The caller must relist the
    /// restored resources and, for `None`, pause all attempts meanwhile.
    pub fn begin_epoch(&mut self, group: Option<&str>, effects: &mut Vec<Effect>) {
        self.clock.begin_epoch();
        self.owners.begin_epoch(group.is_some());
        self.cascades.groups.definitions.begin_epoch();
        if group.is_none() {
            self.watches.begin_epoch();
        }
        // If only `group` was restored, keep the proofs of absence for other groups. A proof cannot be renewed if the
        // owner's kind is no longer served.
        self.graph.forget_proofs_and_versions(group, effects);
    }
}

/// Handling of API responses.
impl State {
    /// Whether a read that found no object at `coordinate` proves it absent (D16). If the graph contains the object,
    /// the server and the watch disagree, so a second read must confirm the absence after [`CONFIRM_DELAY`].
    pub(crate) fn is_proved_absent(&mut self, coordinate: &Coordinate) -> bool {
        let is_in_graph = self.observed_at(coordinate).is_some();
        if is_in_graph && !self.owners.confirms_absence(coordinate, self.now()) {
            self.absence_unconfirmed_total += 1;
            return false;
        }
        self.owners.forget_unconfirmed(&coordinate.uid);
        true
    }

    /// The outcome of an attempt whose read found no object. If the graph still has the object, a later read must
    /// confirm the absence, which gives the watch time to report the deletion. A wrong 404 could otherwise leave a
    /// finalizer in place or get dependents deleted (D16).
    pub(crate) fn gone(&mut self, coordinate: &Coordinate, target: &Target, evidence: Evidence) -> Outcome {
        if self.graph.get(&coordinate.uid).is_none() {
            return Outcome::Forget(Why::Gone);
        }
        if !self.is_proved_absent(coordinate) {
            let reason = format!("a read did not find {target}, but no watch has shown its deletion");
            return Outcome::RetryAfter(CONFIRM_DELAY, reason);
        }
        // The object may be registered as waiting for watches to catch up. Remove that entry now, because no later
        // attempt would do so.
        self.watches.forget(&coordinate.uid);
        Outcome::Found(Finding::Absent(coordinate.clone(), evidence))
    }

    /// Every step of an attempt calls this first. If `reply` contains an object, that object exists, so an earlier read
    /// that did not find it no longer counts (D16).
    pub(crate) fn begin_step(&mut self, now: Duration, reply: Option<&Reply>) {
        self.set_now(now);
        if let Some(Reply::Object(live) | Reply::Malformed(live)) = reply {
            self.owners.forget_unconfirmed(&Uid::new(&live.uid));
        }
    }

    pub(crate) fn supports_strategic_merge(&self, resource: &Arc<ApiResource>) -> bool {
        !self.json_patch_only.contains(resource)
    }

    /// Switches `resource` to JSON patches, after the server has rejected a strategic merge patch.
    pub(crate) fn stop_strategic_merge(&mut self, resource: &Arc<ApiResource>) {
        self.json_patch_only.insert(Arc::clone(resource));
    }
}

/// The graph stores the time of a proof in tenths of a second, rounded down, so that a proof never counts as newer than
/// it is. 32 bits are enough for 13 years.
fn to_proof_time(since: Duration) -> u32 {
    let tenths = since.as_secs().saturating_mul(10) + u64::from(since.subsec_millis() / 100);
    u32::try_from(tenths).unwrap_or(u32::MAX)
}

/// The inverse of [`to_proof_time`].
pub(crate) fn from_proof_time(tenths: u32) -> Duration {
    Duration::from_millis(100) * tenths
}
