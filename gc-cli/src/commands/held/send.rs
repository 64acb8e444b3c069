//! The writes of `kubectl gc held`: requests in gc-daemon's Lease, and patches of owner references.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use gc_api::{ObjectExt, Target};
use gc_client::Error;
use gc_core::cascades::HeldCascade;
use gc_edit::held::{Edit, Stale};
use gc_graph::Uid;
use gc_threads::lock;
use serde_json::{Map, Value, json};

use super::lease::Lease;
use crate::cluster::{Cluster, ClusterView, map_in_parallel};
use crate::driver::Sender;
use crate::output::failure::Failure;
use crate::output::text::{self, digest};

/// How often a patch is tried if its object keeps changing.
const TRIES_MAX: usize = 10;
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The longest wait for gc-daemon, whatever the duration of its Lease is.
const WAIT_MAX: Duration = Duration::from_secs(120);

/// What gc-daemon has done with requests.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RequestState {
    /// It has applied and removed them. The Lease has the result.
    Applied,
    /// Nothing in time, so they were withdrawn.
    Withdrawn,
}

/// Adds `requests` to the Lease, and waits until the leader has applied them. The same patch withdraws all earlier
/// confirmations of `superseded`.
pub(super) fn request(
    cluster: &ClusterView,
    sender: &Sender,
    lease: &Lease,
    superseded: &[HeldCascade],
    requests: &[String],
) -> Result<RequestState, Failure> {
    let mut tries = 0;
    let (lease, added) = loop {
        let lease = lease.read_again(cluster)?;
        let (mut changes, added) = (lease.withdrawals(superseded), annotations(&lease, requests));
        // The leader changes the version every few seconds. Only the shared list of releases needs it as a precondition.
        let version = if changes.contains_key(HeldCascade::RELEASE_ANNOTATION) {
            lease.object.resource_version()
        } else {
            ""
        };
        changes.extend(added.clone());
        tries += 1;
        match annotate(sender, &lease, version, &changes) {
            Err(Error::Status(status)) if status.code == 409 && tries < TRIES_MAX => {}
            result => break result.map(|()| (lease, added))?,
        }
    };
    // The leader reads the requests with one renewal and removes them with another.
    let wait = Duration::from_secs(2 * u64::from(lease.duration_s()) + 2).min(WAIT_MAX);
    let deadline = Instant::now() + wait;
    while Instant::now() < deadline {
        let now = lease.read_again(cluster)?;
        if added.keys().all(|name| now.annotation(name).is_empty()) {
            return Ok(RequestState::Applied);
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    annotate(sender, &lease, "", &added.into_iter().map(|(name, _)| (name, Value::Null)).collect())?;
    Ok(RequestState::Withdrawn)
}

/// Sends `requests` in a rehearsal, without waiting for an answer.
pub(super) fn check_requests(sender: &Sender, lease: &Lease, requests: &[String]) -> Result<(), Failure> {
    Ok(annotate(sender, lease, "", &annotations(lease, requests))?)
}

/// Gives each request a name that no other request has had.
fn annotations(lease: &Lease, requests: &[String]) -> Map<String, Value> {
    let name = |request: &str| digest(&format!("{request} {}", lease.object.resource_version()));
    requests
        .iter()
        .map(|it| (format!("{}{}", HeldCascade::REQUEST_PREFIX, name(it)), it.as_str().into()))
        .collect()
}

/// An empty `version` is no precondition.
fn annotate(
    sender: &Sender,
    lease: &Lease,
    version: &str,
    changes: &Map<String, Value>,
) -> Result<(), Error> {
    let mut metadata = json!({"uid": lease.object.uid(), "annotations": changes});
    if !version.is_empty() {
        metadata["resourceVersion"] = version.into();
    }
    sender.patch_metadata(&lease.target, &metadata)
}

/// Sends the edits in parallel. If the server cannot be reached, the remaining edits are not tried and have no result.
pub(super) fn edit_all(
    cluster: &Cluster,
    edits: &BTreeMap<Uid, Edit>,
    sender: &Sender,
) -> BTreeMap<Uid, Result<(), Failure>> {
    let (results, is_unreachable) = (Mutex::new(BTreeMap::new()), AtomicBool::new(false));
    map_in_parallel(edits.iter().collect(), |(uid, edit)| {
        if !is_unreachable.load(Ordering::Relaxed) {
            let result = send_edit(cluster, uid, edit, sender);
            is_unreachable.fetch_or(
                matches!(result.as_ref().map_err(Failure::request), Err(Some(Error::Transport { .. }))),
                Ordering::Relaxed,
            );
            lock(&results).insert(uid.clone(), result);
        }
    });
    std::mem::take(&mut lock(&results))
}

fn send_edit(cluster: &Cluster, uid: &Uid, edit: &Edit, sender: &Sender) -> Result<(), Failure> {
    let read = |Target { resource, namespace, name }: &Target| {
        cluster.get_metadata(resource, namespace, name).needed()
    };
    let changed = |it: &Target, what: &str| Failure::refused(format!("{} {what} in the meantime", shown(it)));
    for _ in 0..TRIES_MAX {
        let metadata = edit.patch(uid, &read(&edit.target)?).map_err(|stale| match stale {
            Stale::Deleted => changed(&edit.target, "was deleted"),
            Stale::OtherOwners => changed(&edit.target, "got other owners"),
        })?;
        // The preconditions of the patch do not cover the new owner, which would take the object along.
        for (owner, uid) in edit.owners.iter().filter_map(|(_, new)| new.as_ref()) {
            match read(owner) {
                Ok(now) if Uid::new(&now.uid) == *uid && !now.being_deleted => {}
                Err(error) if !cluster.proves_absent(&owner.resource, &owner.name, &error) => {
                    return Err(error.into());
                }
                _ => return Err(changed(owner, "was deleted")),
            }
        }
        match sender.patch_metadata(&edit.target, &metadata) {
            Err(Error::Status(status)) if status.code == 409 => {}
            // The message of a webhook need not name the object.
            Err(Error::Status(status)) => {
                return Err(Failure::new(format!(
                    "cannot change {}: {}",
                    shown(&edit.target),
                    status.message
                )));
            }
            result => return Ok(result?),
        }
    }
    Err(changed(&edit.target, "has changed again and again"))
}

fn shown(Target { resource, namespace, name }: &Target) -> String {
    text::name(&resource.kind, &resource.api_version(), namespace, name, "")
}
