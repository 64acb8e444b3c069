//! Owner references in templates, such as the `volumeClaimTemplates` of a StatefulSet. Each object that is made from a
//! template with an old UID is collected as soon as it appears.

use std::collections::BTreeMap;

use gc_api::json::{items, text};
use serde_json::Value;

use crate::field_path;
use crate::key::Key;
use crate::object::set;

pub(crate) const REFERENCES: &str = "ownerReferences";

/// An owner reference in a template.
pub(crate) struct Embedded {
    /// The list that it is in.
    pub(crate) path: String,
    pub(crate) reference: Value,
    pub(crate) owner: Key,
}

/// For each saved UID, the reference that has the new one, or `None` if the reference is left out.
pub(crate) type Replacements = BTreeMap<String, Option<Value>>;

fn can_hold_template(key: &str) -> bool {
    !matches!(key, "metadata" | "status")
}

/// The references in the templates of `object` for which `owner_of` knows the owner.
pub(crate) fn find(object: &Value, owner_of: &dyn Fn(&Value) -> Option<Key>) -> Vec<Embedded> {
    let fields = object.as_object().into_iter().flatten().filter(|(key, _)| can_hold_template(key));
    let mut open: Vec<(String, &Value)> = fields.map(|(key, value)| (key.clone(), value)).collect();
    let mut found = Vec::new();
    while let Some((path, value)) = open.pop() {
        let is_nested = |value: &Value| value.is_object() || value.is_array();
        let nested = items(value).iter().enumerate().filter(|(_, it)| is_nested(it));
        open.extend(nested.map(|(index, it)| (field_path::element(&path, index), it)));
        let nested = value.as_object().into_iter().flatten().filter(|(_, it)| is_nested(it));
        open.extend(nested.map(|(key, it)| (field_path::field(&path, key), it)));
        for reference in items(&value[REFERENCES]).iter().filter(|it| !text(&it["uid"]).is_empty()) {
            found.extend(owner_of(reference).map(|owner| Embedded {
                path: field_path::field(&path, REFERENCES),
                reference: reference.clone(),
                owner,
            }));
        }
    }
    found
}

pub(crate) fn replace(object: &mut Value, replacements: &Replacements) {
    edit(object, &|reference| match replacements.get(text(&reference["uid"])) {
        Some(Some(new)) => {
            ["uid", "apiVersion"].iter().for_each(|key| set(reference, &[key], new[key].clone()));
            true
        }
        Some(None) => false,
        None => true,
    });
}

/// Calls `keep` for each reference in a template, and removes those for which it returns false.
pub(crate) fn edit(object: &mut Value, keep: &dyn Fn(&mut Value) -> bool) {
    let fields = object.as_object_mut().into_iter().flatten().filter(|(key, _)| can_hold_template(key));
    let mut open: Vec<&mut Value> = fields.map(|(_, value)| value).collect();
    while let Some(value) = open.pop() {
        match value {
            Value::Array(values) => open.extend(values),
            Value::Object(fields) => {
                if let Some(Value::Array(references)) = fields.get_mut(REFERENCES) {
                    references.retain_mut(keep);
                }
                open.extend(fields.values_mut());
            }
            _ => {}
        }
    }
}
