//! Liveness checks, which run after all faults have ended and the collector is idle: nothing that should have been
//! deleted is left, and the graph matches the server.

use std::collections::BTreeSet;

use gc_api::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER};
use gc_client::OwnerReference;
use gc_graph::{Graph, Uid};
use hashbrown::HashSet;

use super::collector::Collector;
use super::kinds::{JOB, KINDS, all_kinds};
use super::left_alone::LeftAlone;
use super::link::Link;
use super::truth::{Check, Object, Owner, Truth, Violation, show_reference};
use super::{job_truth, malformed};
use crate::sim::{Resource, built_in};

pub(super) fn check(collector: &Collector, link: &Link) -> Result<(), Violation> {
    let held = held(&link.truth);
    for object in link.truth.objects.values() {
        check_object(&link.truth, object, &held, &collector.left_alone)?;
        check_expired(&link.truth, object)?;
    }
    check_graph(collector, &link.truth)?;
    check_virtual(collector, &link.truth)
}

/// Checks that the collector was right to leave `object` in place. All its owners must exist and must not be in
/// foreground or Orphan deletion, unless one of the following applies to `object`:
///
/// - It has a finalizer of another controller, and is being deleted.
/// - It is malformed (S9), so the collector does not change it.
/// - A malformed object blocks its Orphan deletion, or that of one of its owners.
/// - It has an owner reference that can never be resolved (D6) or whose kind is not served (D7).
/// - It is in foreground deletion, and one of its blocking dependents stays for one of these reasons. Objects that only
///   block each other in a cycle must be deleted.
/// - Its reference to an existing owner was rewritten, or came during the owner's foreground deletion; see [`LeftAlone`].
fn check_object(
    truth: &Truth,
    object: &Object,
    held: &BTreeSet<&str>,
    left_alone: &LeftAlone,
) -> Result<(), Violation> {
    if object.is_malformed {
        return Ok(());
    }
    if object.meta.being_deleted {
        return check_deleting(truth, object, held);
    }
    let owners: Vec<(Owner, String)> = (object.meta.owner_references.iter())
        .map(|r| (left_alone.owner(truth, object, r), show_reference(r)))
        .collect();
    let is_kept = |owner: &OwnerReference| malformed::blocks_orphaning(truth, &owner.uid);
    let has_kept_owner = owners.iter().any(|&(owner, _)| owner == Owner::Orphaning)
        && object.meta.owner_references.iter().any(is_kept);
    if owners.is_empty() || has_kept_owner || owners.iter().any(|&(owner, _)| is_unknown(owner)) {
        return Ok(());
    }
    if owners.iter().all(|(owner, _)| *owner != Owner::Solid) {
        let orphaned = object.meta.owner_references.iter().any(|r| truth.was_orphaned(&r.uid));
        let check = if orphaned { Check::ReferenceLeft } else { Check::NotCollected };
        return check.fail(format!("{} is left; its owners: {owners:?}", object.show()));
    }
    if owners.iter().any(|(owner, _)| *owner != Owner::Solid) {
        return Check::ReferenceLeft.fail(format!("{} has {owners:?}", object.show()));
    }
    Ok(())
}

/// Fails if the object is a finished Job that has a TTL and is not being deleted. This check runs only after all TTLs
/// have expired.
fn check_expired(truth: &Truth, object: &Object) -> Result<(), Violation> {
    if object.kind != &JOB || object.meta.being_deleted {
        return Ok(());
    }
    let job = truth.jobs.version(&object.meta.uid, &object.meta.resource_version);
    match job.and_then(job_truth::due_ms) {
        Some(_) => Check::ExpiredLeft.fail(object.show()),
        None => Ok(()),
    }
}

/// Whether the owner cannot be looked up, because its kind is not served or the reference is unresolvable.
fn is_unknown(owner: Owner) -> bool {
    matches!(owner, Owner::NotServed | Owner::AbsentUnserved | Owner::Unresolvable)
}

fn has_unknown_owner(truth: &Truth, object: &Object) -> bool {
    object.meta.owner_references.iter().any(|r| is_unknown(truth.owner(&object.meta.namespace, r)))
}

/// The UIDs of objects that may legitimately be stuck. Such an object has another controller's finalizer, or must not
/// be changed by the collector, or is in foreground deletion and waits for another stuck object.
fn held(truth: &Truth) -> BTreeSet<&str> {
    let is_left_alone = |o: &Object| {
        let is_kept = o.is_orphaning() && malformed::blocks_orphaning(truth, &o.meta.uid);
        o.is_malformed || is_kept || (!o.meta.being_deleted && has_unknown_owner(truth, o))
    };
    let is_ours = |finalizer: &String| finalizer == FOREGROUND_FINALIZER || finalizer == ORPHAN_FINALIZER;
    let is_foreign = |o: &Object| o.meta.being_deleted && !o.meta.finalizers.iter().all(is_ours);
    let objects = || truth.objects.values();
    let mut to_do: Vec<&Object> = objects().filter(|o| is_left_alone(o) || is_foreign(o)).collect();
    let mut held = BTreeSet::new();
    while let Some(next) = to_do.pop() {
        if held.insert(next.meta.uid.as_str()) {
            to_do.extend(objects().filter(|o| o.is_waiting() && next.blocks(&o.meta.uid)));
        }
    }
    held
}

fn check_deleting(truth: &Truth, object: &Object, held: &BTreeSet<&str>) -> Result<(), Violation> {
    if object.has(ORPHAN_FINALIZER) && !malformed::blocks_orphaning(truth, &object.meta.uid) {
        return Check::FinalizerLeft.fail(format!("{} still has orphan", object.show()));
    }
    if object.is_waiting() && !held.contains(object.meta.uid.as_str()) {
        let what =
            format!("{} still has foregroundDeletion, and nothing that is held blocks it", object.show());
        return Check::FinalizerLeft.fail(what);
    }
    Ok(())
}

fn check_graph(collector: &Collector, truth: &Truth) -> Result<(), Violation> {
    let state = collector.state();
    let graph = state.graph();
    graph.check_invariants().map_err(|problem| Violation::new(Check::Graph, problem))?;
    for object in truth.objects.values() {
        if let Some(problem) = differs(graph, object) {
            return Check::Graph.fail(format!("{}: {problem}", object.show()));
        }
    }
    // Skip the nodes of CustomResourceDefinitions, because `truth` has only the simulated kinds.
    for node in graph.nodes().filter(|node| all_kinds().any(|kind| kind.kind == node.kind())) {
        let uid = node.uid().to_string();
        if !node.is_virtual() && !truth.objects.contains_key(&uid) {
            return Check::Graph.fail(format!("{uid} is not on the server"));
        }
    }
    Ok(())
}

fn differs(graph: &Graph, object: &Object) -> Option<String> {
    let Some(node) = graph.get(&Uid::new(&object.meta.uid)) else {
        return Some("not in the graph".into());
    };
    let meta = &object.meta;
    let same_place = node.kind() == object.kind.kind
        && node.api_version() == object.kind.preferred()
        && node.namespace() == meta.namespace
        && node.name() == meta.name;
    let same_flags = node.is_being_deleted() == meta.being_deleted
        && node.is_in_foreground_deletion() == object.is_waiting()
        && node.is_orphaning() == object.is_orphaning();
    let references: Vec<OwnerReference> = node.owner_references().collect();
    // Normalize `false` to unset, because the graph does not distinguish them.
    let expected: Vec<OwnerReference> = (meta.owner_references.iter())
        .map(|r| OwnerReference {
            controller: r.controller.filter(|is_set| *is_set),
            block_owner_deletion: r.block_owner_deletion.filter(|is_set| *is_set),
            ..r.clone()
        })
        .collect();
    if node.is_virtual() {
        return Some("virtual in the graph".into());
    }
    if node.version().to_string() != meta.resource_version {
        return Some(format!("v{} in the graph, v{} on the server", node.version(), meta.resource_version));
    }
    (!same_place || !same_flags || references != expected)
        .then(|| format!("the graph has {} {references:?}", node.coordinate()))
}

/// Checks that the graph has not leaked virtual nodes (placeholders for unobserved owners). A virtual node may remain
/// if all its dependents are being deleted. It may also remain if one of its dependents is malformed or has an owner
/// that cannot be looked up.
fn check_virtual(collector: &Collector, truth: &Truth) -> Result<(), Violation> {
    for node in collector.state().graph().nodes().filter(|node| node.is_virtual()) {
        let uid = node.uid().to_string();
        let is_unresolvable = |o: &Object| o.is_malformed || has_unknown_owner(truth, o);
        let mut namers = truth.objects.values().filter(|o| o.names(&uid));
        if !namers.clone().any(is_unresolvable) && !namers.all(|o| o.meta.being_deleted) {
            return Check::VirtualLeft.fail(node.coordinate().to_string());
        }
    }
    Ok(())
}

/// The resources that the collector does not watch: all built-in resources except the simulated kinds. Jobs are watched
/// only with `has_jobs`, and CustomResourceDefinitions only with `has_definitions`.
pub(super) fn ignored(has_jobs: bool, has_definitions: bool) -> HashSet<(String, String)> {
    let is_ours = |r: &Resource| {
        let mut kinds = KINDS.iter().chain(has_jobs.then_some(&JOB));
        kinds.any(|kind| kind.group == r.group && kind.plural == r.plural)
            || has_definitions && r.plural == "customresourcedefinitions"
    };
    let others = built_in().into_iter().filter(|r| !is_ours(r));
    others.map(|r| (r.group.clone(), r.plural.clone())).collect()
}
