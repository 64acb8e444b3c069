//! A controller for which no workload is proven. That alone proves little: it can run elsewhere, or have lost its role.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use super::clues::Clues;
use super::identify::{Examiner, is_helper};
use super::judge::Judge;
use super::lease;
use super::permissions::{Grant, Permissions};
use super::workloads::{Workloads, service_account};
use crate::facts::Facts;
use crate::finding::{Proof, Standing, State, Unread};
use crate::signs::writers;
use crate::time::{PROMPT_S, REACTION_S};

/// The standing, and whether it is certain.
pub(super) fn standing(
    judge: &Judge<'_>,
    examiner: &Examiner<'_>,
    workloads: &Workloads<'_>,
    finalizer: &str,
    object: &Value,
    has_candidates: bool,
) -> (Standing, bool) {
    let Judge { facts, clues, .. } = judge;
    let find = |leases: &[&Value], is_held: bool| {
        leases.iter().find(|it| lease::is_held(facts, it) == Some(is_held)).map(|it| lease::proof(facts, it))
    };
    if let Some(held) = find(&clues.own_leases, true) {
        return (Standing::new(State::Healthy, held), true);
    }
    let related = if clues.has_names() { &[] } else { clues.related_leases.as_slice() };
    let added = match writers::adder(object, finalizer) {
        Some(tool) if writers::is_tool(&tool) => Proof::AddedByTool(tool),
        manager => Proof::AddedBy(manager.filter(|it| it != writers::UNNAMED)),
    };
    let unknown = |proof: Proof| (Standing::new(State::Unknown, proof), false);
    if let Some(missing) = workloads.missing {
        return match find(&clues.own_leases, false) {
            Some(expired) => (Standing::new(State::NotRunning, expired), true),
            None => unknown(Proof::Unread(missing, Unread::Workloads).and(added)),
        };
    }
    if has_candidates {
        return match find(&clues.own_leases, false) {
            Some(expired) => (Standing::new(State::Gone, Proof::Unproven.and(expired)), true),
            None => unknown(added.and(Proof::Unproven)),
        };
    }
    let resource = judge.access.map(|(kind, _)| kind.resource()).filter(|_| clues.is_of_kind);
    let expected = match (clues.entry.and_then(|it| it.workloads().next()), resource) {
        _ if !clues.container.is_empty() => Some(Proof::NoSidecar(clues.container)),
        (Some(name), _)
            if clues.overruling_manager().is_none() && workloads.all.iter().all(|it| it.name() != name) =>
        {
            Some(Proof::NoWorkloadNamed(name))
        }
        (_, resource) => resource.map(Proof::NoWorkloadMayUpdate),
    };
    let (is_expected, mut absent) = (expected.is_some(), expected.unwrap_or(added.and(Proof::NoWorkload)));
    if let Some(held) = find(related, true) {
        return unknown(absent.but(held));
    }
    let (other, left) =
        judge.access.map(|(_, it)| other_users(facts, clues, &workloads.all, it)).unwrap_or_default();
    let has_left = left.is_some();
    absent = left.into_iter().fold(absent, Proof::and);
    let may_run_outside = clues.entry.is_some_and(|it| it.may_run_outside());
    match (find(&clues.own_leases, false).or_else(|| find(related, false)), other) {
        (Some(expired), _) => (Standing::new(State::Gone, absent.and(expired)), true),
        (None, None)
            if !has_left
                && (may_run_outside || !is_expected)
                && let Some(workload) = deleted_with(facts, examiner, object) =>
        {
            (Standing::new(State::Gone, absent.and(Proof::DeletedToo(workload))), false)
        }
        _ if may_run_outside && !has_left => unknown(absent.but(Proof::MayRunOutside)),
        _ if !is_expected && !has_left => unknown(absent),
        (None, Some(other)) => unknown(absent.but(Proof::MayUpdate(other))),
        (None, None) => (Standing::new(State::Gone, absent), false),
    }
}

/// A workload that looks like the controller, and that was deleted together with `object`.
fn deleted_with(facts: &Facts, examiner: &Examiner<'_>, object: &Value) -> Option<ObjectId> {
    let deleted_s = object.deleted_s().filter(|it| PROMPT_S <= facts.since(*it))?;
    let deleted = facts.workloads_deleted_around(deleted_s, REACTION_S);
    let proven = deleted.iter().find(|workload| examiner.prove(workload).is_some());
    let found = proven.or_else(|| deleted.iter().find(|workload| examiner.suspect(workload).is_some()));
    found.map(|workload| ObjectId::of(workload))
}

/// A workload or a pod that has the role of the controller but another name, and a binding of that role that nothing
/// uses any more.
fn other_users(
    facts: &Facts,
    clues: &Clues<'_>,
    workloads: &[&Value],
    permissions: &Permissions<'_>,
) -> (Option<ObjectId>, Option<Proof>) {
    let other = if clues.is_of_kind {
        let key = format!("workloads with a role for {} {}", clues.id.api_version, clues.id.kind);
        let with_role =
            facts.filter_once(key, workloads, |it| !is_helper(it) && permissions.dedicated(it).is_some());
        with_role.first().map(|it| ObjectId::of(it))
    } else {
        None
    };
    let is_used =
        |account: (&str, &str)| workloads.iter().any(|it| (it.namespace(), service_account(it)) == account);
    let is_named = |name: &str| clues.entry.is_some_and(|it| it.is_workload(name));
    let by_role = permissions.accounts(Grant::Group).filter(|_| clues.is_of_kind);
    let by_name = permissions.accounts(Grant::Everything).filter(|(_, (_, name))| is_named(name));
    // Kubernetes' own controllers have service accounts, but no pods that use them.
    let accounts = by_name
        .chain(by_role)
        .filter(|(binding, it)| !is_used(*it) && !binding.name().starts_with("system:"));
    let mut left = None;
    for (binding, (namespace, account)) in accounts {
        let Ok(pods) = facts.list("pods", namespace) else { continue };
        let runs = |it: &&Value| {
            it.text("spec.serviceAccountName") == account
                && it.text("status.phase") == "Running"
                && !it.is_terminating()
        };
        match pods.iter().find(runs) {
            Some(pod) => return (other.or(Some(ObjectId::of(pod))), None),
            None => {
                let (binding, namespace, account) = (ObjectId::of(binding), namespace.into(), account.into());
                left.get_or_insert(Proof::LeftBinding { binding, namespace, account });
            }
        }
    }
    (other, left)
}
