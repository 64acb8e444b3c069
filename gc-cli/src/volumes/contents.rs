//! Retains the contents of a user's own snapshots.

use std::collections::BTreeMap;
use std::sync::Mutex;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_claims::Snapshot;
use gc_client::Error;
use gc_threads::lock;
use serde_json::Value;

use crate::cluster::{Cluster, map_in_parallel};
use crate::driver::Sender;
use crate::output::report::Report;
use crate::output::style::Style;

/// The snapshot controller changes a content when its snapshot goes, so a patch can meet a conflict.
const ATTEMPTS_MAX: usize = 5;

/// People know their snapshots, not the names of contents.
pub(super) fn names(contents: &[Value], style: &Style) -> String {
    let snapshots = contents.iter().filter_map(|content| Snapshot::new(content).snapshot_reference());
    style.list(&Vec::from_iter(
        snapshots.map(|it| format!("volumesnapshot/{} -n {}", it.text("name"), it.text("namespace"))),
    ))
}

/// Replaces each content with the newest version that the server has shown.
pub(super) fn retain(cluster: &Cluster, sender: &Sender, contents: &mut [Value], out: &mut Report<'_>) {
    let errors = Mutex::new(BTreeMap::new());
    map_in_parallel(contents.iter_mut().collect(), |content| {
        if let Err(error) = retain_one(cluster, sender, content) {
            lock(&errors).insert(content.name().to_owned(), error);
        }
    });
    for (name, error) in lock(&errors).iter() {
        out.warn(format!("cannot retain volumesnapshotcontent/{name}: {error}"));
    }
}

/// A content that has begun to terminate is left alone: its driver may be destroying the copy, and with Retain it would
/// pass for a safe one.
fn retain_one(cluster: &Cluster, sender: &Sender, content: &mut Value) -> Result<(), Error> {
    let target = cluster.locate(&content.reference())?;
    for attempt in 1..=ATTEMPTS_MAX {
        if !Snapshot::new(content).goes_with_snapshot() {
            break;
        }
        *content = match sender.urgent().patch(&target, &Snapshot::new(content).retain_patch()) {
            Err(_) if attempt < ATTEMPTS_MAX => cluster.get(&target.resource, "", &target.name).needed()?,
            patched => patched?,
        };
    }
    Ok(())
}
