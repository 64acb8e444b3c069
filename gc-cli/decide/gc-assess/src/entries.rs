//! The formats in which an inventory names its objects.

use gc_api::json::text;
use gc_api::{ObjectExt, Reference};
use gc_graph::group_of;
use gc_loss::field;
use serde_json::Value;

use crate::facts::Question;

/// Where an object lists others. Each field is a JSON pointer.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Entries {
    /// A list of objects whose `id` is `NAMESPACE_NAME_GROUP_KIND`.
    Ids(&'static str),
    /// One reference or a list of them, each with `kind`, `name`, and `group` or `apiVersion`.
    References(&'static str),
    /// The name of an object of this kind and API group.
    Name { field: &'static str, kind: &'static str, group: &'static str },
    /// The name of a Helm release, and the namespace of its records. The default is that of the holder.
    Release { name: &'static str, namespace: &'static str },
    /// Owner references show the objects.
    Dependents,
}

impl Entries {
    /// The question for the manifests, if they are not in `holder` itself.
    pub(crate) fn release(self, holder: &Value) -> Option<Question> {
        let Entries::Release { name, namespace } = self else { return None };
        let namespace =
            if text(field(namespace, holder)).is_empty() { "/metadata/namespace" } else { namespace };
        let [name, namespace] = [name, namespace].map(|pointer| text(field(pointer, holder)).to_owned());
        (!name.is_empty() && !namespace.is_empty()).then_some(Question::Release { namespace, name })
    }

    /// The objects that `holder` itself names.
    pub(crate) fn references(self, holder: &Value) -> Vec<Reference> {
        let home = holder.namespace();
        let mut references: Vec<Reference> = match self {
            Entries::Ids(pointer) => {
                one_or_many(field(pointer, holder)).iter().filter_map(parse_id).collect()
            }
            Entries::References(pointer) => one_or_many(field(pointer, holder))
                .iter()
                .map(|entry| reference(entry, entry, home))
                .collect(),
            Entries::Name { field: pointer, kind, group } => {
                let name = text(field(pointer, holder)).into();
                vec![Reference { group: group.into(), kind: kind.into(), namespace: home.into(), name }]
            }
            Entries::Release { .. } | Entries::Dependents => Vec::new(),
        };
        references.retain(|entry| !entry.name.is_empty() && !entry.kind.is_empty());
        references
    }
}

/// The object that a manifest describes.
pub(crate) fn of_manifest(manifest: &Value) -> Reference {
    reference(manifest, &manifest["metadata"], "")
}

fn reference(typed: &Value, named: &Value, home: &str) -> Reference {
    Reference {
        group: typed["group"].as_str().unwrap_or_else(|| group_of(text(&typed["apiVersion"]))).into(),
        kind: text(&typed["kind"]).into(),
        namespace: named["namespace"].as_str().unwrap_or(home).into(),
        name: text(&named["name"]).into(),
    }
}

/// The name can contain underscores, and the colons in the name of a role or binding are written as two of them.
fn parse_id(entry: &Value) -> Option<Reference> {
    let (namespace, rest) = text(&entry["id"]).split_once('_')?;
    let (rest, kind) = rest.rsplit_once('_')?;
    let (name, group) = rest.rsplit_once('_')?;
    let name = name.replace("__", ":");
    Some(Reference { group: group.into(), kind: kind.into(), namespace: namespace.into(), name })
}

/// A field can have one entry in place of a list.
fn one_or_many(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}
