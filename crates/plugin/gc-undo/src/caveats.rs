//! What an undo cannot promise. Each result is a clause that follows the name of an object.

use gc_graph::group_of;
use gc_loss::Rule;
use serde_json::Value;

use crate::object::{elements, is_uninstalled, text};
use crate::record::Record;

/// What the finalizers of a deleted object do outside the API server. `object` is the record's.
pub fn destroyed(record: &Record, object: &Value) -> Option<String> {
    let finalizers = || elements(&object["metadata"]["finalizers"]).iter().map(text);
    let (kind, group) = (&record.id.kind, &record.id.group);
    // gc-restore looks at the volumes themselves.
    if record.deleted_by.is_none()
        || record.is_core("PersistentVolumeClaim")
        || record.is_core("PersistentVolume")
    {
        return None;
    }
    let mut rules = Rule::of_object(kind, group, finalizers());
    if let Some(rule) = rules.find(|rule| rule.class.is_data() && !rule.unless.holds(object)) {
        return Some(format!(
            "only the object comes back, not what its deletion destroys: {}",
            rule.destroys
        ));
    }
    let unknown = finalizers().find(|name| Rule::of_finalizer(name, kind, group).is_none())?;
    Some(format!(
        "only the object comes back, not what its finalizer {unknown} may remove outside the cluster"
    ))
}

/// The revision to roll back to, if Helm will still take the release for uninstalled after the undo.
pub fn uninstalled_revision<'a>(record: &Record, object: &'a Value) -> Option<&'a str> {
    let stays_marked = record.release.is_some() && (record.gone_by.is_none() || is_uninstalled(object));
    object["metadata"]["labels"]["version"].as_str().filter(|_| stays_marked)
}

/// The object of Argo CD or Flux that has applied another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Source<'a> {
    /// Its resource, with the API group.
    pub resource: &'static str,
    /// Empty if unknown.
    namespace: &'a str,
    name: &'a str,
}

const APPLICATIONS: &str = "applications.argoproj.io";
const KUSTOMIZATIONS: &str = "kustomizations.kustomize.toolkit.fluxcd.io";

impl<'a> Source<'a> {
    /// The source that the labels or annotations of an object name.
    pub fn of(object: &'a Value) -> Option<Source<'a>> {
        let (labels, annotations) = (&object["metadata"]["labels"], &object["metadata"]["annotations"]);
        if let Some(name) = labels["kustomize.toolkit.fluxcd.io/name"].as_str() {
            let namespace = text(&labels["kustomize.toolkit.fluxcd.io/namespace"]);
            return Some(Source { resource: KUSTOMIZATIONS, namespace, name });
        }
        let mark = annotations["argocd.argoproj.io/tracking-id"]
            .as_str()
            .or(labels["argocd.argoproj.io/instance"].as_str());
        let name = mark?.split(':').next()?;
        let (namespace, name) = name.split_once('_').unwrap_or(("", name));
        Some(Source { resource: APPLICATIONS, namespace, name })
    }

    /// Says whether the source deletes `object` again. `candidates` are the readable objects of [`Source::resource`].
    pub fn verdict(&self, object: &Value, candidates: &[Value]) -> String {
        let is_argo = self.resource == APPLICATIONS;
        let title = format!(
            "the {} {}",
            if is_argo { "Argo CD Application" } else { "Flux Kustomization" },
            self.name
        );
        let is_meant = |candidate: &&Value| {
            let metadata = &candidate["metadata"];
            metadata["name"] == self.name
                && (self.namespace.is_empty() || metadata["namespace"] == self.namespace)
        };
        let [source] = Vec::from_iter(candidates.iter().filter(is_meant))[..] else {
            return format!(
                "came from {title}, which could not be read; whether it is pruned again is unknown"
            );
        };
        let automated = &source["spec"]["syncPolicy"]["automated"];
        match (lists(source, object), is_argo) {
            (true, _) => format!("{title} still lists it, and may create or overwrite it from Git"),
            (false, true) if automated["prune"] == true && automated["enabled"] != false => format!(
                "{title} no longer lists it, and prunes automatically: expect it to be deleted again, unless you first \
                 put it back into Git or turn off the automatic sync"
            ),
            (false, true) => format!("{title} no longer lists it; a sync with pruning deletes it again"),
            (false, false) => {
                format!("{title} no longer lists it, and so neither updates it nor deletes it again")
            }
        }
    }
}

fn lists(source: &Value, object: &Value) -> bool {
    let (group, kind) = (group_of(text(&object["apiVersion"])), text(&object["kind"]));
    let [namespace, name] = ["namespace", "name"].map(|field| text(&object["metadata"][field]));
    let id = format!("{namespace}_{}_{group}_{kind}", name.replace(':', "__"));
    let is_wanted = |entry: &Value| {
        ["group", "kind", "namespace", "name"].map(|field| text(&entry[field]))
            == [group, kind, namespace, name]
            && entry["requiresPruning"] != true
    };
    elements(&source["status"]["resources"]).iter().any(is_wanted)
        || elements(&source["status"]["inventory"]["entries"]).iter().any(|entry| entry["id"] == id)
}
