//! Tracks which watches are caught up, and which owners wait for them.
//!
//! An owner in foreground deletion waits until each watch is caught up to the owner's deletion, so that all of its
//! blocking dependents are known. It waits for a limited time: only the order of deletions is at stake, and a broken
//! kind must not stop the others.
//!
//! An owner that was deleted with the Orphan policy does not rely on watches: if a watch missed a dependent, that
//! dependent would be garbage collected. Unless it is recorded, the owner waits for a search of all expected kinds
//! ([`DependentSearch`](crate::DependentSearch)).
//!
//! A watch is *caught up* to the time T if the graph has every change that the server made before T:
//!
//! - After a complete list, T is the start of the list.
//! - Once a watch has been open for [`REPLAYED_WITHIN`], each event or bookmark moves T to its arrival time.
//! - A watch that has been open for that long also counts as caught up while it is silent. This can be wrong: a dead
//!   connection is noticed only when a bookmark is overdue.
//! - When a watch ends normally, T is shortly before its end. This can be wrong too: a server with a stale cache also
//!   ends watches normally, and the missing events arrive only in the next watch.
//!
//! With hundreds of kinds, some watch is always reconnecting. Counting a normal end as progress limits the wait of an
//! owner in foreground deletion to about two seconds, unless a watch is broken.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use gc_api::ApiResource;
use gc_api::expected::Defines;
use gc_fair::memory::shrink;
use gc_graph::{Graph, SourceId, Uid, group_of};
use hashbrown::HashMap;
use serde::{Deserialize, Serialize};

use super::failing_kinds::FailingKinds;
use super::missing_kinds::MissingKinds;

/// The code assumes that a new watch replays all missed events within this time, and that no event takes longer to
/// arrive.
const REPLAYED_WITHIN: Duration = Duration::from_secs(1);
/// The initial delay before an owner is checked again, if it waits for a closed watch or a kind that cannot be listed.
/// The delay grows to an eighth of the time waited, up to [`CHECK_AGAIN_MAX`].
const CHECK_AGAIN: Duration = Duration::from_secs(1);
const CHECK_AGAIN_MAX: Duration = Duration::from_secs(30);
/// The timeout for an owner in foreground deletion that waits for watches. It covers a watch's maximum back-off (30
/// seconds) plus the time to reconnect.
const FOREGROUND_WAIT_MAX: Duration = Duration::from_secs(45);
/// If listing a resource namespace by namespace (S11) takes longer than this, owners in foreground deletion stop
/// waiting for the resource. Otherwise each level of a cascade could wait for the current list, an equally long pause,
/// and the next list.
const LIST_BY_NAMESPACE_MAX: Duration = Duration::from_secs(5);
/// An owner that was deleted with the Orphan policy gets a warning after it has waited this long.
const LONG_WAIT: Duration = Duration::from_secs(10);
/// The number of objects that one request of a list returns.
const PAGE_OBJECTS: usize = 500;
/// The maximum number of kinds that a warning names.
const NAMED_KINDS_MAX: usize = 5;

/// The progress of all watches, and the owners that wait for watches to catch up or for kinds to be listed.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct WatchProgress {
    watches: HashMap<SourceId, Watch>,
    /// Kinds that should exist but are missing from discovery, and so cannot be watched (S8).
    missing_kinds: MissingKinds,
    /// The resource that most recently could not be listed in a search for dependents.
    failed_kind: Option<String>,
    #[serde(default)]
    failing: FailingKinds,
    /// The waiting owners. Their number is bounded only by the size of the graph. With a fixed limit, one tenant could
    /// fill the map, and an owner that did not fit would never time out.
    owners: HashMap<Uid, Waiting>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Watch {
    resource: Arc<ApiResource>,
    open: Option<Open>,
    /// When the current list began. A failure does not clear it, because the reader can continue with the next page.
    list_began_at: Option<Duration>,
    caught_up_to: Option<Duration>,
    /// The last list that was made namespace by namespace (S11).
    #[serde(default)]
    by_namespace: Option<ListByNamespace>,
    /// When the previous watch ended. `None` if it failed or was not caught up.
    ended_at: Option<Duration>,
    /// True if owners in foreground deletion do not wait for this watch: an owner has timed out waiting for it, or its
    /// last list by namespace was too slow. The flag is cleared when the watch catches up, or after a faster list.
    is_given_up: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct ListByNamespace {
    began_at: Duration,
    listed: BTreeSet<String>,
    /// The namespaces that could be listed the previous time, but not this time. Owners in these namespaces wait for
    /// one more list.
    newly_failed: BTreeSet<String>,
}

/// A watch that is open.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Open {
    since: Duration,
    /// Whether the previous watch ended normally a moment ago, so that there is almost nothing to replay.
    continues: bool,
}

/// A terminating owner whose finalizer cannot be removed yet.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Waiting {
    /// When the owner was first checked. It was deleted before this time.
    since: Duration,
    /// How long the owner has waited. If a check comes later than `check_again_at`, the extra time does not count. So
    /// the owner cannot time out merely because collection was paused.
    waited: Duration,
    checked_at: Duration,
    check_again_at: Duration,
    is_orphaning: bool,
    is_reported: bool,
}

/// Why an owner keeps its finalizer for now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Wait {
    /// The delay until the owner is checked again.
    pub delay: Duration,
    pub reason: String,
}

impl WatchProgress {
    /// Registers the watch of a resource, replacing any previous watch of this source.
    pub(crate) fn begin(&mut self, source: SourceId, resource: ApiResource, now: Duration) {
        let watch = self.watches.entry(source).or_default();
        if (&watch.resource.group, &watch.resource.resource) != (&resource.group, &resource.resource) {
            *watch = Watch::default();
        }
        watch.resource = Arc::new(resource);
        watch.close(false, now);
    }

    /// The resource that `source` lists.
    pub fn resource(&self, source: SourceId) -> Option<&Arc<ApiResource>> {
        self.watches.get(&source).map(|watch| &watch.resource)
    }

    /// All watched resources, in the order in which a search for dependents lists them. The resources that have
    /// failed come first: if one fails again, the others need not be listed.
    pub fn resources(&self) -> Vec<Arc<ApiResource>> {
        let has_failed = |resource: &ApiResource| self.failing.has_failed(resource);
        let mut resources: Vec<_> =
            self.watches.iter().map(|(source, watch)| (source.0, &watch.resource)).collect();
        resources.sort_by_cached_key(|(source, resource)| (!has_failed(resource), *source));
        resources.into_iter().map(|(_, resource)| Arc::clone(resource)).collect()
    }

    /// The resources of which `graph` has more than this number of objects.
    pub(crate) fn larger_than(&self, objects: usize, graph: &Graph) -> Vec<Arc<ApiResource>> {
        let large = self.watches.iter().filter(|(source, _)| objects < graph.source_len(**source));
        large.map(|(_, watch)| Arc::clone(&watch.resource)).collect()
    }

    /// The resources for which separate lists of this many namespaces are better than one list: that would take more
    /// requests, or has failed before (S11).
    pub(crate) fn best_listed_by_namespace(&self, namespaces: usize, graph: &Graph) -> Vec<Arc<ApiResource>> {
        let mut resources = self.larger_than(PAGE_OBJECTS * namespaces, graph);
        let unlistable = self.watches.values().filter(|watch| watch.is_listed_by_namespace());
        resources.extend(unlistable.map(|watch| Arc::clone(&watch.resource)));
        resources
    }

    /// Records that the server has refused a list or the watch of `source`.
    pub(crate) fn failed(&mut self, source: SourceId, now: Duration) {
        if let Some(watch) = self.watches.get(&source) {
            self.failing.failed(watch.resource.to_string(), now);
        }
    }

    /// Records that a search has listed these resources.
    pub(crate) fn listed(&mut self, resources: &[Arc<ApiResource>]) {
        for resource in resources {
            self.failing.recovered(resource);
        }
    }

    /// Records that the API server responds again after an outage.
    pub(crate) fn server_is_back(&mut self, now: Duration) {
        self.failing.restart(now);
    }

    /// The names of the resources whose watches are caught up.
    pub fn caught_up(&self, now: Duration) -> HashMap<SourceId, String> {
        let watches = self.watches.iter().filter(|(_, watch)| watch.behind(now, now).is_none());
        watches.map(|(source, watch)| (*source, watch.resource.to_string())).collect()
    }

    /// Whether the watch of `source` delivers changes as they happen, and has none left to list or replay.
    pub(crate) fn is_caught_up(&self, source: SourceId, now: Duration) -> bool {
        self.watches
            .get(&source)
            .is_some_and(|watch| watch.open.is_some() && watch.behind(now, now).is_none())
    }

    /// Records the start of a list, and marks the watch as closed.
    pub(crate) fn begin_list(&mut self, source: SourceId, began_at: Duration, now: Duration) {
        if let Some(watch) = self.watches.get_mut(&source) {
            watch.close(false, now);
            watch.list_began_at = Some(began_at);
        }
    }

    /// The source ID of the watch of a resource such as `replicasets.apps`.
    pub(crate) fn source_of(&self, resource: &str) -> Option<SourceId> {
        let (source, _) = self.watches.iter().find(|(_, watch)| watch.resource.to_string() == resource)?;
        Some(*source)
    }

    /// Like [`WatchProgress::source_of`], but only if the watch is caught up, or was a moment ago.
    pub(crate) fn current_source(&self, resource: &str, now: Duration) -> Option<SourceId> {
        let moment = now.saturating_sub(2 * REPLAYED_WITHIN);
        let is_current = |watch: &Watch| watch.caught_up_to.is_some() && watch.behind(moment, now).is_none();
        self.source_of(resource).filter(|source| self.watches.get(source).is_some_and(is_current))
    }

    /// Whether a kind has a watch, in any version of its API group.
    pub(crate) fn is_watched(&self, api_version: &str, kind: &str) -> bool {
        self.watches.values().any(|it| it.resource.kind == kind && it.resource.group == group_of(api_version))
    }

    /// Whether the last list of `source` has ended, and has covered all namespaces.
    pub(crate) fn has_complete_list(&self, source: SourceId) -> bool {
        self.watches.get(&source).is_some_and(|watch| {
            watch.caught_up_to.is_some() && watch.list_began_at.is_none() && !watch.is_listed_by_namespace()
        })
    }

    /// Whether each expected kind has been listed.
    pub(crate) fn has_listed_all(&self) -> bool {
        self.missing_kinds.is_empty() && self.watches.values().all(|watch| watch.caught_up_to.is_some())
    }

    /// Records that a resource was listed namespace by namespace (S11), and returns when that list began. Such a list
    /// does not make the watch caught up, but it can end the wait of an owner in foreground deletion.
    pub(crate) fn end_list_by_namespace(
        &mut self,
        source: SourceId,
        listed: &BTreeSet<String>,
        now: Duration,
    ) -> Option<Duration> {
        let watch = self.watches.get_mut(&source)?;
        let began_at = watch.list_began_at.take()?;
        let before = watch.by_namespace.take().map(|before| before.listed).unwrap_or_default();
        watch.by_namespace =
            Some(ListByNamespace { began_at, newly_failed: &before - listed, listed: listed.clone() });
        watch.is_given_up = LIST_BY_NAMESPACE_MAX < now.saturating_sub(began_at);
        Some(began_at)
    }

    /// Whether any resource is listed by namespace instead of being watched (S11). New objects of such a resource reach
    /// the graph several seconds late.
    pub(crate) fn is_any_listed_by_namespace(&self) -> bool {
        self.watches.values().any(Watch::is_listed_by_namespace)
    }

    /// Ends a complete list. The watch is now caught up to the start of the list.
    pub(crate) fn end_list(&mut self, source: SourceId) {
        if let Some(watch) = self.watches.get_mut(&source)
            && let Some(began_at) = watch.list_began_at.take()
        {
            watch.catch_up(began_at);
            self.failing.recovered(&watch.resource);
        }
    }

    /// Records that the watch has opened. It still has to replay the events that it missed.
    pub(crate) fn open(&mut self, source: SourceId, now: Duration) {
        if let Some(watch) = self.watches.get_mut(&source).filter(|watch| watch.open.is_none()) {
            let continues = watch.ended_at.take().is_some_and(|at| now < at + REPLAYED_WITHIN);
            watch.open = Some(Open { since: now, continues });
            if !continues {
                self.failing.recovered(&watch.resource);
            }
        }
    }

    /// Marks the watch as caught up to `received_at`, the arrival time of an event or bookmark. Does nothing if the
    /// watch has just opened, because it may still be replaying missed events.
    pub(crate) fn advance(&mut self, source: SourceId, received_at: Duration) {
        if let Some(watch) = self.watches.get_mut(&source)
            && watch.open.is_some_and(|open| open.since + REPLAYED_WITHIN <= received_at)
        {
            watch.catch_up(received_at);
        }
    }

    /// Records that the watch has ended normally or failed. The reader noticed this at `closed_at`.
    pub(crate) fn close(&mut self, source: SourceId, is_normal: bool, closed_at: Duration) {
        if let Some(watch) = self.watches.get_mut(&source) {
            watch.close(is_normal, closed_at);
        }
    }

    /// Removes the watch of `source`, so that owners stop waiting for it.
    pub(crate) fn end(&mut self, source: SourceId) {
        if let Some(watch) = self.watches.remove(&source) {
            self.failing.recovered(&watch.resource);
        }
    }

    /// Records the kinds that a CRD or an APIService defines, but that discovery did not return.
    pub(crate) fn set_missing_kinds(&mut self, kinds: &MissingKinds, now: Duration) {
        if self.missing_kinds != *kinds {
            self.missing_kinds.clone_from(kinds);
            self.failing.set_missing(kinds, now);
        }
    }

    /// Whether discovery has returned every kind that CRDs and APIServices define in `group` (D7). If so, no other kind
    /// exists in this group. False while the watch of CRDs or APIServices is not caught up.
    pub(crate) fn is_undefined(&self, group: &str, now: Duration) -> bool {
        let mut defining = self.watches.values().filter(|watch| Defines::of(&watch.resource).is_some());
        defining.all(|watch| watch.behind(now, now).is_none()) && !self.missing_kinds.may_be_in(group)
    }

    /// How many expected kinds are not served.
    pub fn missing_kinds_len(&self) -> usize {
        self.missing_kinds.len()
    }

    /// Resets the progress of all watches and forgets the waiting owners, after a restore from a backup.
    pub(crate) fn begin_epoch(&mut self) {
        self.owners.clear();
        for watch in self.watches.values_mut() {
            (watch.caught_up_to, watch.by_namespace) = (None, None);
        }
    }

    /// Forgets an owner that is gone or no longer waits.
    pub(crate) fn forget(&mut self, owner: &Uid) {
        if !self.owners.is_empty() {
            self.owners.remove(owner);
        }
    }

    /// The waiting owners that were deleted with the Orphan policy.
    pub(crate) fn orphaning(&self) -> impl Iterator<Item = &Uid> {
        self.owners.iter().filter(|(_, waiting)| waiting.is_orphaning).map(|(owner, _)| owner)
    }

    /// The number of waiting owners that were deleted with the Orphan policy.
    pub fn orphaning_len(&self) -> usize {
        self.orphaning().count()
    }

    /// Returns a `Wait` if `owner` must keep its `orphan` finalizer for now: an expected kind is not served, or a
    /// search for dependents has just failed (`failed` has the resource and the error). The wait for a kind ends
    /// when that kind has been failing for `limit`, or the owner has waited as long.
    pub(crate) fn check_orphaning(
        &mut self,
        owner: &Uid,
        now: Duration,
        limit: Option<Duration>,
        failed: Option<(Arc<ApiResource>, String)>,
    ) -> Option<Wait> {
        if self.failed_kind.is_some() && self.orphaning().next().is_none() {
            self.failed_kind = None;
        }
        if failed.is_some()
            && let Some(waiting) = self.owners.get_mut(owner)
        {
            // A list can take a minute to fail. The owner has waited during that time, too.
            waiting.check_again_at = now;
        }
        let waiting = self.waiting(owner, now, true);
        if let Some((resource, _)) = &failed {
            self.failing.failed(resource.to_string(), now);
        }
        let is_awaited = |kind: &str| limit.is_none_or(|limit| self.failing.duration(kind, now) < limit);
        let missing = self.missing_kinds.iter().filter(|kind| is_awaited(kind));
        let mut wait = waiting.wait_for(&missing.map(|kind| (kind.clone(), CHECK_AGAIN)).collect::<Vec<_>>());
        if let Some((resource, error)) = failed.filter(|(resource, _)| is_awaited(&resource.to_string())) {
            let reason = format!("it may have dependents in {resource}, which cannot be listed: {error}");
            wait = Some(Wait { delay: waiting.delay(CHECK_AGAIN), reason });
            self.failed_kind = Some(resource.to_string());
        }
        // Keep the owner in `owners` even if it need not wait now, so that a later failure does not restart its
        // timeout.
        let wait = wait.filter(|_| limit.is_none_or(|limit| waiting.waited < limit))?;
        self.remember(owner, waiting, &wait);
        Some(wait)
    }

    /// Returns a `Wait` if `owner` must keep its `foregroundDeletion` finalizer, because a watch has not caught up to
    /// the time of the owner's first check. The wait times out after 45 seconds. Kinds that were never listed are
    /// ignored, because startup already waited for them (S4). Call [`WatchProgress::forget`] once the finalizer is
    /// removed.
    pub(crate) fn check_foreground(&mut self, owner: &Uid, namespace: &str, now: Duration) -> Option<Wait> {
        let waiting = self.waiting(owner, now, false);
        let mut behind = Vec::new();
        let is_enough =
            |list: &ListByNamespace| waiting.since <= list.began_at && !list.newly_failed.contains(namespace);
        for watch in self.watches.values_mut() {
            let was_listed = watch.caught_up_to.is_some() || watch.by_namespace.is_some();
            if !was_listed || watch.by_namespace.as_ref().is_some_and(is_enough) {
                continue;
            }
            match watch.behind(waiting.since, now) {
                Some(_) if FOREGROUND_WAIT_MAX <= waiting.waited => watch.is_given_up = true,
                Some(left) if !watch.is_given_up => behind.push((watch.resource.to_string(), left)),
                _ => {}
            }
        }
        let wait = waiting.wait_for(&behind)?;
        self.remember(owner, waiting, &wait);
        Some(wait)
    }

    fn waiting(&self, owner: &Uid, now: Duration, is_orphaning: bool) -> Waiting {
        let before = self.owners.get(owner).filter(|waiting| waiting.is_orphaning == is_orphaning);
        let mut waiting = before.copied().unwrap_or(Waiting {
            since: now,
            waited: Duration::ZERO,
            checked_at: now,
            check_again_at: now,
            is_orphaning,
            is_reported: false,
        });
        waiting.waited += now.min(waiting.check_again_at).saturating_sub(waiting.checked_at);
        waiting.checked_at = now;
        waiting
    }

    fn remember(&mut self, owner: &Uid, mut waiting: Waiting, wait: &Wait) {
        waiting.check_again_at = waiting.checked_at + wait.delay;
        self.owners.insert(owner.clone(), waiting);
    }

    /// Forgets the owners that have left the graph without a deletion event, for example in a relist (F3).
    pub(crate) fn retain_owners(&mut self, graph: &Graph) {
        self.owners.retain(|owner, _| graph.get(owner).is_some());
        shrink(&mut self.owners);
    }

    /// The names of up to five kinds that block the orphaning of dependents, followed by "N more" if there are others.
    /// Empty if no owner that was deleted with the Orphan policy is waiting.
    pub fn waited_for(&self) -> Vec<String> {
        if self.orphaning_len() == 0 {
            return Vec::new();
        }
        let mut kinds: Vec<String> = self.missing_kinds.iter().chain(&self.failed_kind).cloned().collect();
        kinds.sort_unstable();
        kinds.dedup();
        let more = kinds.len().saturating_sub(NAMED_KINDS_MAX);
        kinds.truncate(NAMED_KINDS_MAX);
        if 0 < more {
            kinds.push(format!("{more} more"));
        }
        kinds
    }

    /// Up to `max` owners that were deleted with the Orphan policy and have waited at least `LONG_WAIT`. Each owner is
    /// returned once.
    pub(crate) fn take_long_waits(&mut self, max: usize) -> Vec<Uid> {
        let is_unreported_long_wait =
            |it: &Waiting| it.is_orphaning && !it.is_reported && LONG_WAIT <= it.waited;
        let mut owners = Vec::new();
        for (owner, waiting) in
            self.owners.iter_mut().filter(|(_, waiting)| is_unreported_long_wait(waiting)).take(max)
        {
            waiting.is_reported = true;
            owners.push(owner.clone());
        }
        owners
    }
}

impl Waiting {
    /// The time until the owner's next check: at least `min`, and longer if the owner has already waited for a long
    /// time.
    fn delay(&self, min: Duration) -> Duration {
        min.max((self.waited / 8).min(CHECK_AGAIN_MAX))
    }

    /// Returns a `Wait` until all of `kinds` may be caught up, or `None` if `kinds` is empty. Each entry is the name of
    /// a kind and the delay until that kind should be checked again.
    fn wait_for(&self, kinds: &[(String, Duration)]) -> Option<Wait> {
        // Choose the first name alphabetically, so that the message is stable.
        let (first, _) = kinds.iter().min()?;
        let longest = kinds.iter().map(|(_, left)| *left).max()?;
        let named = gc_api::and_more(first, kinds.len().saturating_sub(1));
        Some(Wait {
            delay: self.delay(longest),
            reason: format!("it may have dependents that no watch has shown yet: {named}"),
        })
    }
}

impl Watch {
    fn is_listed_by_namespace(&self) -> bool {
        self.caught_up_to < self.by_namespace.as_ref().map(|list| list.began_at)
    }

    fn catch_up(&mut self, to: Duration) {
        self.caught_up_to = self.caught_up_to.max(Some(to));
        self.is_given_up = false;
    }

    fn close(&mut self, is_normal: bool, now: Duration) {
        let Some(open) = self.open.take() else { return };
        let is_replayed = open.since + REPLAYED_WITHIN <= now;
        if is_replayed {
            // A failed connection may have been dead for a long time. So after a failure, the watch counts as caught up
            // only to the time when it opened, or to a later event that it delivered.
            self.catch_up(if is_normal { now.saturating_sub(REPLAYED_WITHIN) } else { open.since });
        }
        self.ended_at = (is_normal && (is_replayed || open.continues)).then_some(now);
    }

    /// `None` if the watch is caught up to `moment`. Otherwise, the delay until the next check.
    fn behind(&self, moment: Duration, now: Duration) -> Option<Duration> {
        if self.caught_up_to.is_some_and(|to| moment <= to) {
            return None;
        }
        match self.open {
            None => Some(CHECK_AGAIN),
            Some(open) if open.continues && open.since < moment => None,
            Some(open) => {
                Some((open.since + REPLAYED_WITHIN).saturating_sub(now)).filter(|left| !left.is_zero())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PODS: SourceId = SourceId(1);
    const WIDGETS: SourceId = SourceId(2);

    fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    fn ms(milliseconds: u64) -> Duration {
        Duration::from_millis(milliseconds)
    }

    /// A pod watch and a widget watch, both listed at t = 1 s and opened at t = 2 s.
    fn open() -> WatchProgress {
        let mut progress = WatchProgress::default();
        for (source, group, resource) in [(PODS, "", "pods"), (WIDGETS, "example.com", "widgets")] {
            progress.begin(source, ApiResource::new(group, "v1", resource, ""), s(0));
            progress.begin_list(source, s(1), s(1));
            progress.end_list(source);
            progress.open(source, s(2));
        }
        progress
    }

    /// How long an owner in foreground deletion has to wait, in milliseconds.
    fn foreground(progress: &mut WatchProgress, owner: &str, now: Duration) -> Option<u128> {
        progress.check_foreground(&Uid::new(owner), "ns", now).map(|wait| wait.delay.as_millis())
    }

    /// The wait of an owner deleted with the Orphan policy, after widgets could not be listed.
    fn search_fails(progress: &mut WatchProgress, now: Duration, limit: Option<Duration>) -> Option<Wait> {
        let widgets = ApiResource::new("example.com", "v1", "widgets", "Widget");
        let failed = Some((Arc::new(widgets), "time-out".to_owned()));
        progress.check_orphaning(&Uid::new("o"), now, limit, failed)
    }

    #[test]
    fn d7_only_groups_with_missing_kinds_may_return() {
        let mut progress = open();
        progress.set_missing_kinds(
            &vec!["all kinds of tap.linkerd.io/v1".into(), "widgets.example.com".into()].into(),
            s(100),
        );
        let is_undefined =
            ["linkerd.io", "tap.linkerd.io", "example.com"].map(|group| progress.is_undefined(group, s(100)));
        assert_eq!(is_undefined, [true, false, false]);
        assert_eq!(progress.missing_kinds_len(), 2);
        progress.set_missing_kinds(&vec!["all kinds of aggregated APIs".into()].into(), s(100));
        assert!(!progress.is_undefined("linkerd.io", s(100)), "any group may be aggregated");
    }

    #[test]
    fn o3_a_foreground_owner_waits_for_every_watch() {
        let mut progress = open();
        assert_eq!(foreground(&mut progress, "f", s(100)), None);
        progress.close(PODS, false, s(101));
        progress.close(WIDGETS, false, s(101));
        assert_eq!(foreground(&mut progress, "f", s(102)), Some(1_000));
        progress.open(PODS, s(103));
        assert_eq!(foreground(&mut progress, "f", s(105)), Some(1_000), "the other one is closed");
        progress.open(WIDGETS, s(106));
        assert_eq!(foreground(&mut progress, "f", ms(106_400)), Some(600), "it is replaying");
        assert_eq!(foreground(&mut progress, "f", s(107)), None);
        progress.forget(&Uid::new("f"));
        assert!(progress.owners.is_empty());
    }

    #[test]
    fn o3_unlistable_kind_keeps_the_orphan_finalizer() {
        let mut progress = open();
        let (mut now, mut checks) = (s(100), 0);
        while now < s(100_000) {
            let wait = search_fails(&mut progress, now, None).expect("it waits");
            assert!(wait.reason.contains("widgets.example.com"), "{}", wait.reason);
            now += wait.delay;
            checks += 1;
        }
        assert!(checks < 3_500, "{checks} checks in a day");
        assert_eq!(progress.check_orphaning(&Uid::new("o"), now, None, None), None, "it is searched again");
    }

    #[test]
    fn o3_orphan_wait_limit_releases_the_owner() {
        let mut progress = open();
        let limit = Some(s(60));
        let ends = (100..1_000).find(|n| search_fails(&mut progress, s(*n), limit).is_none());
        assert_eq!(ends, Some(160));
        assert_eq!(search_fails(&mut progress, s(162), limit), None, "the next attempt does not wait again");
    }

    #[test]
    fn o3_limit_counts_from_the_first_failure() {
        let mut progress = open();
        let limit = Some(s(30));
        progress.failed(WIDGETS, s(50));
        progress.set_missing_kinds(&vec!["gadgets.example.com".into()].into(), s(50));
        assert_eq!(search_fails(&mut progress, s(100), limit), None);
        progress.listed(&progress.resources());
        assert!(search_fails(&mut progress, s(101), limit).is_some(), "this is a new outage");
    }

    #[test]
    fn o3_slow_searches_count_towards_the_limit() {
        let mut progress = open();
        assert!(search_fails(&mut progress, s(100), Some(s(30))).is_some());
        assert_eq!(search_fails(&mut progress, s(131), Some(s(30))), None);
    }

    #[test]
    fn s5_list_continues_after_a_failed_page() {
        let mut progress = open();
        progress.begin_epoch();
        for source in [PODS, WIDGETS] {
            progress.begin_list(source, s(100), s(100));
            progress.close(source, false, s(101));
            progress.end_list(source);
        }
        assert!(progress.has_listed_all());
    }

    #[test]
    fn o3_s8_an_orphaned_owner_waits_for_missing_kinds() {
        let mut progress = open();
        progress.set_missing_kinds(&vec!["gadgets.example.com".into()].into(), s(100));
        let wait = progress.check_orphaning(&Uid::new("o"), s(100), None, None);
        assert!(wait.is_some_and(|wait| wait.reason.ends_with(": gadgets.example.com")));
        assert_eq!(foreground(&mut progress, "f", s(100)), None, "collection has waited for it");
        progress.set_missing_kinds(&vec![].into(), s(100));
        assert_eq!(progress.check_orphaning(&Uid::new("o"), s(101), None, None), None);
    }

    #[test]
    fn s3_a_broken_kind_delays_foreground_deletions_once() {
        let mut progress = open();
        progress.close(WIDGETS, false, s(100));
        let ends = (100..1_000).find(|n| foreground(&mut progress, "f", s(*n)).is_none());
        assert!((145..=146).contains(&ends.unwrap_or_default()), "{ends:?}");
        assert_eq!(foreground(&mut progress, "g", s(200)), None, "others do not wait for it again");
        progress.open(WIDGETS, s(300));
        progress.close(WIDGETS, false, ms(300_500));
        assert_eq!(foreground(&mut progress, "h", s(301)), None, "it has not caught up");
        progress.open(WIDGETS, s(400));
        progress.close(WIDGETS, false, s(500));
        assert_eq!(foreground(&mut progress, "i", s(500)), Some(1_000));
    }

    #[test]
    fn o3_closed_watch_may_have_missed_events() {
        let mut progress = open();
        progress.close(PODS, true, s(100));
        assert_eq!(foreground(&mut progress, "o", s(100)), Some(1_000));
        progress.open(PODS, ms(100_200));
        assert_eq!(foreground(&mut progress, "o", ms(100_300)), Some(900), "dropped events are replayed");
        assert_eq!(foreground(&mut progress, "p", ms(100_300)), None, "this one was deleted afterwards");
        assert_eq!(foreground(&mut progress, "o", ms(101_200)), None);
        // While `q` waits for the widget watch, the pod watch gets a bookmark and ends. The bookmark is newer than the
        // deletion of `q`, so only the later owner `r` waits for the pod watch.
        progress.close(WIDGETS, false, s(200));
        assert_eq!(foreground(&mut progress, "q", s(200)), Some(1_000));
        progress.advance(PODS, s(201));
        progress.close(PODS, true, s(202));
        progress.open(WIDGETS, s(202));
        assert_eq!(
            foreground(&mut progress, "q", s(203)),
            None,
            "the bookmark was younger than its deletion"
        );
        assert_eq!(foreground(&mut progress, "r", s(203)), Some(1_000));
    }

    /// An attempt checks the watches before and after it reads the owner. The second check must not begin a new wait.
    #[test]
    fn o3_both_checks_of_an_owner_share_one_time() {
        let mut progress = open();
        progress.close(PODS, false, s(100));
        assert_eq!(foreground(&mut progress, "o", s(100)), Some(1_000));
        progress.open(PODS, s(101));
        progress.close(PODS, false, s(135));
        assert_eq!([s(136), s(137)].map(|now| foreground(&mut progress, "o", now)), [None, None]);
        assert_eq!(foreground(&mut progress, "p", s(137)), Some(1_000), "this one was deleted later");
    }

    /// A hundred idle watches end normally every 12 s, as behind a proxy that closes idle connections, and reopen after
    /// 20 ms. So at any time, some watch has just ended. Each owner must still stop waiting within 2.5 s.
    #[test]
    fn o3_quiet_watches_delay_foreground_deletions_briefly() {
        let mut progress = WatchProgress::default();
        let mut now = 0;
        let mut pass = |progress: &mut WatchProgress, time: u64| {
            for _ in 0..time.div_ceil(10) {
                now += 10;
                for kind in 0..100 {
                    let source = SourceId(kind);
                    match (now + u64::from(kind) * 120) % 12_000 {
                        0 if now < 12_000 => {
                            progress.begin(source, ApiResource::default(), ms(now));
                            progress.begin_list(source, ms(now), ms(now));
                            progress.end_list(source);
                        }
                        0 => {
                            progress.close(source, true, ms(now));
                            progress.close(source, false, ms(now));
                        }
                        20 => progress.open(source, ms(now)),
                        _ => {}
                    }
                }
            }
            now
        };
        pass(&mut progress, 24_000);
        for owner in (0..100).map(|n| n.to_string()) {
            let began = pass(&mut progress, 70);
            let mut checks = 0;
            while checks < 2 {
                let now = pass(&mut progress, 10);
                let wait = foreground(&mut progress, &owner, ms(now));
                checks = if wait.is_none() { checks + 1 } else { 0 };
                pass(&mut progress, wait.unwrap_or_default().try_into().unwrap());
            }
            progress.forget(&Uid::new(&owner));
            let waited = pass(&mut progress, 0) - began;
            assert!(waited <= 2_500, "{owner} has waited for {waited} ms");
        }
    }

    #[test]
    fn o3_broken_connection_counts_as_dead_since_last_event() {
        let mut progress = open();
        progress.close(WIDGETS, false, s(100));
        assert_eq!(foreground(&mut progress, "o", s(100)), Some(1_000));
        progress.open(WIDGETS, s(150));
        progress.close(PODS, false, s(151));
        assert_eq!(foreground(&mut progress, "o", s(152)), Some(1_000), "nothing came on it since 100 s");
    }

    #[test]
    fn o3_long_waits_are_reported_once_with_their_kinds() {
        let mut progress = open();
        progress.set_missing_kinds(&vec!["gadgets.example.com".into()].into(), s(100));
        assert!(search_fails(&mut progress, s(100), None).is_some());
        assert!(progress.take_long_waits(9).is_empty());
        for second in 101..=110 {
            search_fails(&mut progress, s(second), None);
            foreground(&mut progress, "f", s(second));
        }
        assert_eq!(progress.take_long_waits(9), [Uid::new("o")]);
        assert!(progress.take_long_waits(9).is_empty());
        assert_eq!(progress.orphaning_len(), 1);
        assert_eq!(progress.waited_for(), ["gadgets.example.com", "widgets.example.com"]);
        progress.forget(&Uid::new("o"));
        assert!(progress.waited_for().is_empty());
        progress.check_orphaning(&Uid::new("later"), s(1_000), None, None);
        assert_eq!(progress.waited_for(), ["gadgets.example.com"], "no search for this owner has failed");
    }

    #[test]
    fn f3_waiting_owners_are_limited_by_the_graph() {
        let mut progress = open();
        progress.close(PODS, false, s(100));
        for n in 0..20_000 {
            assert_eq!(foreground(&mut progress, &format!("u{n}"), s(100)), Some(1_000));
        }
        assert_eq!(progress.owners.len(), 20_000);
        progress.forget(&Uid::new("u0"));
        assert_eq!(progress.owners.len(), 19_999);
        progress.retain_owners(&Graph::new());
        assert_eq!(progress.owners.capacity(), 0);
    }

    #[test]
    fn s5_new_reader_of_a_resource_keeps_its_progress() {
        let mut progress = open();
        let pods = ApiResource { resource: "pods".into(), ..ApiResource::default() };
        progress.begin(PODS, pods.clone(), s(100));
        assert!(progress.has_listed_all());
        progress.begin(WIDGETS, pods, s(100));
        progress.begin_list(WIDGETS, s(101), s(101));
        assert!(!progress.has_listed_all());
    }

    #[test]
    fn s7_restore_resets_watch_progress() {
        let mut progress = open();
        progress.advance(PODS, s(100));
        progress.close(PODS, false, s(100));
        assert_eq!(foreground(&mut progress, "o", s(100)), None, "everything until then had come");
        progress.begin_epoch();
        assert!(!progress.has_listed_all());
        progress.begin_list(PODS, s(90), s(101));
        progress.end_list(PODS);
        assert_eq!(foreground(&mut progress, "o", s(101)), Some(1_000));
    }

    #[test]
    fn o3_only_prompt_reopening_after_normal_end_skips_replay() {
        for (is_normal, opened_at, deleted_at, wait) in [
            (true, 100_200, 100_300, None),
            (true, 100_200, 100_200, Some(1_000)),
            (true, 101_000, 101_300, Some(700)),
            (false, 100_200, 100_300, Some(900)),
        ] {
            let mut progress = open();
            progress.close(PODS, is_normal, s(100));
            progress.open(PODS, ms(opened_at));
            assert_eq!(foreground(&mut progress, "o", ms(deleted_at)), wait, "{is_normal} {opened_at}");
        }
    }

    #[test]
    fn o3_search_starts_with_the_kind_that_failed() {
        let mut progress = open();
        search_fails(&mut progress, s(100), None);
        progress.check_orphaning(&Uid::new("other"), s(101), None, None);
        assert_eq!(progress.resources()[0].resource, "widgets");
    }

    #[test]
    fn o3_messages_count_the_kinds_that_they_omit() {
        let mut progress = open();
        progress.set_missing_kinds(
            &["a", "b", "c", "d", "e", "f", "g"].map(String::from).to_vec().into(),
            s(100),
        );
        let wait = progress.check_orphaning(&Uid::new("o"), s(100), None, None).unwrap();
        assert!(wait.reason.ends_with(": a and 6 more"), "{}", wait.reason);
        assert_eq!(progress.waited_for(), ["a", "b", "c", "d", "e", "2 more"]);
    }

    #[test]
    fn s2_nobody_waits_for_an_unserved_resource() {
        let mut progress = open();
        progress.close(WIDGETS, false, s(100));
        assert_eq!(progress.caught_up(s(100)), [(PODS, "pods".to_owned())].into());
        assert_eq!(progress.source_of("widgets.example.com"), Some(WIDGETS));
        progress.end(WIDGETS);
        assert_eq!(foreground(&mut progress, "o", s(100)), None);
    }

    #[test]
    fn s11_owners_wait_only_for_fast_namespace_lists() {
        for (seconds, wait) in [(5, Some(1_000)), (6, None)] {
            let mut progress = open();
            progress.begin_list(WIDGETS, s(100), s(100));
            progress.end_list_by_namespace(WIDGETS, &["ns".to_owned()].into(), s(100 + seconds));
            assert_eq!(foreground(&mut progress, "o", s(110)), wait);
            assert!(progress.is_any_listed_by_namespace());
            progress.begin_list(WIDGETS, s(120), s(120));
            progress.end_list(WIDGETS);
            assert!(!progress.is_any_listed_by_namespace());
        }
    }
}
