//! Everything that the garbage collector's decisions depend on.

mod back_off;
mod cascades;
mod changes;
mod coordinate_cache;
mod kind_queue;
mod late_dependents;
mod lookup;
mod options;
mod orphan_record;
mod owner_cache;
mod replies;
mod terminating;
mod unserved_owners;
mod virtual_delete;

use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, Clock, Evidence, Kinds};
use gc_graph::{Coordinate, Graph, Node};
use gc_loss::scratch::Exemptions;
use hashbrown::HashSet;
use serde::{Deserialize, Serialize};

use crate::cascades::Cascades;
use crate::orphan_record::OrphanRecord;
use crate::scratch_index::ScratchIndex;
use crate::watches::WatchProgress;
use back_off::BackOff;
pub(crate) use back_off::{Delay, Round};
use kind_queue::KindQueue;
use late_dependents::LateDependents;
pub(crate) use lookup::is_orphaning_in;
pub use options::Options;
pub(crate) use owner_cache::CONFIRM_DELAY;
use owner_cache::OwnerCache;
pub use terminating::{Deletion, Terminating};
pub use unserved_owners::UnservedOwner;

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
    #[serde(default)]
    pub(crate) scratch: ScratchIndex,
    #[serde(default)]
    pub(crate) orphan_record: OrphanRecord,
    #[serde(default)]
    pub(crate) late: LateDependents,
    #[serde(default)]
    pub(crate) back_off: BackOff,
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
        let mut scratch = ScratchIndex::default();
        scratch.set_exemptions(options.exemptions.clone());
        State {
            clock: Clock::default(),
            graph: Graph::new(),
            kinds: Kinds::default(),
            owners: OwnerCache::new(&options),
            watches: WatchProgress::default(),
            kind_queue: KindQueue::default(),
            cascades: Cascades::default(),
            scratch,
            orphan_record: OrphanRecord::default(),
            late: LateDependents::default(),
            back_off: BackOff::default(),
            json_patch_only: HashSet::new(),
            terminating: Terminating::default(),
            absence_unconfirmed_total: 0,
            options,
        }
    }

    /// Replaces the settings. A new `absent_owners_max` has no effect, and held cascades stay held even if the limits
    /// or the exemptions change.
    pub fn set_options(&mut self, options: Options) {
        if options.cascade_limits != self.options.cascade_limits || options.exemptions != *self.exemptions() {
            self.cascades.forget_counts();
        }
        self.scratch.set_exemptions(options.exemptions.clone());
        self.options = options;
    }

    /// The graph, for filling it from a snapshot: a serialized state has none. The caches do not follow these changes,
    /// so a running collector must use [`State::apply_input`].
    pub fn graph_to_restore(&mut self) -> &mut Graph {
        &mut self.graph
    }

    /// What the user has declared to be scratch data.
    pub fn exemptions(&self) -> &Exemptions {
        self.scratch.exemptions()
    }

    /// Whether the data of `node` is [scratch data](gc_loss::scratch): it is the claim of an ephemeral volume, or an
    /// exemption covers it.
    pub fn is_scratch(&self, node: Node<'_>) -> bool {
        self.scratch.contains(node)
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

    /// The objects that are being deleted, for reports.
    pub fn terminating(&self) -> &Terminating {
        &self.terminating
    }

    /// Notes the finalizers of a terminating object, as a watch event does.
    #[cfg(any(test, feature = "fixture"))]
    pub fn observe_terminating(&mut self, now: Duration, meta: &gc_api::MetaRef<'_>) {
        self.terminating.observe(now, meta, false);
    }

    /// How many absent owners are cached.
    pub fn absent_len(&self) -> usize {
        self.owners.absent_len()
    }

    /// How often a read has found no object, and no watch had shown the deletion at a second read, 2 s or more later.
    pub fn absence_unconfirmed_total(&self) -> u64 {
        self.absence_unconfirmed_total
    }

    /// The unserved kinds that the most objects wait for, each with these objects. At most `max` kinds.
    pub fn awaited_kinds(&self, max: usize) -> Vec<(String, Vec<Node<'_>>)> {
        self.kind_queue.objects(&self.graph, max)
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

    /// The number of entries in each cache besides the graph.
    pub fn cache_entries(&self) -> Vec<(&'static str, usize)> {
        let (items, kinds) = self.kind_queue.len();
        let mut entries = self.owners.entries().to_vec();
        let terminating = ("terminating_objects", self.terminating.len());
        entries.extend([("objects_waiting_for_kind", items), ("awaited_kinds", kinds), terminating]);
        entries.push(("cascade_objects", self.cascades.tracked_len() + self.scratch.len()));
        entries.push(("recorded_owners", self.orphan_record.len()));
        entries
    }

    /// The contents of the caches, without times, in a stable order. Tests compare states with it.
    #[cfg(any(test, feature = "fixture"))]
    pub fn print_memory(&self) -> String {
        let (owners, items) = (self.owners.print(), self.kind_queue.print());
        let mut json_only: Vec<String> = self.json_patch_only.iter().map(|it| it.to_string()).collect();
        json_only.sort();
        let late = self.late.print();
        format!("{owners}{items}{late}JSON patch only {json_only:?}\n{:?}\n", self.clock.epoch())
    }

    /// Whether this owner is cached as being in foreground deletion, regardless of the entry's age.
    #[cfg(any(test, feature = "fixture"))]
    pub fn has_found_waiting(&self, uid: &gc_graph::Uid) -> bool {
        self.owners.is_waiting(uid)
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
