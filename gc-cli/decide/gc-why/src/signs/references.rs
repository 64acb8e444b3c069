//! References by name, which custom resources have in fields such as `clusterRef.name` or `clusterName`.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use crate::facts::Kind;
use crate::vendors::{Habit, known};
use crate::words::organization;

const DEPTH_MAX: usize = 5;

pub(crate) struct Reference<'a> {
    /// The path of the field, or the key of the label.
    pub(crate) field: String,
    /// Whether its key says that it is a reference. A field such as `clusterName` can also name something outside.
    pub(crate) is_explicit: bool,
    /// The kind, if the reference has it.
    kind: &'a str,
    /// The key in lower case, without endings such as "Ref".
    stem: String,
    /// That of the referring object, unless the reference has one.
    pub(crate) namespace: &'a str,
    pub(crate) name: &'a str,
}

impl Reference<'_> {
    /// Whether it can be about an object of `kind`: `clusterRef` fits a RedisCluster, and `sourceBucketName` a Bucket.
    pub(crate) fn fits(&self, kind: &str) -> bool {
        let lower = kind.to_lowercase();
        match self.kind {
            "" => self.stem.ends_with(&lower) || (3 < self.stem.len() && lower.ends_with(&self.stem)),
            own => own == kind,
        }
    }

    pub(crate) fn is_to(&self, id: &ObjectId) -> bool {
        self.name == id.name
            && self.fits(&id.kind)
            && (id.namespace.is_empty() || id.namespace == self.namespace)
    }

    pub(crate) fn target(&self, kind: &Kind) -> ObjectId {
        kind.object(self.namespace, self.name)
    }
}

/// The references in the spec of an object, and in the labels of its own organization.
pub(crate) fn of(object: &Value) -> Vec<Reference<'_>> {
    let mut found = Vec::new();
    collect("spec", &object["spec"], object.namespace(), &mut found);
    let own = organization(gc_graph::group_of(object.text("apiVersion")));
    for (key, value) in object.labels() {
        if let Some((_, name)) = key.split_once('/').filter(|(domain, _)| organization(domain) == own) {
            let (stem, namespace) = (stem(&name.replace('-', "")), object.namespace());
            found.push(Reference {
                field: key.clone(),
                is_explicit: false,
                kind: "",
                stem,
                namespace,
                name: value.text(""),
            });
        }
    }
    found
}

fn collect<'a>(path: &str, value: &'a Value, namespace: &'a str, found: &mut Vec<Reference<'a>>) {
    let stem = stem(path.rsplit('.').next().unwrap_or_default());
    let (kind, name) = (value.text("kind"), value.as_str().unwrap_or(value.text("name")));
    if !name.is_empty() && !stem.is_empty() {
        let namespace = Some(value.text("namespace")).filter(|it| !it.is_empty()).unwrap_or(namespace);
        let is_explicit =
            !kind.is_empty() || ["Ref", "Refs", "Reference"].iter().any(|it| path.ends_with(it));
        found.push(Reference { field: path.into(), is_explicit, kind, stem, namespace, name });
    }
    if path.matches('.').count() < DEPTH_MAX {
        value.items("").iter().for_each(|item| collect(path, item, namespace, found));
        value.entries("").for_each(|(key, it)| collect(&format!("{path}.{key}"), it, namespace, found));
    }
}

fn stem(key: &str) -> String {
    let endings = ["refs", "ref", "references", "reference", "names", "name", "id"];
    endings.iter().fold(key.to_lowercase(), |key, it| key.trim_suffix(it).to_owned())
}

/// Whether the controller of `object` works in another cluster, so that the names in its status are not about this one.
pub(crate) fn is_remote(object: &Value) -> bool {
    known!(Habit::Remote { path, local } => (object.text(path), local))
        .any(|(place, local)| !place.is_empty() && !local.contains(&place))
}
