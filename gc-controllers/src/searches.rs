//! Searches for the dependents of owners that are deleted with the Orphan policy (O3).
//!
//! A search lists every kind in the owner's namespace. Owners in the same namespace share searches, so that 1,000
//! owners do not need 1,000 searches: while a search runs, new owners are batched for the next search.
//!
//! A search can be slow if a list is large or hangs. Therefore its owners do not occupy workers: their attempts are
//! parked here, and the owners are requeued when the search ends. Slow searches stop counting towards the limits on
//! starting new ones, so that they do not block other namespaces (F2).

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use gc_client::{Error, MetaRef};
use gc_core::{ApiResource, DependentSearch, FoundDependents, OrphanAttempt};
use gc_graph::{Coordinate, Graph, Uid};
use gc_queue::Queue;
use gc_telemetry::sources::Sources;
use gc_threads::{in_parallel, lock};
use hashbrown::HashMap;
use log::warn;

use crate::controller::Context;
use crate::open_files;

/// The number of kinds that a search lists in parallel. Each list needs a thread and a connection.
const LISTS_IN_PARALLEL: usize = 4;
/// Limits how many searches start at about the same time, because more would only compete for the server's capacity. A
/// running search counts towards this limit only during its first `STARTED_COUNTS_FOR`. Repeated searches have their
/// own limit, `REPEATED_MAX`.
const STARTED_MAX: usize = 8;
/// How long a running search counts towards `STARTED_MAX`.
const STARTED_COUNTS_FOR: Duration = Duration::from_secs(1);
/// The maximum number of running searches, however long ago they started. Each takes [`LISTS_IN_PARALLEL`] threads.
const SEARCHES_MAX: usize = 32;
/// A search counts as repeated if its namespace was searched within this time.
const REPEATED_WITHIN: Duration = Duration::from_secs(30);
/// Limits how many repeated searches start at about the same time. Each search lists every kind, so a tenant that keeps
/// triggering searches in many namespaces could overload the API server.
const REPEATED_MAX: usize = 2;
/// How long a running search counts towards `REPEATED_MAX`.
const REPEATED_COUNTS_FOR: Duration = Duration::from_secs(5);
/// The maximum number of owners in a search.
const OWNERS_MAX: usize = 1_000;
/// The memory limit for the attempts that wait for one search. A limit on their number is not enough, because an owner
/// can have many long finalizers.
const ATTEMPT_BYTES_MAX: usize = 1 << 20;
/// An attempt counts as large if it takes more memory than this. A typical attempt takes less than a kilobyte.
const LARGE_ATTEMPT_BYTES: usize = 1 << 16;
/// The approximate memory limit for all large attempts together, so that a tenant with many namespaces cannot exhaust
/// the memory (F3).
const LARGE_BYTES_MAX: usize = 16 << 20;
/// The maximum number of dependents that a search returns; the next search finds the rest. Each owner's first dependent
/// is returned even beyond this limit.
const DEPENDENTS_MAX: usize = 10_000;
/// A long name counts extra towards `DEPENDENTS_MAX`: a dependent counts as `1 + name.len() / NAME_BYTES_PER_DEPENDENT`
/// dependents. This limits memory, because the result has a copy of the name for each owner (F3).
const NAME_BYTES_PER_DEPENDENT: usize = 256;

/// A search result expires at this age, but only if no worker has taken an owner from the queue for just as long, for
/// example after a change of leader. Otherwise, in a long queue, every result could expire before it is used, and no
/// owner would ever finish.
const RESULT_VALID_FOR: Duration = Duration::from_secs(30);
/// A search result counts as large if it has dependents, or if its attempt takes more memory than this; see
/// `Schedule::large_results`.
const LARGE_RESULT_BYTES: usize = 4 << 10;

/// The retry delay for the owners of a search whose thread could not be started or panicked.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The result for each owner of a search.
type Found = HashMap<Uid, FoundDependents>;

/// Runs the searches for dependents, each on its own thread. Clones share the same schedule.
#[derive(Clone, Debug)]
pub(crate) struct Searches {
    context: Arc<Context>,
    to_orphan: Queue<Uid>,
    waiting: WaitingOwners,
}

/// The owners that wait for a search, or for a worker to pick up its result.
#[derive(Clone, Debug, Default)]
pub(crate) struct WaitingOwners(Arc<Mutex<Schedule>>);

/// Tracks the pending and running searches, and decides which one starts next.
#[derive(Debug, Default)]
struct Schedule {
    owners: HashMap<Uid, WaitingOwner>,
    /// The pending search of each namespace, oldest first.
    next: VecDeque<Search>,
    running: Vec<RunningSearch>,
    /// The start time of the latest search in each namespace, kept for `REPEATED_WITHIN`. Namespaces without an entry
    /// have priority, so that one tenant's repeated searches cannot starve them (F2).
    recent: HashMap<String, Instant>,
    /// The owners with a large result that no worker has taken yet, by namespace. No search starts in a namespace while
    /// it is in this map, so large results cannot pile up (F3).
    large_results: HashMap<String, Vec<Uid>>,
    /// When a worker last took an owner from the attempt-to-orphan queue.
    taken_at: Option<Instant>,
}

/// A search that has started.
#[derive(Debug)]
struct RunningSearch {
    namespace: String,
    started_at: Instant,
    is_repeated: bool,
}

/// The parked attempt of a waiting owner.
#[derive(Debug)]
struct WaitingOwner {
    attempt: OrphanAttempt,
    /// When the owner's search ended. `None` while it is pending or running.
    searched_at: Option<Instant>,
}

/// A search that owners of one namespace share.
#[derive(Debug)]
struct Search {
    namespace: String,
    owners: Vec<Uid>,
    attempt_bytes: usize,
    resources: Vec<Arc<ApiResource>>,
}

/// The search status of an owner that a worker takes from the queue.
#[derive(Debug)]
pub(crate) enum Owner {
    /// The owner is not waiting for a search.
    New,
    /// The owner's search is pending or running.
    Waits,
    /// The owner's search has ended, so its attempt can resume.
    Searched(Box<OrphanAttempt>),
}

impl WaitingOwners {
    /// The number of waiting owners.
    pub(crate) fn len(&self) -> usize {
        lock(&self.0).owners.len()
    }
}

impl Schedule {
    /// Adds an owner to the next search of its namespace. Returns false if that search has reached its limit of owners
    /// or memory, or if this attempt is large and [`LARGE_BYTES_MAX`] is already exceeded.
    fn join(&mut self, mut search: DependentSearch, attempt: OrphanAttempt) -> bool {
        let bytes = attempt.memory_bytes();
        if LARGE_ATTEMPT_BYTES < bytes && LARGE_BYTES_MAX < self.large_bytes() {
            return false;
        }
        if let Some(next) = self.next.iter_mut().find(|next| next.namespace == search.namespace) {
            if OWNERS_MAX <= next.owners.len() || ATTEMPT_BYTES_MAX < next.attempt_bytes + bytes {
                return false;
            }
            next.owners.push(search.owner);
            next.attempt_bytes += bytes;
            // Merge the lists of resources to search. They can differ if a kind was discovered after the first owner
            // joined.
            if next.resources != search.resources {
                search.resources.retain(|resource| !next.resources.contains(resource));
                next.resources.extend(search.resources);
            }
        } else {
            let DependentSearch { owner, namespace, resources } = search;
            self.next.push_back(Search { namespace, owners: vec![owner], attempt_bytes: bytes, resources });
        }
        self.owners.insert(attempt.uid().clone(), WaitingOwner { attempt, searched_at: None });
        true
    }

    /// The memory of all large attempts.
    fn large_bytes(&self) -> usize {
        let bytes = self.owners.values().map(|owner| owner.attempt.memory_bytes());
        bytes.filter(|bytes| LARGE_ATTEMPT_BYTES < *bytes).sum()
    }

    /// Picks the next search that may start now, and marks it as running.
    fn start(&mut self, now: Instant) -> Option<Search> {
        self.recent.retain(|_, at| now.saturating_duration_since(*at) < REPEATED_WITHIN);
        self.large_results.retain(|_, owners| {
            owners.retain(|uid| self.owners.get(uid).is_some_and(|owner| owner.searched_at.is_some()));
            !owners.is_empty()
        });
        let started = |is_repeated, within| {
            let is_counted = |search: &&RunningSearch| {
                search.is_repeated == is_repeated && now.saturating_duration_since(search.started_at) < within
            };
            self.running.iter().filter(is_counted).count()
        };
        let may_start = started(false, STARTED_COUNTS_FOR) < STARTED_MAX;
        let may_repeat = started(true, REPEATED_COUNTS_FOR) < REPEATED_MAX;
        let can_start = |Search { namespace, .. }: &Search| {
            let is_allowed = if self.recent.contains_key(namespace) { may_repeat } else { may_start };
            is_allowed
                && !self.large_results.contains_key(namespace)
                && self.running.iter().all(|running| running.namespace != *namespace)
        };
        let files_max = open_files::for_searches(open_files::limit()) as usize;
        if SEARCHES_MAX.min(files_max / LISTS_IN_PARALLEL) <= self.running.len() {
            return None;
        }
        let startable = self.next.iter().enumerate().filter(|(_, search)| can_start(search));
        let (place, _) = startable.min_by_key(|(_, search)| self.recent.get(&search.namespace))?;
        let search = self.next.remove(place)?;
        let namespace = search.namespace.clone();
        let is_repeated = self.recent.insert(namespace.clone(), now).is_some();
        self.running.push(RunningSearch { namespace, started_at: now, is_repeated });
        Some(search)
    }

    /// Ends a search, and stores each owner's result in its attempt. Owners that are missing from `found` are removed,
    /// so they start over with a new attempt.
    fn end(&mut self, search: &Search, found: &mut Found, now: Instant) {
        self.running.retain(|running| running.namespace != search.namespace);
        for uid in &search.owners {
            let Some(owner) = self.owners.get_mut(uid) else { continue };
            let Some(found) = found.remove(uid) else {
                self.owners.remove(uid);
                continue;
            };
            if !found.dependents.is_empty() || LARGE_RESULT_BYTES < owner.attempt.memory_bytes() {
                self.large_results.entry_ref(&search.namespace).or_default().push(uid.clone());
            }
            owner.attempt.searched(found);
            owner.searched_at = Some(now);
        }
    }

    /// Returns the owner's search status, and removes the owner if its search has ended.
    fn take(&mut self, uid: &Uid, now: Instant) -> Owner {
        self.drop_expired(now);
        self.taken_at = Some(now);
        if self.owners.get(uid).is_some_and(|owner| owner.searched_at.is_none()) {
            return Owner::Waits;
        }
        self.owners.remove(uid).map_or(Owner::New, |owner| Owner::Searched(Box::new(owner.attempt)))
    }

    fn drop_expired(&mut self, now: Instant) {
        let is_old = |at: Instant| RESULT_VALID_FOR < now.saturating_duration_since(at);
        if self.taken_at.is_none_or(is_old) {
            self.owners.retain(|_, owner| !owner.searched_at.is_some_and(is_old));
        }
    }
}

impl Searches {
    /// Creates the search runner. When a search ends, its owners are requeued in [`Sources::to_orphan`].
    pub(crate) fn new(context: Arc<Context>, sources: &Sources, waiting: WaitingOwners) -> Searches {
        Searches { context, to_orphan: sources.to_orphan.clone(), waiting }
    }

    /// Returns the owner's search status, with its parked attempt if the search has ended.
    pub(crate) fn take(&self, uid: &Uid) -> Owner {
        lock(&self.waiting.0).take(uid, Instant::now())
    }

    /// Parks an attempt until its search has ended. Returns false if a limit on waiting owners or their memory is
    /// reached.
    pub(crate) fn wait(&self, search: DependentSearch, attempt: OrphanAttempt) -> bool {
        let has_joined = lock(&self.waiting.0).join(search, attempt);
        self.start_next();
        has_joined
    }

    /// Starts all pending searches that the limits allow. Call this every second, because running searches stop
    /// counting towards some limits as they get older.
    pub(crate) fn start_next(&self) {
        loop {
            let Some(search) = lock(&self.waiting.0).start(Instant::now()) else { return };
            let running = Running { searches: self.clone(), search, found: Found::new() };
            if let Err(reason) = gc_threads::spawn("search", move || running.run()) {
                // `running` was dropped, which requeued its owners.
                warn!("{reason}");
            }
        }
    }

    /// Drops the results that have expired, or whose owners have left the graph (F3).
    pub(crate) fn drop_old_results(&self, graph: &Graph) {
        let mut schedule = lock(&self.waiting.0);
        schedule.drop_expired(Instant::now());
        schedule.owners.retain(|uid, owner| owner.searched_at.is_none() || graph.get(uid).is_some());
    }
}

/// A running search. When it is dropped, its owners return to the queue.
struct Running {
    searches: Searches,
    search: Search,
    found: Found,
}

impl Running {
    fn run(mut self) {
        self.found = list_all(&self.searches.context, &self.search);
        let searches = self.searches.clone();
        drop(self);
        searches.start_next();
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let Running { searches, search, found } = self;
        let has_failed = found.is_empty();
        lock(&searches.waiting.0).end(search, found, Instant::now());
        for owner in search.owners.drain(..) {
            if has_failed {
                searches.to_orphan.reschedule_after(owner, RETRY_DELAY);
            } else {
                searches.to_orphan.add(owner);
            }
        }
    }
}

/// Lists the resources of `search`, and returns each owner's dependents. If a list fails, no more lists are started,
/// and every owner's result contains the failure.
fn list_all(context: &Context, search: &Search) -> Found {
    let found = Mutex::new((nothing_found(search), DEPENDENTS_MAX));
    let failed = OnceLock::new();
    in_parallel(&search.resources, LISTS_IN_PARALLEL, "search", |resource| {
        if failed.get().is_none()
            && let Err(error) = list_one(context, &search.namespace, resource, &found)
        {
            // If several lists fail, the first failure is reported.
            _ = failed.set((Arc::clone(resource), error.to_string()));
        }
    });
    let (mut found, _) = found.into_inner().unwrap_or_else(PoisonError::into_inner);
    found.values_mut().for_each(|found| found.failed = failed.get().cloned());
    found
}

fn nothing_found(search: &Search) -> Found {
    search.owners.iter().map(|owner| (owner.clone(), FoundDependents::default())).collect()
}

/// Lists `resource`, and adds each dependent to its owner's entry in `found`. The `usize` in `found` is the number of
/// dependents that may still be added before `DEPENDENTS_MAX` is reached.
fn list_one(
    context: &Context,
    namespace: &str,
    resource: &ApiResource,
    found: &Mutex<(Found, usize)>,
) -> Result<(), Error> {
    let api_version = resource.api_version();
    let mut add = |meta: MetaRef<'_>| {
        for reference in meta.owner_references {
            let mut found = lock(found);
            let (found, left) = &mut *found;
            let Some(found) = found.get_mut(&Uid::new(reference.uid)) else { continue };
            if *left == 0 && !found.dependents.is_empty() {
                found.has_more = true;
                continue;
            }
            *left = left.saturating_sub(1 + meta.name.len() / NAME_BYTES_PER_DEPENDENT);
            let dependent = Coordinate {
                kind: resource.kind.clone(),
                api_version: api_version.clone(),
                namespace: meta.namespace.into(),
                name: meta.name.into(),
                uid: Uid::new(meta.uid),
            };
            found.add(dependent, meta.malformed.is_some());
        }
    };
    // Bypass the circuit breaker, because a kind whose list hangs in one namespace can still be listed in other
    // namespaces.
    context.metrics.measure("LIST", || context.client.list(resource, namespace, &mut add))
}

#[cfg(test)]
mod tests {
    use gc_core::{Kinds, ORPHAN_FINALIZER, Options, OrphanStep, Reply, State};
    use gc_graph::SourceId;
    use gc_tests::experiment::config_maps;

    use super::*;

    /// Adds an owner to the next search of its namespace.
    fn join(schedule: &mut Schedule, namespace: &str, owner: &str) -> bool {
        join_with(schedule, namespace, OrphanAttempt::new(Uid::new(owner)))
    }

    fn join_with(schedule: &mut Schedule, namespace: &str, attempt: OrphanAttempt) -> bool {
        let owner = attempt.uid().clone();
        schedule.join(DependentSearch { owner, namespace: namespace.into(), resources: Vec::new() }, attempt)
    }

    /// Runs a whole search for one owner, which finds no dependents.
    fn search(schedule: &mut Schedule, namespace: &str, owner: &str, now: Instant) {
        join(schedule, namespace, owner);
        let search = schedule.start(now).unwrap();
        schedule.end(&search, &mut nothing_found(&search), now);
    }

    /// Returns an attempt that is ready for its search. Its owner has a finalizer of `bytes` bytes.
    fn attempt_with_finalizer(uid: &str, bytes: usize) -> OrphanAttempt {
        let mut state = State::new(Options::default());
        state.set_kinds(Kinds::new([config_maps()]), &mut Vec::new());
        let finalizers = &[ORPHAN_FINALIZER, &"f".repeat(bytes)];
        let live = MetaRef { namespace: "ns", name: "o", uid, resource_version: "1", ..MetaRef::default() };
        let owner = MetaRef { being_deleted: true, finalizers, ..live };
        state.observe(&owner.observation(SourceId(0), "v1", "ConfigMap"), &mut Vec::new());
        let mut attempt = OrphanAttempt::new(Uid::new(uid));
        attempt.step(&mut state, Duration::ZERO, None);
        let step = attempt.step(&mut state, Duration::ZERO, Some(Reply::Object(MetaRef::to_owned(&owner))));
        assert!(matches!(step, OrphanStep::Search(_)), "{step:?}");
        attempt
    }

    /// If a tenant deletes huge owners in many namespaces, the schedule accepts only some of them. It must still accept
    /// small owners.
    #[test]
    fn f3_waiting_owners_take_limited_memory() {
        let mut schedule = Schedule::default();
        let mut join = |namespace: usize, bytes| {
            let attempt = attempt_with_finalizer(&format!("o{namespace}"), bytes);
            join_with(&mut schedule, &format!("ns-{namespace}"), attempt)
        };
        let joined = (0..50).filter(|namespace| join(*namespace, 1_000_000)).count();
        assert!((10..20).contains(&joined), "{joined}");
        assert!(join(50, 100), "others are not affected");
    }

    #[test]
    fn o3_owners_of_a_namespace_share_the_next_search() {
        let (mut schedule, now) = (Schedule::default(), Instant::now());
        assert!(join(&mut schedule, "ns", "first"));
        let first = schedule.start(now).unwrap();
        for n in 0..OWNERS_MAX {
            assert!(join(&mut schedule, "ns", &format!("o{n}")));
        }
        assert!(!join(&mut schedule, "ns", "one more"), "the search is full");
        assert!(schedule.start(now).is_none(), "the namespace is being searched");
        assert!(matches!(schedule.take(&Uid::new("first"), now), Owner::Waits));
        schedule.end(&first, &mut nothing_found(&first), now);
        assert!(matches!(schedule.take(&Uid::new("first"), now), Owner::Searched(_)));
        assert!(matches!(schedule.take(&Uid::new("first"), now), Owner::New));
        assert_eq!(schedule.start(now).unwrap().owners.len(), OWNERS_MAX);
    }

    #[test]
    fn o3_failed_search_is_repeated() {
        let (mut schedule, now) = (Schedule::default(), Instant::now());
        join(&mut schedule, "ns", "o");
        let search = schedule.start(now).unwrap();
        schedule.end(&search, &mut Found::new(), now);
        assert!(matches!(schedule.take(&Uid::new("o"), now), Owner::New));
        assert!(schedule.owners.is_empty() && schedule.running.is_empty());
    }

    #[test]
    fn o3_expired_search_result_is_not_used() {
        let (mut schedule, now) = (Schedule::default(), Instant::now());
        search(&mut schedule, "ns", "o", now);
        let later = now + RESULT_VALID_FOR + Duration::from_millis(1);
        assert!(matches!(schedule.take(&Uid::new("o"), later), Owner::New));
    }

    #[test]
    fn o3_results_stay_valid_in_a_busy_queue() {
        let (mut schedule, start, owner) = (Schedule::default(), Instant::now(), Uid::new("owner"));
        let after = |seconds| start + Duration::from_secs(seconds);
        join(&mut schedule, "ns", "owner");
        let search = schedule.start(start).unwrap();
        let dependent = gc_graph::OwnerReference::default().coordinate_in("ns");
        let found = FoundDependents { dependents: vec![dependent], ..FoundDependents::default() };
        schedule.end(&search, &mut [(owner.clone(), found)].into(), start);
        join(&mut schedule, "ns", "next");
        (1..600).for_each(|second| _ = schedule.take(&Uid::new("other"), after(second)));
        assert!(schedule.start(after(600)).is_none(), "results with dependents must not pile up");
        assert!(matches!(schedule.take(&owner, after(600)), Owner::Searched(_)));
        assert!(schedule.start(after(600)).is_some());
    }

    #[test]
    fn f2_slow_searches_delay_others_for_a_second() {
        let (mut schedule, now) = (Schedule::default(), Instant::now());
        for n in 0..STARTED_MAX {
            join(&mut schedule, &format!("slow-{n}"), &format!("o{n}"));
            assert!(schedule.start(now).is_some());
        }
        join(&mut schedule, "other", "other");
        assert!(schedule.start(now).is_none());
        assert_eq!(schedule.start(now + STARTED_COUNTS_FOR).unwrap().namespace, "other");
    }

    #[test]
    fn f2_repeated_searches_leave_room_for_others() {
        let (mut schedule, now) = (Schedule::default(), Instant::now());
        let hostile: Vec<String> = (0..STARTED_MAX).map(|n| format!("hostile-{n}")).collect();
        for namespace in &hostile {
            search(&mut schedule, namespace, namespace, now);
        }
        for namespace in &hostile {
            join(&mut schedule, namespace, namespace);
        }
        let later = now + STARTED_COUNTS_FOR;
        let repeated: Vec<Search> = std::iter::from_fn(|| schedule.start(later)).collect();
        assert_eq!(repeated.len(), REPEATED_MAX);
        join(&mut schedule, "other", "other");
        assert_eq!(schedule.start(later).unwrap().namespace, "other");
        assert!(schedule.start(later).is_none());
        assert!(schedule.start(later + REPEATED_COUNTS_FOR).is_some(), "slow searches stop counting");
    }
}
