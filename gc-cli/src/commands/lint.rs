//! `kubectl gc lint`: mistakes in owner references, in a cluster or in manifests that are not applied yet.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::Path;

use gc_api::ObjectExt;
use gc_client::{ApiResource, ObjectMeta, OwnerReference};
use gc_core::owner::{self, validate};
use gc_graph::{Node, OwnerState, Uid, group_of};
use gc_print::Command;
use gc_why_client::{OwnerState as Resolution, describe_owner_elsewhere};
use serde_json::{Value, json};

use crate::args::{Format, Objects, SelectorFlags};
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;
use crate::output::json;
use crate::output::report::Report;
use crate::output::text::{name, node_name};
use crate::select::manifests::{self, Manifest};
use crate::select::selector::{self, select};

/// A mistake in an owner reference. docs/kubectl-gc.md explains each `code`, whose meaning never changes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Problem {
    pub(crate) code: &'static str,
    pub(crate) text: String,
}

/// Prints all mistakes in the manifests, in the selected objects, or in the whole cluster. Returns whether there are
/// any.
pub(crate) fn lint(
    cluster: &mut ClusterView,
    words: &[OsString],
    flags: &SelectorFlags,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let mut flags = flags.clone();
    let words = object_words(cluster, words, &flags).unwrap_or_else(|| {
        flags.filename.splice(0..0, words.iter().cloned());
        Vec::new()
    });
    let has_files = flags.has_manifests() && words.is_empty();
    let mut linted: Vec<(Uid, String)> = Vec::new();
    let mut uids_in_files = BTreeSet::new();
    if has_files {
        for manifest in read_manifests(&flags, out)? {
            uids_in_files.insert(manifest.object.uid().to_owned());
            let uid = observe(cluster, &manifest, linted.len())?;
            linted.extend(uid.map(|uid| (uid, manifest.source)));
        }
    } else if words.is_empty() && !flags.has_filter() {
        // Do not check the cluster instead of a file whose name is an unset shell variable.
        if !flags.filename.is_empty() || flags.kustomize.is_some() {
            return Err(
                Failure::new("the file name is empty").hint("name a file, or none to check the cluster")
            );
        }
        cluster.list_all()?;
        let nodes = cluster.inventory.graph().nodes().filter(|node| !node.is_virtual());
        linted.extend(nodes.map(|node| (node.uid(), String::new())));
    } else {
        let found = select(cluster, &Objects { words, flags }, out)?.existing(out);
        if found.is_empty() && (out.has_failed() || out.format == Format::Text) {
            return Ok(false);
        }
        linted.extend(found.iter().map(|it| (Uid::new(&it.meta.uid), String::new())));
    }
    cluster.read_missing_owners();
    let mut found = Vec::new();
    for (uid, file) in linted {
        let Some(node) = cluster.inventory.graph().get(&uid) else { continue };
        for (reference, problem) in problems(cluster, node) {
            let owner = name(&reference.kind, &reference.api_version, "", &reference.name, "");
            found.push(Mistake {
                file: file.clone(),
                is_of_export: problem.code == "GC101"
                    && !reference.uid.is_empty()
                    && uids_in_files.contains(&reference.uid),
                problem: Problem { text: format!("owner {owner}: {}", problem.text), ..problem },
                name: node_name(node, ""),
                object: json::object(node),
            });
        }
    }
    found.sort_by(|a, b| (&a.file, &a.problem, &a.name).cmp(&(&b.file, &b.problem, &b.name)));
    if out.format != Format::Text {
        let problems = found.iter().map(|Mistake { file, problem, object, .. }| {
            json!({"code": problem.code, "message": problem.text, "object": object, "file": file})
        });
        out.add(json!({"problems": problems.collect::<Value>()}));
    } else if found.is_empty() {
        out.lines("", &format!("No mistakes were found{}.", cluster.confinement()));
    } else {
        let (of_export, others): (Vec<_>, Vec<_>) = found.iter().partition(|it| it.is_of_export);
        print_table(&others, has_files, out);
        explain_export(&of_export, out);
    }
    Ok(!found.is_empty())
}

/// A problem of one object.
struct Mistake {
    /// Empty for an object in the cluster.
    file: String,
    problem: Problem,
    name: String,
    object: Value,
    /// Whether the owner is in the files too, with a UID that the cluster lacks.
    is_of_export: bool,
}

fn print_table(mistakes: &[&Mistake], has_files: bool, out: &mut Report<'_>) {
    if mistakes.is_empty() {
        return;
    }
    let mut rows = vec![["CODE", "OBJECT", "PROBLEM", "FILE"].map(str::to_owned).to_vec()];
    rows.extend(mistakes.iter().map(|Mistake { file, problem, name, .. }| {
        vec![problem.code.to_owned(), name.clone(), problem.text.clone(), file.clone()]
    }));
    if !has_files {
        rows.iter_mut().for_each(|row| row.truncate(3));
    }
    out.table("", &rows);
}

/// An export can have hundreds of these references, which all have one cause and one remedy.
fn explain_export(mistakes: &[&Mistake], out: &mut Report<'_>) {
    let names = BTreeSet::from_iter(mistakes.iter().map(|it| it.name.clone()));
    if names.is_empty() {
        return;
    }
    out.lines(
        "",
        &format!(
            "GC101: These objects name an owner that is in the input, but not in the cluster: {}. kubectl apply gives \
             each owner a new UID, so the garbage collector would delete each of them that has no other owner. \
             To create them with corrected \
             references, use {} -f instead.",
            out.style.list(&names),
            out.style.renderer.line(&Command::plugin("restore")),
        ),
    );
}

/// Returns the arguments if they name objects in the cluster, and `None` if they name files.
fn object_words(cluster: &Cluster, words: &[OsString], flags: &SelectorFlags) -> Option<Vec<String>> {
    let words: Vec<String> =
        words.iter().map(|word| Some(word.to_str()?.to_owned())).collect::<Option<_>>()?;
    let paths = || words.iter().map(Path::new);
    // Many repositories have a directory such as `deploy`, so a directory does not hide a type that has a selector.
    let are_paths = paths().any(|path| path.is_file() || manifests::has_extension(path))
        || (!flags.has_filter() && paths().all(Path::exists));
    let first = words.first()?.split(['/', ',']).next()?;
    let is_type = cluster.resource(first).is_some() || cluster.types.category(first).is_some();
    (!are_paths && is_type).then_some(words)
}

/// Reads the manifests that `flags` select. Input without any object is an error: it usually comes from a program that
/// has failed, and "no mistakes" would hide that.
fn read_manifests(flags: &SelectorFlags, out: &mut Report<'_>) -> Result<Vec<Manifest>, Failure> {
    let labels = selector::manifest_filter(flags, out)?;
    let mut manifests = manifests::read(flags, out)?;
    if manifests.is_empty() {
        return Err(Failure::new("the input has no objects, so nothing was checked"));
    }
    manifests.retain(|manifest| labels.matches(&manifest.object));
    if manifests.is_empty() {
        out.warn("no object in the input has these labels".into());
    }
    Ok(manifests)
}

/// Adds a manifest to the inventory as if it had been applied, and returns a placeholder UID for it. Returns `None` if
/// the manifest has no owner references. `number` makes the UID unique, because names can be missing or duplicated.
fn observe(cluster: &mut ClusterView, manifest: &Manifest, number: usize) -> Result<Option<Uid>, Failure> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let metadata = &manifest.object["metadata"];
    let (api_version, kind) = (manifest.api_version(), manifest.kind().to_owned());
    // If the cluster does not serve the manifest's kind yet, use a placeholder resource.
    let resource = cluster.kinds.resolve(api_version, &kind).map(|it| ApiResource::clone(it));
    let resource = resource.unwrap_or_else(|| ApiResource {
        group: group_of(api_version).into(),
        version: api_version.rsplit('/').next().unwrap_or_default().into(),
        resource: kind.to_lowercase(),
        kind,
        namespaced: !manifest.namespace().is_empty(),
        ..ApiResource::default()
    });
    let namespace = selector::namespace_of(cluster, manifest, &resource)?;
    let Some(owners) = metadata["ownerReferences"].as_array().filter(|owners| !owners.is_empty()) else {
        return Ok(None);
    };
    cluster.note_unavailable(|version| version == api_version);
    let references = owners.iter().map(|owner| OwnerReference {
        api_version: text(&owner["apiVersion"]),
        kind: text(&owner["kind"]),
        name: text(&owner["name"]),
        uid: text(&owner["uid"]),
        controller: owner["controller"].as_bool(),
        block_owner_deletion: owner["blockOwnerDeletion"].as_bool(),
    });
    let name = text(metadata.get("name").unwrap_or(&metadata["generateName"]));
    // A manifest has no UID yet. This placeholder cannot collide with a real UID.
    let uid = format!("manifest {number}");
    let meta =
        ObjectMeta { name, namespace, uid, owner_references: references.collect(), ..ObjectMeta::default() };
    cluster.observe(&resource, &meta);
    Ok(Some(Uid::new(&meta.uid)))
}

fn problems(cluster: &ClusterView, node: Node<'_>) -> Vec<(OwnerReference, Problem)> {
    let mut problems: Vec<(OwnerReference, Problem)> = Vec::new();
    for (reference, owner) in node.owner_states() {
        let problem = reference_problem(cluster, node, &reference, owner);
        problems.extend(problem.map(|problem| (reference, problem)));
    }
    let references: Vec<OwnerReference> = node.owner_references().collect();
    let is_namespaced =
        |api_version: &str, kind: &str| Some(cluster.kinds.resolve(api_version, kind)?.namespaced);
    for (index, problem) in validate(&references, node.namespace(), is_namespaced) {
        let (code, text) = match problem {
            owner::Problem::Empty(field) => ("GC106", format!("{field} is empty")),
            owner::Problem::SecondController => ("GC107", "another owner is already the controller".into()),
            owner::Problem::Duplicate => ("GC108", "another reference has the same UID".into()),
            owner::Problem::EventAsOwner => ("GC109", "an event cannot own anything".into()),
            // `reference_problem` has already reported this problem, with the lint code GC104.
            owner::Problem::NamespacedOwner => continue,
        };
        problems.extend(references.get(index).map(|it| (it.clone(), Problem { code, text })));
    }
    problems
}

/// Returns why an owner reference does not resolve, or `None` if no problem is known.
pub(crate) fn reference_problem(
    cluster: &ClusterView,
    dependent: Node<'_>,
    reference: &OwnerReference,
    owner: OwnerState<'_>,
) -> Option<Problem> {
    let problem = |code, text: &str| Some(Problem { code, text: text.to_owned() });
    let coordinate = reference.coordinate_in(dependent.namespace());
    if cluster.kinds.resolve(&reference.api_version, &reference.kind).is_none() {
        // If the owner's API is unavailable, discovery does not know its kinds. The reference may be valid, so report
        // no problem.
        let is_down = cluster.discovery.failed.iter().any(|(version, _)| *version == reference.api_version);
        return problem("GC103", &Resolution::NotServed.to_string()).filter(|_| !is_down);
    }
    let Some(resource) = cluster.kinds.resource_at(&coordinate) else {
        let is_namespaced =
            cluster.kinds.is_namespaced(&reference.api_version, &reference.kind) == Some(true);
        return match is_namespaced && dependent.namespace().is_empty() {
            true => problem("GC104", &Resolution::WrongScope.to_string()),
            false => problem("GC104", "invalid: no object can have this name"),
        };
    };
    match owner {
        OwnerState::Observed(owner)
            if !owner.namespace().is_empty() && owner.namespace() != dependent.namespace() =>
        {
            problem("GC102", &describe_owner_elsewhere(owner.namespace()))
        }
        OwnerState::Observed(owner) => {
            let is_same = owner.kind() == reference.kind
                && owner.name() == reference.name
                && group_of(owner.api_version()) == group_of(&reference.api_version);
            if is_same {
                None
            } else {
                problem("GC105", &format!("its UID belongs to {}", node_name(owner, "")))
            }
        }
        OwnerState::Virtual(_) if cluster.inventory.is_replaced(&coordinate) => {
            problem("GC101", &Resolution::Replaced.to_string())
        }
        OwnerState::Virtual(_) if cluster.inventory.is_absent(&coordinate) => {
            problem("GC101", &Resolution::Absent(resource).to_string())
        }
        OwnerState::Virtual(_) | OwnerState::Absent | OwnerState::Unknown => None,
    }
}
