//! Selects the objects of a command as kubectl does: by name, by type with `-l`, `--field-selector` or `--all`, or from
//! the manifests of `-f` and `-k`. An object can also be selected by its UID.

mod by_filter;
mod by_manifest;
mod by_uid;

use std::collections::BTreeSet;
use std::sync::Arc;

use gc_api::Target;
use gc_client::{ApiResource, Error, ObjectMeta, similar_resource};
use gc_graph::Uid;
use serde_json::Value;

use crate::args::{Objects, SelectorFlags};
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;
use crate::output::report::Report;
use by_filter::list;
pub(crate) use by_manifest::{KEEP_ANNOTATION, manifest_filter, namespace_of, parse_labels, target_of};
use by_manifest::{path_of, targets_in_manifests};
use by_uid::{is_uid, target_with_uid};

/// The objects that a command line selects, each once, in kubectl's order.
#[derive(Default)]
pub(crate) struct Selection {
    /// The objects that exist. They are in the inventory.
    pub(crate) found: Vec<Selected>,
    /// The named objects that do not exist, each with the server's answer. Empty with `--ignore-not-found`.
    pub(crate) missing: Vec<(Target, Error)>,
    /// The found objects whose manifest has [`KEEP_ANNOTATION`].
    pub(crate) kept: Vec<Uid>,
}

#[derive(Clone)]
pub(crate) struct Selected {
    pub(crate) target: Target,
    pub(crate) meta: ObjectMeta,
    /// The full object, unless it comes from a list.
    pub(crate) object: Option<Value>,
}

impl Selection {
    /// Returns the objects that exist, and reports an error for each of the others.
    pub(crate) fn existing(self, out: &mut Report<'_>) -> Vec<Selected> {
        self.missing.into_iter().for_each(|(_, error)| out.fail(error.into()));
        self.found
    }
}

impl SelectorFlags {
    pub(crate) fn has_manifests(&self) -> bool {
        self.filename.iter().chain(&self.kustomize).any(|it| !it.is_empty())
    }

    /// Whether objects are selected with `-l`, `--field-selector` or `--all`.
    pub(crate) fn has_filter(&self) -> bool {
        self.all || self.has_selector()
    }

    fn has_selector(&self) -> bool {
        !self.selector.trim().is_empty() || !self.field_selector.trim().is_empty()
    }
}

/// Finds the objects that a command line selects, and sets [`Cluster::selects_many`]. Like kubectl, it continues after
/// an error about one of several objects; such errors go to `out`.
pub(crate) fn select(
    cluster: &mut ClusterView,
    objects: &Objects,
    out: &mut Report<'_>,
) -> Result<Selection, Failure> {
    select_with(cluster, objects, RemovedKinds::Fail, out)
}

/// What to do with a manifest whose custom kind is not served.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RemovedKinds {
    Fail,
    /// Print a warning. An earlier run of `delete` may have deleted the definition.
    Skip,
}

pub(crate) fn select_with(
    cluster: &mut ClusterView,
    objects: &Objects,
    removed_kinds: RemovedKinds,
    out: &mut Report<'_>,
) -> Result<Selection, Failure> {
    let Objects { words, flags } = objects;
    if flags.all && flags.has_selector() {
        return Err(usage("--all cannot be combined with -l or --field-selector"));
    }
    cluster.selects_many = true;
    let mut selection = match (flags.has_manifests(), flags.has_filter(), &words[..]) {
        (true, _, []) => {
            let (targets, kept) = targets_in_manifests(cluster, flags, removed_kinds, out)?;
            let mut selection = read(cluster, &targets, out)?;
            let found = selection.found.iter().filter(|it| kept.contains(&path_of(&it.target)));
            selection.kept = found.map(|it| Uid::new(&it.meta.uid)).collect();
            selection
        }
        (true, _, _) => {
            return Err(usage("select objects either with -f or -k, or with arguments, but not with both"));
        }
        (_, true, [types]) if !types.contains('/') => list(cluster, types, flags, out)?,
        (_, true, []) => {
            return Err(usage("-l, --field-selector and --all need a type, such as pods or deploy,svc"));
        }
        (_, true, _) => {
            return Err(usage(
                "-l, --field-selector and --all cannot be combined with names; give only types",
            ));
        }
        (_, _, []) => {
            return Err(usage("name an object as TYPE/NAME, or select objects with -f, -k, -l or --all"));
        }
        (_, _, words) => {
            let targets = match words {
                [uid] if is_uid(uid) => vec![target_with_uid(cluster, uid)?],
                _ => named_targets(cluster, words, out)?,
            };
            cluster.selects_many = 1 < targets.len();
            read(cluster, &targets, out)?
        }
    };
    if flags.ignore_not_found {
        selection.missing.clear();
    }
    let mut seen = BTreeSet::new();
    selection.found.retain(|it| seen.insert(it.meta.uid.clone()));
    let is_complete = !out.has_failed() && cluster.gaps.failures().is_empty();
    if selection.found.is_empty() && selection.missing.is_empty() && is_complete && !flags.ignore_not_found {
        out.warn("no objects were found".into());
    }
    Ok(selection)
}

fn usage(message: &str) -> Failure {
    Failure::new(message)
}

/// Reports that some of the selected objects cannot be read.
pub(crate) fn skip(cluster: &Cluster, resource: &ApiResource, error: Error, out: &mut Report<'_>) {
    cluster.gaps.add_unread(resource, &error);
    out.fail(error.into());
}

/// Reads the objects into the inventory.
pub(crate) fn read(
    cluster: &mut ClusterView,
    targets: &[Target],
    out: &mut Report<'_>,
) -> Result<Selection, Failure> {
    let mut selection = Selection::default();
    for (target, reply) in targets.iter().cloned().zip(cluster.read_each(targets)) {
        match reply {
            Ok((meta, object)) => selection.found.push(Selected { target, meta, object: Some(object) }),
            Err(error) if cluster.proves_absent(&target.resource, &target.name, &error) => {
                selection.missing.push((target, error));
            }
            Err(error) if cluster.selects_many => skip(cluster, &target.resource, error, out),
            Err(error) => return Err(error.into()),
        }
    }
    Ok(selection)
}

/// Resolves `TYPE/NAME...`, `TYPE NAME...` or `TYPE,TYPE NAME...`.
fn named_targets(cluster: &Cluster, words: &[String], out: &mut Report<'_>) -> Result<Vec<Target>, Failure> {
    let pairs: Option<Vec<(&str, &str)>> = match words {
        [types, names @ ..] if !types.contains('/') => Some(
            types.split(',').flat_map(|kind| names.iter().map(move |name| (kind, name.as_str()))).collect(),
        ),
        _ => words.iter().map(|word| word.split_once('/')).collect(),
    };
    let is_valid =
        |(kind, name): &(&str, &str)| !name.is_empty() && !name.contains('/') && !kind.contains(',');
    let Some(pairs) = pairs.filter(|pairs| !pairs.is_empty() && pairs.iter().all(is_valid)) else {
        let given = words.join(" ");
        let is_type = |word| cluster.resource(word).is_some() || cluster.types.category(word).is_some();
        let advice = if given.split(',').all(is_type) {
            "add a name, -l or --all"
        } else {
            "write TYPE/NAME or TYPE NAME"
        };
        return Err(Failure::new(format!("{given:?} names no object")).hint(advice));
    };
    let mut targets = Vec::new();
    for (kind, name) in pairs {
        // kubectl accepts a category before a name only if the category has one resource.
        let members = if words.first().is_some_and(|it| it == kind) {
            resources(cluster, kind, out)?
        } else {
            vec![resource(cluster, kind, out)?]
        };
        let [resource] = &members[..] else {
            return Err(Failure::new(format!("{kind:?} stands for several types"))
                .hint("use -l or --all instead of a name"));
        };
        if resource.namespaced && cluster.is_all_namespaces {
            return Err(usage(
                "an object cannot be found by its name in all namespaces; use -n instead of -A",
            ));
        }
        targets.push(target_in(resource, &cluster.namespace, name));
    }
    Ok(targets)
}

fn target_in(resource: &Arc<ApiResource>, namespace: &str, name: &str) -> Target {
    let namespace = if resource.namespaced { namespace } else { "" };
    Target { resource: Arc::clone(resource), namespace: namespace.to_owned(), name: name.to_owned() }
}

/// Resolves types and categories that are separated by commas.
fn resources(cluster: &Cluster, types: &str, out: &mut Report<'_>) -> Result<Vec<Arc<ApiResource>>, Failure> {
    let mut resources = Vec::new();
    for word in types.split(',') {
        let members = cluster.types.category(word);
        // An API that is not available may have more resources in the category.
        if cluster.note_unavailable(|_| members.is_some()) {
            out.warn(format!(
                "an unavailable API may have types in the category {word}; name the types instead"
            ));
        }
        for name in members.unwrap_or_else(|| vec![word.to_owned()]) {
            let resource = resource(cluster, &name, out)?;
            if !resources.contains(&resource) {
                resources.push(resource);
            }
        }
    }
    Ok(resources)
}

fn resource(cluster: &Cluster, word: &str, out: &mut Report<'_>) -> Result<Arc<ApiResource>, Failure> {
    let Some(resolved) = cluster.types.resolve(word) else {
        let failed: Vec<&str> =
            cluster.discovery.failed.iter().map(|(version, _)| version.as_str()).collect();
        let failed = if failed.is_empty() {
            String::new()
        } else {
            format!("; these APIs are not available: {}", failed.join(", "))
        };
        let similar = similar_resource(word, &cluster.discovery);
        let similar = similar.map(|it| format!("; did you mean {it}?")).unwrap_or_default();
        return Err(Failure::new(format!(
            "the server doesn't have a resource type {word:?}{similar}{failed}"
        )));
    };
    resolved.warnings.into_iter().for_each(|warning| out.warn(warning));
    Ok(Arc::new(namespaces_for_projects(cluster, resolved.resource).clone()))
}

/// OpenShift also serves each Namespace as a Project, so a Project stands for its Namespace.
fn namespaces_for_projects<'a>(cluster: &'a Cluster, resource: &'a ApiResource) -> &'a ApiResource {
    let is_project = resource.to_string() == "projects.project.openshift.io";
    cluster.built_in("", "namespaces").filter(|_| is_project).unwrap_or(resource)
}

/// An object in the value of a flag, such as the owner in `--owner`.
pub(crate) struct Named {
    target: Target,
    /// Whether the object was given by its UID, which also determines its namespace.
    is_exact: bool,
}

impl Named {
    /// The object, for the selected object `other`. A name refers to the namespace of `other`, if it has one.
    pub(crate) fn beside(&self, other: &Target) -> Target {
        if self.is_exact || other.namespace.is_empty() {
            return self.target.clone();
        }
        target_in(&self.target.resource, &other.namespace, &self.target.name)
    }
}

/// Resolves a `TYPE/NAME` or a UID in the value of a flag.
pub(crate) fn one_target(
    cluster: &mut ClusterView,
    word: &str,
    out: &mut Report<'_>,
) -> Result<Named, Failure> {
    if is_uid(word) {
        return Ok(Named { target: target_with_uid(cluster, word)?, is_exact: true });
    }
    let Some((kind, name)) = word.split_once('/').filter(|(_, name)| !name.is_empty() && !name.contains('/'))
    else {
        return Err(Failure::new(format!("{word:?} names no object")).hint("write TYPE/NAME"));
    };
    Ok(Named { target: target_in(&resource(cluster, kind, out)?, &cluster.namespace, name), is_exact: false })
}
