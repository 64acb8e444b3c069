//! Reports the state of the watches in the log, the health checks and the metrics.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use gc_api::list_names;
use gc_client::{ApiResource, Error};
use gc_core::watches::{Monitor, Monitors};
use gc_telemetry::health::Health;
use gc_telemetry::metrics::Metrics;
use hashbrown::{HashMap, HashSet};
use log::{debug, info, warn};

use super::readers::Readers;

/// How long a watch must keep failing before a warning is logged. The delay avoids warnings after an API server
/// restart, when all watches fail briefly.
const UNWATCHED_WARNING_AFTER: Duration = Duration::from_secs(60);
/// The maximum number of kind names in a log line. `/metrics` reports all kinds.
const NAMED_KINDS_MAX: usize = 20;

/// Remembers which problems of the watches have been logged.
pub(super) struct WatchReport<'a> {
    health: &'a Health,
    metrics: &'a Metrics,
    /// Kinds for which a list or watch failure was logged as a warning. Their recovery is logged, too.
    reported_kinds: HashSet<String>,
    /// Kinds that were listed but whose watch is failing, and when the failures began.
    unwatched_kinds: HashMap<String, Instant>,
}

impl<'a> WatchReport<'a> {
    pub(super) fn new(health: &'a Health, metrics: &'a Metrics) -> WatchReport<'a> {
        WatchReport { health, metrics, reported_kinds: HashSet::new(), unwatched_kinds: HashMap::new() }
    }

    pub(super) fn started(&self, resource: &ApiResource) {
        debug!("{resource} is watched, as {}", resource.api_version());
        self.health.set_kind_listed(resource, false);
    }

    pub(super) fn ended(&mut self, resource: &ApiResource) {
        let name = resource.to_string();
        info!("{name} is no longer served");
        self.health.forget_kind(&name);
        self.reported_kinds.remove(&name);
    }

    pub(super) fn failed(&mut self, monitor: &Monitor, error: &Error, is_new_error: bool) {
        self.metrics.watch_failures.inc();
        let name = monitor.resource.to_string();
        if !monitor.is_synced() {
            self.health.set_kind_error(&name, &error.to_string());
        }
        if is_new_error && !monitor.is_synced() {
            warn!("{name} cannot be listed; will retry: {error}");
            self.reported_kinds.insert(name);
        } else {
            debug!("the watch of {name} failed and will be tried again: {error}");
        }
    }

    pub(super) fn listed(&mut self, monitor: &Monitor, is_first: bool) {
        let name = monitor.resource.to_string();
        if !is_first {
            debug!("{name} is listed again");
            self.metrics.watch_restarts.inc();
            return;
        }
        match self.reported_kinds.take(&name) {
            Some(_) => info!("{name} is listed now"),
            None => debug!("{name} is listed"),
        }
        self.health.set_kind_listed(&monitor.resource, true);
    }

    /// Logs one line with the kinds that are not listed or not served, or whose watch has lost its connection.
    pub(super) fn missing_kinds(&mut self, monitors: &Monitors) {
        let unlisted = monitors.iter().filter(|monitor| !monitor.is_synced());
        self.reported_kinds.extend(unlisted.map(|monitor| monitor.resource.to_string()));
        let missing = monitors.iter().filter(|monitor| !monitor.is_synced() || monitor.is_lost());
        let mut names: BTreeSet<String> = missing.map(|monitor| monitor.resource.to_string()).collect();
        names.extend(monitors.missing().iter().cloned());
        if !names.is_empty() {
            self.metrics.sync_errors.inc_by(names.len() as u64);
            warn!("collecting without {}", list_names(&names, names.len(), NAMED_KINDS_MAX));
        }
    }

    /// Reports kinds that were listed, but cannot be watched any more. One cause is a conversion webhook that fails.
    pub(super) fn unwatched_kinds(&mut self, monitors: &Monitors) {
        // Skip watches that cannot reach the API server, because an outage is reported separately.
        let monitors = monitors.iter().filter(|monitor| monitor.is_synced() && !monitor.is_lost());
        let failing: BTreeMap<String, String> = monitors
            .filter_map(|monitor| Some((monitor.resource.to_string(), monitor.last_error()?.to_owned())))
            .collect();
        self.unwatched_kinds.retain(|kind, _| {
            let is_failing = failing.contains_key(kind);
            if !is_failing && self.reported_kinds.remove(kind) {
                info!("{kind} is watched again");
            }
            is_failing
        });
        for (kind, error) in &failing {
            let since = self.unwatched_kinds.entry(kind.clone()).or_insert_with(Instant::now);
            if UNWATCHED_WARNING_AFTER <= since.elapsed() && self.reported_kinds.insert(kind.clone()) {
                let effect = if self.health.is_dry_run() { "observed" } else { "collected" };
                warn!("{kind} cannot be watched, so its new objects are not {effect}; will retry: {error}");
            }
        }
        self.health.set_watch_errors(&failing);
    }

    /// Logs the start and the end of a shortage of threads or file descriptors that leaves some kinds unwatched (F4).
    pub(super) fn shortage(&self, monitors: &Monitors, readers: &Readers) {
        let served = monitors.iter().count();
        let shortage = readers.shortage(served);
        let before = std::mem::replace(&mut self.health.state().shortage, shortage.clone());
        match (before, shortage) {
            (None, Some(shortage)) => warn!("{shortage}"),
            (Some(_), None) => info!("all {served} kinds are watched now"),
            _ => {}
        }
    }
}
