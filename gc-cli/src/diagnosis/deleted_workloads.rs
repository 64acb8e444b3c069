//! Finds the workloads that were deleted, because one of them can have been the controller of a finalizer.

use std::collections::BTreeMap;

use gc_api::{ApiResource, ObjectExt};
use gc_undo::{Noted, Period, Selection, Wanted};
use serde_json::{Value, json};

use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::cluster::{Cluster, ClusterView, Fault, Gap, map_in_parallel};
use crate::output::json::time;
use crate::output::style::Style;
use crate::past::{self, Sources, journal};

/// A workload, and when it was deleted.
type Deleted = (Value, Period);

/// The answer to [`gc_why::Question::DeletedWorkloads`], from the sources of `kubectl gc deleted`.
pub(super) fn deleted_workloads(
    cluster: &ClusterView,
    connection: &Connection,
    since_s: i64,
    style: &Style,
) -> Vec<Value> {
    let resources = ["deployments", "statefulsets", "daemonsets"].map(|name| cluster.built_in("apps", name));
    let resources = Vec::from_iter(resources.into_iter().flatten());
    let found = match &cluster.daemon {
        // `--daemon` is there to save lists.
        Some(daemon) => in_journal(cluster, daemon, &resources, since_s),
        None => {
            let daemon = Daemon::reach_quietly(cluster, connection);
            let mut found =
                daemon.map(|it| in_journal(cluster, &it, &resources, since_s)).unwrap_or_default();
            found.extend(in_history(cluster, connection, &resources, since_s, style));
            found
        }
    };
    let by_uid = BTreeMap::from_iter(found.into_iter().map(|it| (it.0.uid().to_owned(), it)));
    let with_time = |(mut object, Period { earliest_s, latest_s }): Deleted| {
        object["metadata"]["deletionTimestamp"] = json!(time(latest_s));
        object["metadata"]["deletionGracePeriodSeconds"] = json!(latest_s - earliest_s);
        object
    };
    by_uid.into_values().map(with_time).collect()
}

/// The journal has only names, but it reaches further back than the API server.
fn in_journal(cluster: &Cluster, daemon: &Daemon, resources: &[&ApiResource], since_s: i64) -> Vec<Deleted> {
    let read = |resource: &ApiResource| {
        let deletions = journal::read(cluster, daemon, &time(since_s), &[("type", resource.to_string())]);
        let mut entries = deletions.as_ref().map(journal::entries).unwrap_or_default();
        entries.retain(|it| it.object.group() == resource.group && it.object.kind() == resource.kind);
        entries
    };
    let entries = map_in_parallel(resources.to_vec(), read).into_iter().flatten();
    let with_period = |Noted { object, time_s, is_exact, .. }| {
        (object, Period { earliest_s: if is_exact { time_s } else { 0 }, latest_s: time_s })
    };
    entries.map(with_period).collect()
}

/// The whole objects that the API server or the trash still has.
fn in_history(
    cluster: &Cluster,
    connection: &Connection,
    resources: &[&ApiResource],
    since_s: i64,
    style: &Style,
) -> Vec<Deleted> {
    let sources = match Sources::of_built_in(cluster, connection) {
        Ok(sources) => sources,
        Err(failure) => {
            note_failure(cluster, failure.to_string());
            return Vec::new();
        }
    };
    if let Some(failure) = sources.trash_error() {
        note_failure(cluster, format!("the trash was not searched: {failure}"));
    }
    let types = resources.iter().map(|resource| Wanted::new(resource, "")).collect();
    let selection = Selection { types, since_s: Some(since_s), ..Selection::default() };
    let history = past::search_narrowly(cluster, &sources, selection, style);
    for gap in history.found.gaps.values() {
        if let gc_undo::Gap::Failed(cause) = gap {
            note_failure(cluster, cause.clone());
        }
    }
    let deleted = history.found.records.values().filter(|it| it.deleted_by.is_some());
    let selected = deleted.filter(|record| history.selection.selects(record));
    selected.filter_map(|record| Some((record.object()?, history.period(record)))).collect()
}

fn note_failure(cluster: &Cluster, cause: String) {
    cluster.gaps.extend([Gap::Unread("deleted workloads".into(), Fault::Other(cause))]);
}
