//! Finds out whether the spec of a custom resource names another object. No schema says which fields are references, so
//! the name of the field has to fit the kind, as `project` fits AppProject, and `credentialsSecretRef` fits Secret.

use gc_api::json::items;
use serde_json::Value;

use crate::key::Key;

/// `namespace` is that of references which name none.
pub(crate) fn mentions(spec: &Value, namespace: &str, key: &Key) -> bool {
    let mut fields = spec.as_object().into_iter().flatten();
    fields.any(|(field, value)| {
        let mut values = items(value).iter().chain([value]);
        values.any(|value| is_reference(field, value, namespace, key) || mentions(value, namespace, key))
    })
}

fn is_reference(field: &str, value: &Value, namespace: &str, key: &Key) -> bool {
    let has_name = *value == key.name || value["name"] == key.name;
    let namespace = value["namespace"].as_str().unwrap_or(namespace);
    if !has_name || !["", namespace].contains(&&*key.namespace) {
        return false;
    }
    if let Some(kind) = value["kind"].as_str() {
        return kind == key.kind;
    }
    let field = field.to_lowercase();
    let kind = key.kind.to_lowercase();
    let noun = field.trim_end_matches("name").trim_end_matches("ref");
    field.contains(&kind) || !noun.is_empty() && kind.ends_with(noun)
}
