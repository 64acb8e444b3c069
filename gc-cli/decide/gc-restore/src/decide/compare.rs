//! Compares an object in the cluster with the saved one.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use gc_api::json::{items, text};
use gc_api::{ObjectExt, quantity};
use serde_json::{Map, Value};

use crate::field_path;
use crate::key::{ACCOUNT, CLAIM, Key, NAMESPACE, POD, REVISION, SECRET, SERVICE, VOLUME, is_custom};
use crate::object::{is_empty, remove, set};
use crate::saved::body::{self, LAST_APPLIED};
use crate::saved::{bookkeeping, embedded};

/// The fields in which two objects differ.
#[derive(Default)]
pub(crate) struct Differences {
    /// The saved fields that are missing or have another value.
    pub(crate) lost: Vec<String>,
    /// The fields that were not saved, outside the metadata, and the annotations that have another value.
    pub(crate) amended: Vec<String>,
    /// The labels, annotations and finalizers that were not saved.
    pub(crate) added_metadata: Vec<String>,
}

/// Unless `is_from_server`, `saved` is written by hand: it lacks the default values, and a server stores some of its
/// values in another form.
pub(crate) fn compare(key: &Key, saved: &Value, live: &Value, is_from_server: bool) -> Differences {
    let [mut saved, mut live] = [saved, live].map(|object| comparable(key, object));
    // These are filled in when a claim and a volume are bound.
    let unbound: &[&str] = match key.kind() {
        CLAIM => &["volumeName", "storageClassName"],
        VOLUME => &["claimRef"],
        _ => &[],
    };
    for field in unbound {
        if saved["spec"][field].is_null() || *field == "volumeName" && live["spec"][field].is_null() {
            [&mut saved, &mut live].into_iter().for_each(|it| remove(it, "/spec", &[field]));
        }
    }
    let mut walk = Walk { is_from_server, key, found: Differences::default() };
    walk.compare("", &saved, &live);
    walk.found
}

/// Removes what the server or Kubernetes' controllers always write.
fn comparable(key: &Key, object: &Value) -> Value {
    let mut object = body::fresh(key, object);
    bookkeeping::remove_bookkeeping(&mut object);
    remove(&mut object, "", &["apiVersion", "status"]);
    remove(&mut object, "/metadata", &["generateName"]);
    let counters = ["deployment.kubernetes.io/revision", "deprecated.daemonset.template.generation"];
    remove(&mut object, "/metadata/annotations", &[&counters[..], &[LAST_APPLIED]].concat());
    embedded::edit(&mut object, &|reference| {
        remove(reference, "", &["uid", "apiVersion"]);
        true
    });
    // The order of finalizers means nothing.
    let finalizers = object.finalizers();
    let finalizers =
        finalizers.filter(|it| !it.starts_with("kubernetes.io/")).map(|it| (it.into(), true.into()));
    let finalizers: Map<String, Value> = finalizers.collect();
    set(&mut object, &["metadata", "finalizers"], finalizers);
    match key.kind() {
        SECRET => {
            let plain = object["stringData"].as_object().cloned().unwrap_or_default();
            plain.iter().for_each(|(name, it)| set(&mut object, &["data", name], STANDARD.encode(text(it))));
            remove(&mut object, "", &["stringData"]);
        }
        SERVICE if items(&object["spec"]["clusterIPs"]).len() <= 1 => {
            remove(&mut object, "/spec", &["clusterIPs"]);
        }
        POD => remove_admitted(&mut object),
        REVISION => remove(&mut object, "", &["revision"]),
        ACCOUNT => remove(&mut object, "", &["secrets"]),
        NAMESPACE | ("coordination.k8s.io", "Lease") => remove(&mut object, "", &["spec"]),
        ("rbac.authorization.k8s.io", "ClusterRole") if object["aggregationRule"].is_object() => {
            remove(&mut object, "", &["rules"]);
        }
        _ => {}
    }
    object
}

/// Removes the token volume and the tolerations that the server adds to each Pod.
fn remove_admitted(pod: &mut Value) {
    let retain = |list: Option<&mut Value>, is_added: fn(&Value) -> bool| {
        list.and_then(Value::as_array_mut).into_iter().for_each(|list| list.retain(|it| !is_added(it)));
    };
    let is_token = |it: &Value| text(&it["name"]).starts_with("kube-api-access-");
    retain(pod.pointer_mut("/spec/volumes"), is_token);
    retain(pod.pointer_mut("/spec/tolerations"), |it| {
        text(&it["key"]).starts_with("node.kubernetes.io/") && it["tolerationSeconds"] == 300
    });
    for list in ["/spec/containers", "/spec/initContainers"] {
        let containers = pod.pointer_mut(list).and_then(Value::as_array_mut).into_iter().flatten();
        containers.for_each(|it| retain(it.get_mut("volumeMounts"), is_token));
    }
}

/// The fields of the mapping `saved` that `live` does not have at all.
pub(crate) fn absent_fields(path: &str, saved: &Value, live: &Value) -> Vec<String> {
    let fields = saved.as_object().into_iter().flatten().filter(|(_, value)| !is_empty(value));
    let absent = fields.flat_map(|(key, saved)| match &live[key] {
        Value::Null => vec![field_path::field(path, key)],
        live => absent_fields(&field_path::field(path, key), saved, live),
    });
    absent.collect()
}

/// The fields such as `clusterId` that have another text in `live`. The rest of a status changes all the time.
pub(crate) fn changed_ids(path: &str, saved: &Value, live: &Value) -> Vec<String> {
    let mut changed = Vec::new();
    for (key, value) in saved.as_object().into_iter().flatten() {
        let is_id = key == "id" || key.ends_with("Id") || key.ends_with("ID");
        if is_id && !text(value).is_empty() && !text(&live[key]).is_empty() && *value != live[key] {
            changed.push(field_path::field(path, key));
        }
        changed.extend(changed_ids(&field_path::field(path, key), value, &live[key]));
    }
    changed
}

struct Walk<'a> {
    is_from_server: bool,
    key: &'a Key,
    found: Differences,
}

impl Walk<'_> {
    fn compare(&mut self, path: &str, saved: &Value, live: &Value) {
        // These mappings are compared by key, also if one of them is absent.
        let is_open = matches!(path, "metadata.labels" | "metadata.annotations" | "data");
        // An empty mapping can mean something: an empty selector selects everything.
        let is_selector = path.ends_with("namespaceSelector") || path.ends_with("podSelector");
        let is_exact = (self.is_from_server && !path.contains("metadata") && !is_open || is_selector)
            && (saved.is_object() || live.is_object());
        match (saved, live) {
            _ if saved == live || is_empty(saved) && is_empty(live) && !is_exact => {}
            _ if saved.is_object() && live.is_object()
                || is_open && (saved.is_object() || live.is_object()) =>
            {
                let saved_keys = saved.as_object().into_iter().flat_map(Map::keys);
                let new_keys =
                    live.as_object().into_iter().flat_map(Map::keys).filter(|it| saved.get(it).is_none());
                for key in saved_keys.chain(new_keys) {
                    self.compare(&field_path::field(path, key), &saved[key], &live[key]);
                }
            }
            (Value::Array(saved), Value::Array(live)) if saved.len() == live.len() => {
                for (index, (saved, live)) in saved.iter().zip(live).enumerate() {
                    self.compare(&field_path::element(path, index), saved, live);
                }
            }
            (Value::Null, _) if !self.is_from_server => {}
            (Value::Null, _) if path.starts_with("metadata.") => self.found.added_metadata.push(path.into()),
            (Value::Null, _) => self.found.amended.push(path.into()),
            (Value::Number(saved), Value::Number(live))
                if saved.is_f64() != live.is_f64() && saved.as_f64() == live.as_f64() => {}
            _ if !self.is_from_server && !is_custom(self.key) && is_rewritten(path, saved, live) => {}
            (_, Value::String(_)) if path.starts_with("metadata.annotations") => {
                self.found.amended.push(path.into());
            }
            // The values of other fields can be secret.
            _ if self.key.kind() == SERVICE
                && !live.is_null()
                && (path == "spec.clusterIP" || path.ends_with("odePort")) =>
            {
                let [saved, live] = [saved, live].map(|it| it.to_string().replace('"', ""));
                self.found.lost.push(format!("{path} (was {saved}, is {live})"));
            }
            _ => self.found.lost.push(path.into()),
        }
    }
}

/// Whether a server stores `saved` as `live`: it leaves out zero values or fills in their defaults, and writes
/// quantities in one form.
fn is_rewritten(path: &str, saved: &Value, live: &Value) -> bool {
    let is_zero = *saved == false || *saved == 0;
    let is_quantity = ["limits", "requests", "capacity", "hard", "sizeLimit", "metrics", "overhead"]
        .iter()
        .any(|it| path.contains(it));
    let is_same = |(saved, live): (f64, f64)| (saved - live).abs() <= saved.abs() * 1e-9;
    *saved == ""
        || is_zero && live.is_null()
        || is_quantity && quantity(saved).zip(quantity(live)).is_some_and(is_same)
}
