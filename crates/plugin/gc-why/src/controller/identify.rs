//! Decides whether a workload is the controller of a finalizer.
//!
//! A proof is enough. Otherwise two hints make it probable, and three certain.

use serde_json::Value;

use super::clues::{Clues, is_telling};
use super::lease::holder;
use super::permissions::{Grant, Permissions};
use super::service::is_behind;
use super::workloads::{containers, image_name, is_holder, program};
use crate::json::Json;
use crate::words::distinctive;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Proof {
    /// The table of finalizers has its name.
    InTable,
    HoldsOwnLease,
    NamedAfterInstaller,
    /// It is named like the field manager. A name can be a coincidence, so certainty needs a hint too.
    IsManager,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Hint {
    MayUpdate,
    RoleNamesGroup,
    RoleNamesStatus,
    /// The finalizer is on an object of another program, and the role names the finalizer's domain as an API group.
    RoleNamesDomain,
    HoldsRelatedLease,
    SharesWord,
    /// It shares a word, and has one such as "operator".
    NamedLikeController,
    /// A container or an image has a name of the table.
    Renamed,
}

/// How well a workload fits. The fields are compared in their order, and greater is better.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Fit {
    proofs: usize,
    is_no_helper: bool,
    hints: usize,
    /// The providers of one family share their roles, and differ in one word of the API group.
    words: usize,
    /// It reports events, serves a webhook of the domain, or starts a program that is named like the field manager.
    activities: usize,
    pub(super) is_certain: bool,
}

/// `None` unless the workload is probably the controller.
pub(super) fn fit(clues: &Clues<'_>, workload: &Value, permissions: Option<&Permissions<'_>>) -> Option<Fit> {
    let has_container =
        |it: &Value| it.text("name").contains(clues.container) || image_name(it).contains(clues.container);
    if is_operand(clues, workload)
        || !(clues.container.is_empty() || containers(workload).iter().any(has_container))
    {
        return None;
    }
    if clues.overruling_manager().is_some_and(|manager| !resembles(workload, manager)) {
        return None;
    }
    let (proofs, words) = (proofs(clues, workload), clues.shared_words(workload));
    let is_helper = is_helper(workload) && !proofs.contains(&Proof::InTable);
    let hints = hints(clues, workload, permissions, is_helper);
    let may_not_update = permissions.filter(|_| !hints.contains(&Hint::MayUpdate));
    let serves_others = may_not_update.is_some_and(|it| {
        it.serves_other_group(workload, &clues.group) && it.without_role(workload).is_empty()
    });
    let is_known = proofs.contains(&Proof::InTable) || proofs.contains(&Proof::HoldsOwnLease);
    // Operators of one vendor share words and domains, but not their permissions.
    let is_sibling = may_not_update.is_some() && words < clues.words.len().min(2);
    let is_other_driver = !clues.container.is_empty() && words < clues.words.len().saturating_sub(1).max(1);
    let has_other_name = clues.has_names() && !hints.contains(&Hint::Renamed);
    // A helper often shares the service account and the words of its controller.
    let shared = if is_helper { 2 } else { 0 };
    let is_probable = match proofs[..] {
        [] => 2 + shared <= hints.len() && !is_sibling && !is_other_driver && !has_other_name,
        [Proof::IsManager] => !is_helper || !hints.is_empty(),
        _ => true,
    };
    let is_certain = match proofs[..] {
        [] => 3 + shared <= hints.len(),
        [Proof::IsManager] => shared < hints.len(),
        _ => true,
    };
    let activities = [
        clues.reporters.iter().any(|it| is_program(workload, it)),
        clues.services.iter().any(|it| is_behind(it, workload)),
        clues.manager.as_deref().is_some_and(|it| starts(workload, it)),
    ];
    let activities = activities.into_iter().filter(|it| *it).count();
    let fit = Fit {
        proofs: proofs.len(),
        is_no_helper: !is_helper,
        hints: hints.len(),
        words,
        activities,
        is_certain,
    };
    (is_probable && (is_known || !serves_others)).then_some(fit)
}

/// A workload that the object owns is what the operator operates.
pub(super) fn is_operand(clues: &Clues<'_>, workload: &Value) -> bool {
    workload.items("metadata.ownerReferences").iter().any(|it| it["uid"] == clues.id.uid.as_str())
}

fn proofs(clues: &Clues<'_>, workload: &Value) -> Vec<Proof> {
    // The sidecars of all drivers are the same program.
    let manager = clues.manager.as_deref().filter(|_| clues.container.is_empty());
    those([
        (Proof::InTable, clues.entry.is_some_and(|it| it.is_workload(workload.name()))),
        (Proof::HoldsOwnLease, holds(workload, &clues.own_leases)),
        (Proof::NamedAfterInstaller, clues.installer == Some(workload.name())),
        (Proof::IsManager, manager.is_some_and(|it| is_program(workload, it))),
    ])
}

fn hints(
    clues: &Clues<'_>,
    workload: &Value,
    permissions: Option<&Permissions<'_>>,
    is_helper: bool,
) -> Vec<Hint> {
    let grant = permissions.and_then(|it| it.anywhere(workload));
    let shares_word = 0 < clues.shared_words(workload);
    // A renamed workload keeps the names of its container and image. A role alone can be there to be passed on.
    let is_named = |it: &Value| {
        clues
            .entry
            .is_some_and(|entry| entry.is_workload(it.text("name")) || entry.is_workload(image_name(it)))
    };
    let is_renamed = !is_helper && grant.is_some() && containers(workload).iter().any(is_named);
    let has_title = is_titled(workload.name()) || !clues.container.is_empty();
    those([
        (Hint::MayUpdate, grant.is_some()),
        (Hint::RoleNamesGroup, clues.is_of_kind && Some(Grant::Group) <= grant),
        (Hint::RoleNamesStatus, clues.is_of_kind && grant == Some(Grant::Subresource)),
        (
            Hint::RoleNamesDomain,
            clues.group != clues.id.group()
                && permissions.is_some_and(|it| it.names_group(workload, &clues.group)),
        ),
        (Hint::HoldsRelatedLease, holds(workload, &clues.related_leases)),
        (Hint::SharesWord, shares_word),
        (Hint::NamedLikeController, shares_word && has_title && !clues.has_names()),
        (Hint::Renamed, clues.container.is_empty() && is_renamed),
    ])
}

fn those<T>(all: impl IntoIterator<Item = (T, bool)>) -> Vec<T> {
    all.into_iter().filter_map(|(it, holds)| holds.then_some(it)).collect()
}

fn holds(workload: &Value, leases: &[&Value]) -> bool {
    leases.iter().any(|it| is_holder(workload, holder(it)))
}

pub(super) fn is_titled(name: &str) -> bool {
    ["operator", "controller", "manager", "provider"].iter().any(|it| name.contains(it))
}

/// Words in the names of workloads that accompany a controller, and often share its service account.
const HELPERS: [&str; 14] = [
    "webhook",
    "webhooks",
    "cainjector",
    "admission",
    "server",
    "apiserver",
    "api",
    "ui",
    "dashboard",
    "exporter",
    "metrics",
    "console",
    "notifications",
    "rbac",
];

pub(super) fn is_helper(workload: &Value) -> bool {
    workload.name().split('-').any(|word| HELPERS.contains(&word))
}

/// What ties an object to one of several copies of its controller: the value of a label, such as a shard's key, in
/// the name of the workload, or else the same namespace.
pub(super) fn affinity(object: &Value, workload: &Value) -> (usize, bool) {
    let name = format!("-{}-", workload.name());
    let marks = object.entries("metadata.labels").chain(object.entries("metadata.annotations"));
    let marks = marks.filter(|(key, _)| key.contains('/') && !key.contains("kubernetes.io/"));
    (
        marks.filter(|(_, it)| name.contains(&format!("-{}-", it.text("")))).count(),
        workload.namespace() == object.namespace(),
    )
}

/// Whether a field manager or the source of an event has the name of a workload or of its program.
pub(super) fn is_program(workload: &Value, name: &str) -> bool {
    let name = name.to_lowercase();
    let is_named = workload.name() == name || workload.name().ends_with(&format!("-{name}"));
    is_telling(&name) && (is_named || starts(workload, &name))
}

/// Whether a word of `name` is in the name of the workload, of an image or of a program.
fn resembles(workload: &Value, name: &str) -> bool {
    let programs = containers(workload).iter().flat_map(|it| [it.text("image"), program(it)]);
    let own: Vec<&str> = programs.chain([workload.name()]).collect();
    distinctive(name).any(|word| own.iter().any(|it| it.contains(&word)))
}

/// Whether a container of the workload starts a program of this name.
fn starts(workload: &Value, name: &str) -> bool {
    containers(workload).iter().any(|it| program(it) == name || image_name(it) == name)
}
