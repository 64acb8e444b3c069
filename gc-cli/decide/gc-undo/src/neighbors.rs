//! Finds what was deleted at about the same time as the chosen objects. Nothing links the files of one
//! `kubectl delete -f`, and nothing links an operator to what it deletes.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use gc_api::Reference;
use gc_deployers::Deployer;
use serde_json::Value;

use crate::contents::Contents;
use crate::deletion::are_close;
use crate::history::History;
use crate::links::Links;
use crate::record::Period;
use crate::record::Record;
use crate::source::{Brief, Scope, Wanted};

/// How long before the first chosen object, and after the last, a neighbor can have been deleted.
const MARGIN_S: i64 = 60;

/// An object is new if the API server can still remember its creation.
const NEW_S: i64 = 600;
/// Pods and workloads are smaller than this, but the records of Helm and bundles of files are not.
const LARGE_BYTES: usize = 32 << 10;
/// The manifests of many add-ons have roles here, beside their own namespace. A search of all would take too long.
const SYSTEM_NAMESPACE: &str = "kube-system";

/// The deletions near the chosen ones whose objects are still missing.
#[derive(Clone, Debug, Default)]
pub struct Neighbors {
    /// The objects that follow no other.
    pub roots: Vec<Record>,
    /// The roots and their followers.
    pub members: Vec<Record>,
    /// The namespaces that were deleted together with a chosen one. Each is an accident of its own, or none.
    pub namespaces: Vec<Record>,
    /// The roots that had deployed a chosen object, such as an Application of Argo CD.
    pub deployers: Vec<Record>,
    /// Whether a cluster-scoped root names a namespace of the chosen objects, as the binding of an operator does.
    pub serves_chosen: bool,
    /// The roots again, by the command that can have deleted them.
    pub(crate) commands: Vec<Vec<Record>>,
}

/// The deployers that the members name, and that are no members. The namespace is empty if it is unknown.
fn named_deployers(contents: &Contents) -> BTreeSet<Reference> {
    let objects =
        contents.members.values().filter(|member| member.owners.is_empty()).filter_map(Record::object);
    let mut named: BTreeSet<Reference> =
        objects.filter_map(|it| Some(Deployer::suspected(&it)?.reference())).collect();
    named.retain(|deployer| !contents.members.values().any(|member| is_deployer(deployer, member)));
    named
}

fn is_deployer(named: &Reference, record: &Record) -> bool {
    wanted(named).matches(record) && ["", &record.id.namespace].contains(&&*named.namespace)
}

fn wanted(deployer: &Reference) -> Wanted {
    let Reference { group, kind, name, .. } = deployer.clone();
    Wanted { group, kind, name, is_namespaced: true, namespace: String::new() }
}

/// Where the deployers of the members can have been deleted. They are usually in another namespace.
pub(crate) fn deployer_scope(contents: &Contents) -> Option<Scope> {
    let mut scope = Scope::of_namespace("");
    scope.kinds = named_deployers(contents).iter().map(wanted).collect();
    scope.words = scope.kinds.iter().map(|kind| kind.name.clone()).collect();
    (!scope.kinds.is_empty()).then_some(scope)
}

/// Where and when neighbors can have been deleted.
pub(crate) fn scope(contents: &Contents, history: &History) -> Scope {
    let members = contents.members();
    let homes = members.iter().map(|member| member.home()).filter(|home| !home.is_empty());
    let mut namespaces: BTreeSet<String> = homes.map(String::from).collect();
    if may_be_add_on(contents) {
        namespaces.insert(SYSTEM_NAMESPACE.into());
    }
    let mut scope = Scope::of_namespaces(namespaces);
    // Only the search has the exact time of a member.
    let searched = members.iter().filter_map(|member| history.found.records.get(&member.uid));
    let trashed = members.iter().copied().filter(|member| member.trashed_s.is_some());
    let periods: Vec<Period> = searched.chain(trashed).map(|member| history.period(member)).collect();
    scope.from_s = periods.iter().map(|period| period.earliest_s).min().unwrap_or(0) - MARGIN_S;
    scope.to_s = periods.iter().map(|period| period.latest_s).max().unwrap_or(history.now_s) + MARGIN_S;
    scope
}

/// The members that the search for neighbors should not read again, the largest first. No object with the name of a
/// member is offered, but a small member is cheap, and tells when the deletion has ended.
pub(crate) fn large_members(contents: &Contents) -> Vec<Reference> {
    let mut large = contents.members();
    large.retain(|member| LARGE_BYTES <= member.bytes());
    large.sort_by_key(|member| Reverse(member.bytes()));
    large.into_iter().map(|member| member.id.clone()).collect()
}

/// Allows a brief search around the `only` chosen object, if all that went with it was in its namespace.
pub(crate) fn brief(only: &Record, contents: &Contents, history: &History, from_s: i64) -> Option<Brief> {
    let namespace = &only.id.namespace;
    let is_local = contents.members.values().all(|member| member.id.namespace == *namespace);
    if namespace.is_empty() || !is_local || only.release.is_some() {
        return None;
    }
    let clock = &history.found.clock;
    let start = clock.version_before(from_s);
    // The objects of one manifest are created together, so the neighbors of a new object are new too.
    let created_s =
        only.created_s.filter(|created_s| from_s < *created_s && history.now_s - created_s < NEW_S);
    let created = created_s.map(|created_s| clock.version_before(created_s + 1).min(only.before()));
    Some(Brief { start, sample: created.map_or(start, |created| created.midpoint(only.before())) })
}

/// `declined` are the UIDs of the roots that the user has seen in the list, and has not chosen.
pub(crate) fn find(contents: &Contents, history: &History, declined: &BTreeSet<String>) -> Neighbors {
    let scope = scope(contents, history);
    let homes: BTreeSet<&str> = contents.members.values().map(Record::home).collect();
    let chosen_names: BTreeSet<_> = contents.members.values().map(|member| &member.id).collect();
    let is_missing = |it: &Record| !it.is_recreated && !chosen_names.contains(&it.id);
    let is_add_on = may_be_add_on(contents);
    let is_part = |it: &Record| is_add_on && it.id.namespace == SYSTEM_NAMESPACE;
    let is_candidate = |record: &Record| {
        let period = history.period(record);
        let is_in_time = scope.from_s <= period.latest_s && period.earliest_s <= scope.to_s;
        let is_in_place = record.id.namespace.is_empty() || homes.contains(record.home()) || is_part(record);
        is_in_time && !record.is_routine && is_in_place
    };

    let mut neighbors = Neighbors::default();
    let mut names = BTreeSet::new();
    for deletion in history.deletions_of(&is_candidate) {
        // A cluster-scoped object counts only if it can be of the same command as something that does.
        let is_related = deletion.roots.iter().any(|root| {
            let is_at_home = !root.home().is_empty() && homes.contains(root.home());
            contents.members.contains_key(&root.uid) || is_at_home || is_part(root)
        });
        let mut roots = Vec::new();
        for &root in deletion.roots.iter().filter(|root| is_missing(root) && !declined.contains(&root.uid)) {
            if root.is_core("Namespace") && !homes.contains(root.home()) {
                if went_with_namespace(root, contents, history) {
                    neighbors.namespaces.push(root.clone());
                }
            } else if is_related && is_offered(root) && !names.contains(&root.id) {
                // The deletions come newest first, and only one object of a name can come back.
                names.insert(&root.id);
                roots.push(root.clone());
            }
        }
        if !roots.is_empty() {
            neighbors.roots.extend(roots.iter().cloned());
            neighbors.commands.push(roots);
        }
    }
    // These belong to the chosen objects by their contents, so they need not be of the same command.
    let mut deleted = Vec::from_iter(history.found.records.values().filter(|it| it.deleted_by.is_some()));
    deleted.retain(|it| is_missing(it) && !declined.contains(&it.uid));
    deleted.sort_by_key(|record| Reverse(record.deleted_by));
    let named = named_deployers(contents);
    let deployers =
        named.iter().filter_map(|named| deleted.iter().copied().find(|it| is_deployer(named, it)));
    let deployers: Vec<&Record> = deployers.collect();
    deleted
        .retain(|it| it.home().is_empty() && is_offered(it) && scope.from_s <= history.period(it).latest_s);
    let parts = cluster_scoped_parts(&deleted, &homes);
    neighbors.deployers = deployers.iter().copied().cloned().collect();
    neighbors.serves_chosen = !parts.is_empty();
    for root in deployers.into_iter().chain(parts) {
        if names.insert(&root.id) {
            neighbors.roots.push(root.clone());
            neighbors.commands.push(vec![root.clone()]);
        }
    }
    let members = Links::new(&history.found.records).members(neighbors.roots.iter().map(|root| &*root.uid));
    neighbors.members = members.into_iter().filter(|member| is_missing(member)).cloned().collect();
    neighbors
}

/// Those of the `deleted` objects that refer to one of the `homes`, such as bindings and webhooks, and their roles.
fn cluster_scoped_parts<'a>(deleted: &[&'a Record], homes: &BTreeSet<&str>) -> Vec<&'a Record> {
    let mut parts = Vec::new();
    for &record in deleted.iter().filter(|record| !record.is_routine) {
        let Some(object) = record.object().filter(|object| refers_to(object, homes)) else { continue };
        let role = &object["roleRef"];
        parts.push(record);
        parts.extend(deleted.iter().find(|it| role["kind"] == it.id.kind && role["name"] == it.id.name));
    }
    parts
}

fn refers_to(value: &Value, namespaces: &BTreeSet<&str>) -> bool {
    let fields = value.as_object().into_iter().flat_map(|fields| fields.values());
    let mut children = fields.chain(value.as_array().into_iter().flatten());
    value["namespace"].as_str().is_some_and(|name| !name.is_empty() && namespaces.contains(name))
        || children.any(|child| refers_to(child, namespaces))
}

/// Only a chosen namespace or cluster-scoped object makes it likely that a whole installation was deleted.
fn may_be_add_on(contents: &Contents) -> bool {
    contents
        .members
        .values()
        .any(|member| member.id.namespace.is_empty() && !member.is_core("PersistentVolume"))
}

/// Whether one command can have deleted `other` and a chosen namespace.
fn went_with_namespace(other: &Record, contents: &Contents, history: &History) -> bool {
    let period = history.period(other);
    let chosen = contents.members.values().filter(|member| member.is_core("Namespace"));
    chosen.map(|it| history.period(it)).any(|chosen| are_close(chosen, period) && are_close(period, chosen))
}

/// A volume comes back with its claim, and a node registers itself.
fn is_offered(root: &Record) -> bool {
    !root.is_incidental
        && !root.is_core("PersistentVolume")
        && !root.is_core("Node")
        && root.id.kind != "VolumeSnapshotContent"
}
