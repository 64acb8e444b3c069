//! Deletes a Deployment, a DaemonSet and a StatefulSet whose pods run, with each propagation policy.

use gc_client::Propagation;
use serde_json::{Value, json};

use crate::e2e::object::{Object, State};
use crate::e2e::scenarios::node::site::Site;
use crate::support::failure::{Doing, Result, ensure};
use crate::support::json::{ValueExt, is_ready};
use crate::support::kinds;

/// A workload with one running pod.
struct Workload {
    owner: Object,
    /// The ReplicaSet or the ControllerRevision.
    revision: Object,
    pod: Object,
}

pub fn delete_with_each_policy(site: &Site<'_>) -> Result<()> {
    let orphans = start_and_delete(site, Propagation::Orphan)?;
    orphans.iter().try_for_each(|workload| site.gone(&workload.owner))?;

    for Workload { owner, revision, pod } in &start_and_delete(site, Propagation::Background)? {
        site.terminating(pod)?;
        site.gone(owner)?;
        site.gone(revision)?;
        site.end(pod)?;
    }

    let waiting = start_and_delete(site, Propagation::Foreground)?;
    waiting.iter().try_for_each(|workload| site.terminating(&workload.pod))?;
    for workload @ Workload { owner, revision, pod } in &waiting {
        check_is_listed(site, workload)?;
        let state = State::of(&site.read(owner)?);
        ensure(state.has("foregroundDeletion"), || format!("{owner} does not wait for {pod}: {state}"))?;
        site.end(pod)?;
        site.gone(revision)?;
        site.gone(owner)?;
    }

    // The other deletions have shown that the collector is past these objects.
    orphans.iter().try_for_each(|workload| check_is_orphaned(site, workload))?;
    orphans.iter().try_for_each(|workload| remove_orphans(site, workload))
}

fn start_and_delete(site: &Site<'_>, policy: Propagation) -> Result<Vec<Workload>> {
    let mut owners = Vec::new();
    for (resource, revisions) in [
        (kinds::deployment(), kinds::replica_set()),
        (kinds::daemon_set(), kinds::controller_revision()),
        (kinds::stateful_set(), kinds::controller_revision()),
    ] {
        let name = format!("{policy:?}-{}", resource.kind).to_lowercase();
        owners.push((site.create(&resource, &site.workload(&resource, &name))?, revisions));
    }
    let mut workloads = Vec::new();
    for (owner, revisions) in owners {
        let pod = site.running_pod(&owner.name)?;
        let listed = site.api().list(&revisions.path(site.namespace, ""))?;
        let revision = listed.iter().find(|it| State::of(it).is_owned_by(&[&owner]));
        let revision = revision.ok_or("none").doing(|| format!("the {} of {owner}", revisions.kind))?;
        workloads.push(Workload { revision: site.object(&revisions, revision), owner, pod });
    }
    for workload in &workloads {
        site.api().delete(&workload.owner.path, policy)?;
    }
    Ok(workloads)
}

/// `kubectl gc deleted` must find gc-daemon's pod, and name a pod that is still in its grace period.
fn check_is_listed(site: &Site<'_>, Workload { owner, pod, .. }: &Workload) -> Result<()> {
    let text = site.gc(&format!("deleted --because {} -o json", owner.uid))?;
    let answer: Value = serde_json::from_str(&text).doing(|| format!("kubectl gc deleted: {text}"))?;
    let is_pod = |it: &Value| it["uid"] == pod.uid && it["cause"] == owner.uid && it["isTerminating"] == true;
    ensure(answer["objects"].elements().any(is_pod), || {
        format!("kubectl gc deleted does not list {pod} as terminating because of {owner}:\n{text}")
    })
}

fn check_is_orphaned(site: &Site<'_>, Workload { owner, revision, pod }: &Workload) -> Result<()> {
    for object in [revision, pod] {
        let state = State::of(&site.read(object)?);
        ensure(!state.being_deleted, || format!("WRONG DELETE: {object} is {state}"))?;
        ensure(!state.owners.contains(&owner.uid), || format!("{object} still names {owner}"))?;
    }
    ensure(is_ready(&site.read(pod)?), || format!("{pod} no longer runs"))
}

/// Ends the pod, because a deleted namespace would leave it running during the later scenarios.
fn remove_orphans(site: &Site<'_>, Workload { revision, pod, .. }: &Workload) -> Result<()> {
    site.api().delete(&revision.path, Propagation::Background)?;
    site.api().delete_with(&pod.path, &json!({ "apiVersion": "v1", "kind": "DeleteOptions" }))?;
    site.end(pod)
}
