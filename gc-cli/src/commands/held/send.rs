//! The writes of `kubectl gc held`: requests in gc-daemon's Lease, and patches of owner references.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use gc_client::{Error, MERGE_PATCH, Method, Request, Writer};
use gc_core::{HeldCascade, OwnerReference, Target};
use gc_graph::Uid;
use gc_threads::lock;
use serde_json::{Map, Value, json};

use super::lease::Lease;
use crate::cluster::{Cluster, send_in_parallel};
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
    cluster: &Cluster,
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
            lease.metadata("resourceVersion")
        } else {
            ""
        };
        changes.extend(added.clone());
        tries += 1;
        match annotate(cluster, &lease, version, &changes, false) {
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
    annotate(cluster, &lease, "", &added.into_iter().map(|(name, _)| (name, Value::Null)).collect(), false)?;
    Ok(RequestState::Withdrawn)
}

/// Sends `requests` as a server-side dry run.
pub(super) fn check_requests(cluster: &Cluster, lease: &Lease, requests: &[String]) -> Result<(), Failure> {
    Ok(annotate(cluster, lease, "", &annotations(lease, requests), true)?)
}

/// Gives each request a name that no other request has had.
fn annotations(lease: &Lease, requests: &[String]) -> Map<String, Value> {
    let name = |request: &str| digest(&format!("{request} {}", lease.metadata("resourceVersion")));
    requests
        .iter()
        .map(|it| (format!("{}{}", HeldCascade::REQUEST_PREFIX, name(it)), it.as_str().into()))
        .collect()
}

/// An empty `version` is no precondition.
fn annotate(
    cluster: &Cluster,
    lease: &Lease,
    version: &str,
    changes: &Map<String, Value>,
    is_dry_run: bool,
) -> Result<(), Error> {
    let mut metadata = json!({"uid": lease.metadata("uid"), "annotations": changes});
    if !version.is_empty() {
        metadata["resourceVersion"] = version.into();
    }
    patch(cluster, &lease.target, &metadata, is_dry_run)
}

/// A change to the owner references of one object.
pub(super) struct Edit {
    pub(super) target: Target,
    /// All references that the plan was made for.
    pub(super) before: Vec<OwnerReference>,
    /// The references to remove, each with the object that takes the owner's place, if any.
    pub(super) owners: Vec<(OwnerReference, Option<(Target, Uid)>)>,
}

impl Edit {
    /// The references after the change.
    pub(super) fn references(&self) -> Vec<OwnerReference> {
        self.apply_to(&self.before)
    }

    fn apply_to(&self, references: &[OwnerReference]) -> Vec<OwnerReference> {
        let mut after: Vec<OwnerReference> = Vec::new();
        for reference in references {
            match self.owners.iter().find(|(lost, _)| identity(lost) == identity(reference)) {
                None => after.push(reference.clone()),
                Some((_, Some((owner, uid))))
                    if !references.iter().chain(&after).any(|it| Uid::new(&it.uid) == *uid) =>
                {
                    let (api_version, uid) = (owner.resource.api_version(), uid.to_string());
                    after.push(OwnerReference { api_version, uid, ..reference.clone() });
                }
                Some(_) => {}
            }
        }
        after
    }
}

fn identity(reference: &OwnerReference) -> (&str, &str, Uid) {
    (&reference.kind, &reference.name, Uid::new(&reference.uid))
}

/// Sends the edits in parallel. If the server cannot be reached, the remaining edits are not tried and have no result.
pub(super) fn edit_all(
    cluster: &Cluster,
    edits: &BTreeMap<Uid, Edit>,
    is_dry_run: bool,
) -> BTreeMap<Uid, Result<(), Failure>> {
    let (results, is_unreachable) = (Mutex::new(BTreeMap::new()), AtomicBool::new(false));
    send_in_parallel(edits.iter().collect(), |(uid, edit)| {
        if !is_unreachable.load(Ordering::Relaxed) {
            let result = send_edit(cluster, uid, edit, is_dry_run);
            is_unreachable.fetch_or(
                matches!(result, Err(Failure::Request(Error::Transport { .. }))),
                Ordering::Relaxed,
            );
            lock(&results).insert(uid.clone(), result);
        }
    });
    std::mem::take(&mut lock(&results))
}

fn send_edit(cluster: &Cluster, uid: &Uid, edit: &Edit, is_dry_run: bool) -> Result<(), Failure> {
    let read = |Target { resource, namespace, name }: &Target| cluster.client.read(resource, namespace, name);
    let changed = |it: &Target, what: &str| Failure::Refused(format!("{} {what} in the meantime", shown(it)));
    for _ in 0..TRIES_MAX {
        let meta = read(&edit.target)?;
        if Uid::new(&meta.uid) != *uid || meta.being_deleted {
            return Err(changed(&edit.target, "was deleted"));
        }
        // A controller may have changed the status since the plan. Only a change of the owners voids the plan.
        if meta.malformed.is_some()
            || !meta.owner_references.iter().map(identity).eq(edit.before.iter().map(identity))
        {
            return Err(changed(&edit.target, "got other owners"));
        }
        // The preconditions of the patch do not cover the new owner, which would take the object along.
        for (owner, uid) in edit.owners.iter().filter_map(|(_, new)| new.as_ref()) {
            match read(owner) {
                Ok(now) if Uid::new(&now.uid) == *uid && !now.being_deleted => {}
                Err(error) if !matches!(&error, Error::Status(status) if status.code == 404) => {
                    return Err(error.into());
                }
                _ => return Err(changed(owner, "was deleted")),
            }
        }
        let references = edit.apply_to(&meta.owner_references);
        let metadata =
            json!({"uid": meta.uid, "resourceVersion": meta.resource_version, "ownerReferences": references});
        match patch(cluster, &edit.target, &metadata, is_dry_run) {
            Err(Error::Status(status)) if status.code == 409 => {}
            // The message of a webhook need not name the object.
            Err(Error::Status(status)) => {
                return Err(Failure::Other(format!(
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

fn patch(cluster: &Cluster, target: &Target, metadata: &Value, is_dry_run: bool) -> Result<(), Error> {
    let path = target.resource.path(&target.namespace, &target.name);
    let dry_run = if is_dry_run { "&dryRun=All" } else { "" };
    let sent = Writer::new(cluster.client.clone()).send_ok(&Request {
        method: Method::PATCH,
        path: &format!("{path}?fieldManager=kubectl-gc{dry_run}"),
        accept: "application/json",
        content_type: MERGE_PATCH,
        body: json!({"metadata": metadata}).to_string().as_bytes(),
        audit_id: "",
    });
    sent.map(drop)
}
