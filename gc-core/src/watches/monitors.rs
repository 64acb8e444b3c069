//! The watches of all deletable resources, and the state of each (S1 to S5).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use gc_api::expected::{Defines, ExpectedKinds, may_have_stored_objects};
use gc_api::{ApiResource, Discovery, Error, Kinds, MetaRef};
use gc_graph::{Observation, SourceId};
use hashbrown::{HashMap, HashSet};
use serde::{Deserialize, Serialize};

use super::stored_versions::StoredVersions;
use super::{DiscoveryTrigger, Notice};
use crate::cluster::MissingKinds;

/// How long a resource must be missing from discovery before its watch is stopped. The watch is kept for as long as a
/// CRD or APIService says that the resource should exist.
const MISSING_FOR: Duration = Duration::from_secs(3);
/// Replaces [`MISSING_FOR`] while the CRDs and APIServices have not been listed, or if the server has neither (kcp). It
/// is longer because an API server that has just started omits its custom resources from discovery for several seconds.
const MISSING_FOR_WITHOUT_DEFINITIONS: Duration = Duration::from_secs(15);
/// The maximum number of times that a lower resourceVersion on one watch is treated as a restore from a backup. If each
/// replica of a server has its own resourceVersion counter, decreases are frequent, and would keep pausing collection.
const RESTORES_MAX: u32 = 3;
/// After this time without a decrease, the count for [`RESTORES_MAX`] starts again.
const RESTORES_FORGOTTEN_AFTER: Duration = Duration::from_secs(3_600);
/// A watch considers its server unreachable after this many consecutive connection errors. A single error is normal:
/// proxies close idle connections, and servers close all connections during a failover.
const LOST_MIN: u32 = 2;

/// The cached kinds of a group version are dropped once its discovery has failed for this long and none of its watches
/// works. Restarts and upgrades of an aggregated API take less time.
const FAILING_MAX: Duration = Duration::from_secs(600);

/// The group and the plural name of a resource.
type GroupResource = (String, String);

/// Identifies one reader of a watched resource. A replacement reader gets a new ID, so that late events of the old
/// reader can be ignored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MonitorId {
    /// The ID of the watch in the graph.
    pub source: SourceId,
    run: u64,
}

/// The list that collection waits for, at the start or after a restore (S4).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
enum AwaitedList {
    /// The resource has appeared later.
    #[default]
    None,
    /// The reader waits for its turn, because the client limits the concurrent lists.
    Queued,
    SentAt(Duration),
}

/// One watched resource.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Monitor {
    /// The watched resource.
    pub resource: ApiResource,
    /// The resource's apiVersion, as owner references contain it.
    api_version: String,
    /// The ID of the current reader.
    pub(crate) id: MonitorId,
    is_synced: bool,
    #[serde(default)]
    awaited_list: AwaitedList,
    /// Whether the resource was listed namespace by namespace (S11). Collection then does not wait for a complete list,
    /// which may never succeed.
    #[serde(default)]
    pub(crate) is_listed_by_namespace: bool,
    last_error: Option<String>,
    /// The highest resourceVersion seen in a list, an event or a bookmark since the last decrease. The
    /// resourceVersions of kube-apiserver are numbers that increase monotonically (KEP-5504).
    version: u64,
    /// How often the resourceVersion has decreased. Reset after [`RESTORES_FORGOTTEN_AFTER`] without a decrease.
    restores: u32,
    #[serde(default)]
    last_decrease_at: Duration,
    /// The number of connection errors since the watch last completed a list or reconnected.
    lost: u32,
    missing_since: Option<Duration>,
    /// True if the reader must be replaced: its URL returned 404, its thread died or did not start, or it was failing
    /// when its resource reappeared in discovery. The next discovery response that contains the resource starts a new
    /// reader, without back-off.
    needs_new_reader: bool,
    /// Whether an aggregated API server has served this version. Stays true after the APIService is deleted.
    is_aggregated: bool,
}

impl Monitor {
    /// Whether the first list is complete.
    pub fn is_synced(&self) -> bool {
        self.is_synced
    }

    /// Whether the resource has been listed, but its server is now unreachable. The resource's objects stay in the
    /// graph. They are listed again if the server turns out to have been restored from a backup.
    pub fn is_lost(&self) -> bool {
        self.is_synced && LOST_MIN <= self.lost
    }

    /// Whether the resource was missing in the last discovery response.
    pub fn is_missing(&self) -> bool {
        self.missing_since.is_some()
    }

    /// The last error, or `None` if the watch has completed a cluster-wide list or reconnected since then.
    pub fn last_error(&self) -> Option<&str> {
        self.last_error.as_deref()
    }

    /// Converts an object of this resource to an observation for the graph.
    pub(crate) fn observation<'a>(&'a self, meta: &MetaRef<'a>) -> Observation<'a> {
        meta.observation(self.id.source, &self.api_version, &self.resource.kind)
    }

    pub(crate) fn defines(&self) -> Option<Defines> {
        Defines::of(&self.resource)
    }

    /// Records the resourceVersion of an event or a bookmark, so that a later list with a lower one reveals a restore.
    /// Comparing only lists would miss a restore from a backup that is newer than the previous list.
    pub(crate) fn record_version(&mut self, version: &str) {
        if let Ok(version) = version.parse::<u64>() {
            self.version = self.version.max(version);
        }
    }

    /// Records that the resource was listed namespace by namespace (S11). This shows that the server is reachable,
    /// although the cluster-wide list still fails.
    pub(crate) fn listed_by_namespace(&mut self) {
        self.lost = 0;
        self.is_listed_by_namespace = true;
    }

    /// Records that the reader is no longer waiting to send its first list, because it has reported an event.
    pub(crate) fn reader_is_active(&mut self, now: Duration) {
        if self.awaited_list == AwaitedList::Queued {
            self.awaited_list = AwaitedList::SentAt(now);
        }
    }

    /// Records that the watch continues after a failure.
    pub(crate) fn resumed(&mut self) {
        self.lost = 0;
        self.last_error = None;
    }

    /// Records that the reader has panicked or could not be started. It is restarted only at the next discovery
    /// response, so that repeated panics cannot cause a busy loop.
    pub(crate) fn reader_ended(&mut self) {
        self.needs_new_reader = true;
    }

    /// Records that a list is complete, with its resourceVersion. Returns whether the list reveals a restore (S7).
    pub(crate) fn record_list(&mut self, version: &str, now: Duration, notices: &mut Vec<Notice>) -> bool {
        self.resumed();
        self.is_synced = true;
        self.needs_new_reader = false;
        let version = version.parse().unwrap_or(self.version);
        let is_older = version < std::mem::replace(&mut self.version, version);
        is_older && self.is_restore(now, notices)
    }

    /// Records that the server returned a lower resourceVersion than this watch has seen. Returns whether this counts
    /// as a restore.
    pub(crate) fn version_decreased(
        &mut self,
        version: &str,
        now: Duration,
        notices: &mut Vec<Notice>,
    ) -> bool {
        self.version = version.parse().unwrap_or_default();
        self.is_restore(now, notices)
    }

    /// Counts a resourceVersion decrease, and returns whether to treat it as a restore.
    fn is_restore(&mut self, now: Duration, notices: &mut Vec<Notice>) -> bool {
        if std::mem::replace(&mut self.last_decrease_at, now) + RESTORES_FORGOTTEN_AFTER <= now {
            self.restores = 0;
        }
        self.restores = self.restores.saturating_add(1);
        if self.restores == RESTORES_MAX + 1 {
            notices.push(Notice::VersionsKeepDecreasing(self.id));
        }
        self.restores <= RESTORES_MAX
    }

    /// Records a failed list or watch. Returns whether `error` differs from the previous error, and whether this
    /// failure has made [`Monitor::is_lost`] true.
    pub(crate) fn failed(&mut self, error: &Error) -> (bool, bool) {
        let mut is_newly_lost = false;
        if matches!(error, Error::Transport { .. }) {
            self.lost = self.lost.saturating_add(1);
            is_newly_lost = self.is_synced && self.lost == LOST_MIN;
        }
        // A list or watch names no object, so each 404 is about its path. From Kubernetes 1.38, it has a Status too.
        self.needs_new_reader = matches!(error, Error::Status(status) if status.code == 404);
        let error = error.to_string();
        let is_other = self.last_error.as_ref() != Some(&error);
        self.last_error = Some(error);
        (is_other, is_newly_lost)
    }
}

/// All watched resources.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Monitors {
    ignored: HashSet<GroupResource>,
    /// Sorted, so that runs are reproducible.
    #[serde(with = "crate::pairs")]
    watched: BTreeMap<GroupResource, SourceId>,
    by_source: HashMap<SourceId, Monitor>,
    /// The source IDs of ended watches, for reuse.
    free_sources: Vec<SourceId>,
    /// The last discovery response that was processed.
    last: Discovery,
    /// When discovery began to fail, by group version.
    failing_since: BTreeMap<String, Duration>,
    /// Group versions that have no watch, and whose discovery has failed for longer than [`FAILING_MAX`]. They do not
    /// count as missing, so owners that are deleted with the Orphan policy do not wait for them.
    unwatched: BTreeSet<String>,
    /// The resources of each group version. While discovery fails for a version, its last known resources stay here for
    /// at least [`FAILING_MAX`].
    kinds: BTreeMap<String, Vec<ApiResource>>,
    pub(crate) expected: ExpectedKinds,
    stored_versions: StoredVersions,
    /// See [`Monitors::missing`].
    pub(super) missing: MissingKinds,
    runs: u64,
}

impl Monitors {
    /// Creates an empty set of watches. `ignored` contains pairs of group and resource.
    pub(crate) fn new(ignored: HashSet<GroupResource>) -> Monitors {
        Monitors { ignored, ..Monitors::default() }
    }

    /// The watch with this ID, or `None` if the watch has ended or its reader has been replaced.
    pub fn get(&self, id: MonitorId) -> Option<&Monitor> {
        self.by_source.get(&id.source).filter(|monitor| monitor.id == id)
    }

    /// All watched resources, sorted by group and name.
    pub fn iter(&self) -> impl Iterator<Item = &Monitor> {
        self.watched.values().filter_map(|source| self.by_source.get(source))
    }

    pub(crate) fn get_mut(&mut self, id: MonitorId) -> Option<&mut Monitor> {
        self.by_source.get_mut(&id.source).filter(|monitor| monitor.id == id)
    }

    /// Records the error of a watch. Returns whether the next discovery should switch the watch to another version: to
    /// the storage version, or back to the preferred one (S10).
    pub(crate) fn record_stored_version(&mut self, id: MonitorId, error: &Error, now: Duration) -> bool {
        let monitor = self.by_source.get(&id.source).filter(|it| !it.is_aggregated);
        monitor.is_some_and(|it| self.stored_versions.record_error(&it.resource, error, now))
    }

    /// Whether every synced watch has lost its connection to the server. False if no watch is synced.
    pub fn are_all_lost(&self) -> bool {
        let mut synced = self.iter().filter(|monitor| monitor.is_synced).peekable();
        synced.peek().is_some() && synced.all(Monitor::is_lost)
    }

    /// Records that collection waits for a list from each of the readers, which have just been started.
    pub(crate) fn await_lists(&mut self) {
        for monitor in self.by_source.values_mut() {
            monitor.awaited_list = AwaitedList::Queued;
        }
    }

    /// When the last of the awaited lists that are still incomplete was sent. `now` if one has not been sent yet.
    pub(crate) fn last_awaited_list_at(&self, now: Duration) -> Option<Duration> {
        let incomplete = self.iter().filter(|it| !it.is_synced && !it.is_listed_by_namespace);
        let sent_at = incomplete.filter_map(|monitor| match monitor.awaited_list {
            AwaitedList::SentAt(at) => Some(at),
            AwaitedList::Queued if !monitor.needs_new_reader => Some(now),
            AwaitedList::Queued | AwaitedList::None => None,
        });
        sent_at.max()
    }

    /// Restarts the watches that `is_affected` selects, because the server may have been restored from a backup.
    pub(crate) fn restart(&mut self, is_affected: impl Fn(&ApiResource) -> bool, notices: &mut Vec<Notice>) {
        let resources = self.iter().map(|monitor| &monitor.resource);
        let affected: Vec<ApiResource> = resources.filter(|it| is_affected(it)).cloned().collect();
        for resource in affected {
            self.start(resource, true, notices);
        }
    }

    /// Makes the next [`Monitors::update`] replace the reader of `resource`, which lists the resource again.
    pub(crate) fn relist(&mut self, resource: &ApiResource) {
        let source = self.watched.get(&group_resource(resource));
        if let Some(monitor) = source.and_then(|source| self.by_source.get_mut(source)) {
            monitor.needs_new_reader = true;
        }
    }

    /// Like [`Monitors::relist`], but at once.
    pub(crate) fn replace_reader(&mut self, resource: ApiResource, notices: &mut Vec<Notice>) {
        self.relist(&resource);
        self.start(resource, false, notices);
    }

    /// Whether the configuration excludes `resource` from being watched.
    pub(crate) fn is_ignored(&self, resource: &ApiResource) -> bool {
        self.ignored.contains(&group_resource(resource))
    }

    /// The expected kinds that discovery does not return, as `resource.group` or as `all kinds of …`. While any is
    /// missing, the view of the cluster is incomplete.
    pub fn missing(&self) -> &[String] {
        &self.missing
    }

    /// Processes a discovery response that is not empty (S1 to S3): starts, restarts and ends watches. Returns the
    /// new kinds, or `None` if they have not changed.
    pub(crate) fn update(
        &mut self,
        discovery: &Discovery,
        now: Duration,
        notices: &mut Vec<Notice>,
    ) -> Option<Kinds> {
        let discovery = &*self.stored_versions.prefer(discovery);
        let absent_groups = self.expected.absent_groups(discovery);
        let failed = discovery.failed.iter().map(|(group_version, _)| group_version);
        let mut failed: HashSet<&str> = failed.chain(&absent_groups).map(String::as_str).collect();
        self.failing_since.retain(|version, _| failed.contains(&**version));
        for version in &failed {
            self.failing_since.entry((*version).to_owned()).or_insert(now);
        }
        self.unwatched.retain(|version| failed.contains(&**version));
        failed.retain(|version| {
            let is_given_up = self.is_given_up(version, now);
            let is_watched = self.iter().any(|monitor| monitor.api_version == *version);
            if is_given_up && !is_watched && self.kinds.contains_key(*version) {
                self.unwatched.insert((*version).to_owned());
            }
            !is_given_up
        });
        let is_settled = |monitor: &Monitor| !monitor.needs_new_reader && monitor.missing_since.is_none();
        let needs_update =
            self.last != *discovery || !self.failing_since.is_empty() || !self.iter().all(is_settled);
        let kinds = needs_update.then(|| self.apply_discovery(discovery, &failed, now, notices));
        self.find_missing();
        if !absent_groups.is_empty() || !self.missing.is_empty() || self.iter().any(Monitor::is_missing) {
            notices.push(Notice::Discover(DiscoveryTrigger::Missing));
        }
        kinds
    }

    /// Whether discovery of `api_version` has failed for longer than [`FAILING_MAX`], and none of its watches works.
    fn is_given_up(&self, api_version: &str, now: Duration) -> bool {
        let works = |it: &Monitor| it.api_version == api_version && it.last_error.is_none();
        let is_long = |since: &Duration| FAILING_MAX < now.saturating_sub(*since);
        self.failing_since.get(api_version).is_some_and(is_long) && !self.iter().any(works)
    }

    /// Updates the kinds and the watches from `discovery`. The group versions in `failed` keep their previous kinds and
    /// watches, because the response is not reliable for them.
    fn apply_discovery(
        &mut self,
        discovery: &Discovery,
        failed: &HashSet<&str>,
        now: Duration,
        notices: &mut Vec<Notice>,
    ) -> Kinds {
        self.last.clone_from(discovery);
        self.store_kinds(discovery, failed);
        let wanted: Vec<ApiResource> =
            discovery.resources.iter().filter(|r| self.is_wanted(r)).cloned().collect();
        self.end_missing(&wanted, failed, now, notices);
        for resource in wanted {
            // If discovery fails for the watched version, the response marks another version as preferred. Keep the
            // existing watch, because the failure may be temporary.
            let is_kept = |it: &Monitor| failed.contains(&*it.api_version);
            if self.monitor_of(&resource).is_some_and(is_kept) {
                continue;
            }
            if self.has_other_server(&resource) {
                self.end(&group_resource(&resource), notices);
            }
            self.start(resource, false, notices);
        }
        let unserved = self.iter().filter(|it| it.is_missing()).map(|it| it.resource.clone());
        Kinds::new(self.kinds.values().flatten().cloned()).with_unserved(unserved)
    }

    /// Whether switching the watch to the version of `resource` may also switch it to another server, such as an
    /// aggregated API server. If so, objects that are missing from a list of the new version must not count as deleted
    /// (S2).
    fn has_other_server(&self, resource: &ApiResource) -> bool {
        let watched = self.monitor_of(resource).filter(|it| it.resource.version != resource.version);
        let is_aggregated = self.expected.is_aggregated(&resource.group, &resource.version);
        watched.is_some_and(|it| {
            it.is_aggregated != is_aggregated || self.failing_since.contains_key(&it.api_version)
        })
    }

    /// Records which APIServices belong to an aggregated API.
    pub(crate) fn record_api_services(&mut self, api_services: &[(String, bool)]) {
        for (name, is_aggregated) in api_services {
            self.expected.record_aggregated(name, *is_aggregated);
        }
        for Monitor { resource, is_aggregated, .. } in self.by_source.values_mut() {
            *is_aggregated |= self.expected.is_aggregated(&resource.group, &resource.version);
        }
    }

    /// Recomputes [`Monitors::missing`] by comparing the expected kinds with the last discovery response (S8).
    pub(crate) fn find_missing(&mut self) {
        let named: HashSet<(&str, &str)> =
            self.last.resources.iter().map(|r| (r.resource.as_str(), r.group.as_str())).collect();
        let is_missing = |(resource, group): &(&str, &str)| {
            !named.contains(&(*resource, *group))
                && !self.ignored.contains(&((*group).to_owned(), (*resource).to_owned()))
        };
        let defined = self.expected.defined().filter(is_missing);
        let mut missing = MissingKinds::default();
        defined.for_each(|(resource, group)| missing.add_definition(format!("{resource}.{group}")));
        let failed = self.last.failed.iter().map(|(group_version, _)| group_version.clone());
        let unknown = self.expected.aggregated().chain(failed.filter(|it| may_have_stored_objects(it)));
        let unknown = unknown.filter(|it| !self.knows(it));
        unknown.for_each(|group_version| missing.add_group_version(&group_version));
        if self.expected.needs_aggregated() {
            missing.add_aggregated_apis();
        }
        missing.sort();
        self.missing = missing;
    }

    /// Counts the resource of a new or changed CRD as missing until discovery returns it, unless it is already watched
    /// or is ignored.
    pub(crate) fn add_missing(&mut self, definition: &str) {
        let Some((resource, group)) = definition.split_once('.') else { return };
        let name = (group.to_owned(), resource.to_owned());
        let is_known = self.missing.iter().any(|missing| missing == definition);
        if !is_known && !self.watched.contains_key(&name) && !self.ignored.contains(&name) {
            self.missing.add_definition(definition.into());
        }
    }

    /// The resource that serves CRDs or APIServices, as `defines` selects. `None` if that resource is not watched.
    pub(crate) fn defining(&self, defines: Defines) -> Option<&ApiResource> {
        let monitor = self.iter().find(|monitor| monitor.defines() == Some(defines))?;
        Some(&monitor.resource)
    }

    /// Whether `group_version` need not be reported as missing: its kinds are cached, it is in `unwatched`, or it has
    /// no resources.
    fn knows(&self, group_version: &str) -> bool {
        self.kinds.contains_key(group_version)
            || self.unwatched.contains(group_version)
            || self.last.without_resources.iter().any(|it| it == group_version)
    }

    /// Whether a CRD or APIService says that `resource` should exist, even if discovery omits it (S8).
    fn is_expected(&self, resource: &ApiResource) -> bool {
        let ApiResource { group, version, resource: name, .. } = resource;
        self.expected.has_definition(group, name)
            // An APIService names no resources. It counts only if discovery has none for its group version.
            || (self.expected.has_api_service(group, version)
                && !self.kinds.contains_key(&resource.api_version()))
    }

    /// Whether the expected kinds are known, because the CRDs and APIServices have been listed.
    fn has_definitions(&self) -> bool {
        let mut defining = self.iter().filter(|monitor| monitor.defines().is_some()).peekable();
        defining.peek().is_some() && defining.all(Monitor::is_synced)
    }

    fn monitor_of(&self, resource: &ApiResource) -> Option<&Monitor> {
        self.by_source.get(self.watched.get(&group_resource(resource))?)
    }

    fn is_wanted(&self, resource: &ApiResource) -> bool {
        resource.preferred
            && resource.can_delete
            && resource.can_list
            && resource.can_watch
            && !self.is_ignored(resource)
    }

    /// Stores the discovered kinds. The group versions in `failed` keep their last known kinds (S3).
    fn store_kinds(&mut self, discovery: &Discovery, failed: &HashSet<&str>) {
        self.kinds.retain(|group_version, _| failed.contains(&**group_version));
        for resource in &discovery.resources {
            let served = self.kinds.entry(resource.api_version()).or_default();
            served.retain(|r| r.resource != resource.resource);
            served.push(resource.clone());
        }
    }

    /// Ends the watches whose resources have been missing from `wanted` for long enough, and are not expected (S8).
    fn end_missing(
        &mut self,
        wanted: &[ApiResource],
        failed: &HashSet<&str>,
        now: Duration,
        notices: &mut Vec<Notice>,
    ) {
        let names: HashSet<GroupResource> = wanted.iter().map(group_resource).collect();
        let missing_for = if self.has_definitions() { MISSING_FOR } else { MISSING_FOR_WITHOUT_DEFINITIONS };
        let mut gone = Vec::new();
        for (name, source) in self.watched.clone() {
            let Some(monitor) = self.by_source.get(&source) else { continue };
            let is_named = names.contains(&name) || failed.contains(&*monitor.api_version);
            let is_expected = !is_named && self.is_expected(&monitor.resource);
            let Some(monitor) = self.by_source.get_mut(&source) else { continue };
            if is_named {
                // If the resource has just reappeared in discovery and its reader is failing, replace the reader
                // instead of waiting for its back-off.
                let was_missing = monitor.missing_since.take().is_some();
                monitor.needs_new_reader |= was_missing && monitor.last_error.is_some();
                continue;
            }
            let since = *monitor.missing_since.get_or_insert(now);
            if !is_expected && missing_for <= now.saturating_sub(since) {
                gone.push(name);
            }
        }
        for name in gone {
            self.end(&name, notices);
        }
    }

    fn end(&mut self, name: &GroupResource, notices: &mut Vec<Notice>) {
        let Some(source) = self.watched.remove(name) else { return };
        if let Some(monitor) = self.by_source.remove(&source) {
            self.free_sources.push(source);
            self.stored_versions.forget(&monitor.resource);
            if let Some(defines) = monitor.defines() {
                self.expected.clear(defines);
            }
            notices.push(Notice::End(monitor.id, monitor.resource));
        }
    }

    /// Starts a reader for `resource`. Keeps the current reader if the resource is unchanged and `needs_new_reader` is
    /// false. Set `is_restart` if the server may have been restored from a backup: this always replaces the reader
    /// and discards its last resourceVersion.
    fn start(&mut self, resource: ApiResource, is_restart: bool, notices: &mut Vec<Notice>) {
        let (mut version, mut restores, mut last_decrease_at) = (0, 0, Duration::ZERO);
        let mut is_aggregated = self.expected.is_aggregated(&resource.group, &resource.version);
        let mut awaited_list = AwaitedList::None;
        let source = match self.monitor_of(&resource) {
            Some(monitor) if monitor.resource == resource && !monitor.needs_new_reader && !is_restart => {
                return;
            }
            // Reuse the source ID, even if the preferred version has changed (G5b). The graph tracks objects by source
            // ID, so the new reader's first list removes the old reader's objects that no longer exist.
            Some(monitor) => {
                version = if is_restart { 0 } else { monitor.version };
                (restores, last_decrease_at) = (monitor.restores, monitor.last_decrease_at);
                is_aggregated |= monitor.is_aggregated;
                awaited_list = monitor.awaited_list;
                monitor.id.source
            }
            None => match self.free_source() {
                Some(source) => source,
                None => return notices.push(Notice::TooMany(resource)),
            },
        };
        self.runs += 1;
        let id = MonitorId { source, run: self.runs };
        self.watched.insert(group_resource(&resource), source);
        let monitor = Monitor {
            api_version: resource.api_version(),
            resource: resource.clone(),
            id,
            is_synced: false,
            awaited_list,
            is_listed_by_namespace: false,
            last_error: None,
            lost: 0,
            version,
            restores,
            last_decrease_at,
            missing_since: None,
            needs_new_reader: false,
            is_aggregated,
        };
        self.by_source.insert(source, monitor);
        notices.push(Notice::Start(id, resource));
    }

    fn free_source(&mut self) -> Option<SourceId> {
        self.free_sources.pop().or_else(|| u16::try_from(self.by_source.len()).ok().map(SourceId))
    }
}

fn group_resource(resource: &ApiResource) -> GroupResource {
    (resource.group.clone(), resource.resource.clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Duration = Duration::ZERO;

    /// One watched resource, and the discovery response that contains it.
    fn one_watch() -> (Monitors, Discovery) {
        let mut monitors = Monitors::default();
        let widgets = ApiResource {
            namespaced: true,
            preferred: true,
            can_delete: true,
            can_list: true,
            can_watch: true,
            ..ApiResource::new("example.com", "v1", "widgets", "Widget")
        };
        let discovery = Discovery { resources: vec![widgets], ..Discovery::default() };
        monitors.update(&discovery, NOW, &mut Vec::new());
        (monitors, discovery)
    }

    fn only(monitors: &mut Monitors) -> &mut Monitor {
        monitors.by_source.values_mut().next().unwrap()
    }

    #[test]
    fn s3_s7_repeated_version_decreases_are_not_a_restore() {
        let (mut monitors, _) = one_watch();
        let (mut restores, mut notices) = (0, Vec::new());
        for _ in 0..10 {
            only(&mut monitors).record_list("20", NOW, &mut notices);
            let is_restore = only(&mut monitors).record_list("10", NOW, &mut notices);
            if is_restore {
                restores += 1;
                assert!(notices.is_empty(), "this decrease still counts as a restore");
                monitors.restart(|_| true, &mut Vec::new());
            }
        }
        assert_eq!(restores, RESTORES_MAX);
        assert!(matches!(notices[..], [Notice::VersionsKeepDecreasing(_)]), "told once: {notices:?}");
        assert!(!only(&mut monitors).version_decreased("6", NOW, &mut notices));
        assert!(only(&mut monitors).version_decreased("5", RESTORES_FORGOTTEN_AFTER, &mut notices));
    }

    #[test]
    fn s7_list_older_than_an_event_is_a_restore() {
        let (mut monitors, _) = one_watch();
        let (monitor, mut notices) = (only(&mut monitors), Vec::new());
        assert!(!monitor.is_synced());
        assert!(!monitor.record_list("10", NOW, &mut notices) && monitor.is_synced());
        monitor.record_version("20");
        monitor.record_version("19");
        monitor.record_version("not a number");
        assert!(!monitor.record_list("20", NOW, &mut notices));
        monitor.record_version("30");
        assert!(monitor.record_list("25", NOW, &mut notices));
        assert!(!monitor.record_list("25", NOW, &mut notices));
    }

    #[test]
    fn s7_listed_watch_is_lost_after_two_failures() {
        let (mut monitors, _) = one_watch();
        let refused = Error::Transport { request: "GET /".into(), cause: "refused".into() };
        only(&mut monitors).failed(&refused);
        only(&mut monitors).failed(&refused);
        assert!(!monitors.are_all_lost(), "it has never been listed");
        only(&mut monitors).record_list("5", NOW, &mut Vec::new());
        let fail = |monitors: &mut Monitors| {
            let (_, is_newly_lost) = only(monitors).failed(&refused);
            (is_newly_lost, monitors.are_all_lost())
        };
        assert_eq!([(); 3].map(|()| fail(&mut monitors)), [(false, false), (true, true), (false, true)]);
        only(&mut monitors).resumed();
        assert!(!monitors.are_all_lost());
    }

    /// OpenShift serves Template objects as `templates`, and also as `processedtemplates`, which can only be created.
    /// The kind must resolve to the resource that supports deletion.
    #[test]
    fn d18_kind_resolves_to_the_deletable_resource() {
        let (mut monitors, mut discovery) = one_watch();
        let partial = ApiResource::new("example.com", "v1", "processedwidgets", "Widget");
        discovery.resources.insert(0, ApiResource { namespaced: true, preferred: true, ..partial });
        discovery.resources.push(ApiResource::new("example.com", "v1", "gadgets", "Gadget"));
        let updated = monitors.update(&discovery, NOW, &mut Vec::new());
        for kinds in [updated.unwrap(), Kinds::new(discovery.resources)] {
            assert_eq!(kinds.resolve("example.com/v1", "Widget").unwrap().resource, "widgets");
        }
    }

    /// The server behind an old version's APIService is down. After ten minutes, owner references must no longer
    /// resolve to that version.
    #[test]
    fn d7_persistently_failing_version_no_longer_resolves_owners() {
        let (mut monitors, mut discovery) = one_watch();
        let old =
            ApiResource { version: "v1beta1".into(), preferred: false, ..discovery.resources[0].clone() };
        discovery.resources.push(old);
        monitors.update(&discovery, NOW, &mut Vec::new());
        discovery.resources.pop();
        discovery.failed = vec![("example.com/v1beta1".into(), "503".into())];
        let mut is_served = |seconds| {
            let kinds = monitors.update(&discovery, Duration::from_secs(seconds), &mut Vec::new()).unwrap();
            assert!(kinds.resolve("example.com/v1", "Widget").is_some());
            assert!(
                monitors.knows("example.com/v1beta1"),
                "no orphaned owner waits for a version without watches"
            );
            kinds.resolve("example.com/v1beta1", "Widget").is_some()
        };
        assert_eq!([1, 601, 602].map(&mut is_served), [true, true, false]);
    }

    #[test]
    fn s3_dead_reader_is_replaced_at_next_discovery() {
        let (mut monitors, discovery) = one_watch();
        let first = only(&mut monitors).id;
        monitors.update(&discovery, NOW, &mut Vec::new());
        assert_eq!(only(&mut monitors).id, first, "a reader that lives is left alone");
        only(&mut monitors).reader_ended();
        monitors.update(&discovery, NOW, &mut Vec::new());
        assert_ne!(only(&mut monitors).id, first);
        assert!(monitors.get(first).is_none());
    }
}
