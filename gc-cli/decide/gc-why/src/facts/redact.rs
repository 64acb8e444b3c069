//! Removes what can contain credentials from an answer. This happens before the diagnosis, so that a snapshot gives the
//! same result as the cluster.

use gc_api::is_built_in;
use gc_api::json::Json;
use gc_volumes::Volume;
use serde_json::{Map, Value, json};

use super::kind::Kind;
use super::mask::mask;
use super::question::{ANY_FAILURE, Answer, Question};
use super::{annotations, entries};
use crate::vendors::{Habit, known};
use crate::words::{is_failure, is_name, names};

/// The field in which a redacted volume has its disk. The other details of its source are dropped.
pub(crate) const DISK_FIELD: &str = "disk";
/// The field in which it has the result of `Volume::may_be_used_again`.
pub(crate) const REUSE_FIELD: &str = "mayBeUsedAgain";
/// The same for `Volume::is_exposed_despite_retain`.
pub(crate) const EXPOSED_FIELD: &str = "isExposedDespiteRetain";

/// The same for `Volume::driver_object`.
pub(crate) const DRIVER_OBJECT_FIELD: &str = "driverObject";

/// The number of lines of a log that are kept.
const LINES_MAX: usize = 20;

/// Fields in which no diagnosis is interested. `data` covers Secrets and ConfigMaps, and `values` Helm's values.
const DROPPED: [&str; 10] = [
    "data",
    "stringData",
    "binaryData",
    "values",
    "caBundle",
    "schema",
    "envFrom",
    "volumeMounts",
    "images",
    "affinity",
];

/// Outside of `metadata`, a string is kept only if its key ends with one of these.
const KEPT_ENDINGS: [&str; 25] = [
    "accessmodes",
    "name",
    "names",
    "namespace",
    "namespaces",
    "kind",
    "group",
    "apiversion",
    "uid",
    "policy",
    "project",
    "driver",
    "attacher",
    "validationactions",
    "image",
    "finalizers",
    "fieldpath",
    "strategy",
    "holderidentity",
    "time",
    "type",
    "key",
    "effect",
    "server",
    "whenscaled",
];

/// The same, for the status only. A status can contain a copy of the spec, and connection details.
const STATUS_ENDINGS: [&str; 10] =
    ["message", "msg", "error", "errors", "reason", "phase", "state", "status", "started", "finishedat"];

/// Kinds that consist of names and rules.
const PLAIN_KINDS: [&str; 10] = [
    "Event",
    "Role",
    "ClusterRole",
    "RoleBinding",
    "ClusterRoleBinding",
    "ValidatingWebhookConfiguration",
    "MutatingWebhookConfiguration",
    "ValidatingAdmissionPolicyBinding",
    "PodDisruptionBudget",
    "EndpointSlice",
];

pub(super) fn redact(question: &Question, answer: &mut Answer, kinds: &[Kind]) {
    match (question, answer) {
        (Question::Log { words, .. }, Answer::Lines(lines)) => {
            *lines = entries::join(lines);
            let has = |line: &str, word: &str| {
                if word == ANY_FAILURE { is_failure(line) } else { names(line, word) }
            };
            lines.retain(|line| words.is_empty() || words.iter().any(|word| has(line, word)));
            lines.drain(..lines.len().saturating_sub(LINES_MAX));
            lines.iter_mut().for_each(mask);
        }
        (_, Answer::Objects(objects)) => {
            let siblings = objects.first().map(|it| siblings(it, kinds)).unwrap_or_default();
            objects.iter_mut().for_each(|it| redact_object(it, &siblings));
            objects.iter_mut().for_each(mask_texts);
            if matches!(question, Question::List { .. }) {
                objects.iter_mut().filter(|it| is_custom(it)).for_each(drop_messages);
            }
        }
        _ => {}
    }
}

fn is_custom(object: &Value) -> bool {
    !is_built_in(gc_graph::group_of(object.text("apiVersion")))
}

/// Custom resources are listed only for their names and references. Most have nothing to do with the question.
fn drop_messages(object: &mut Value) {
    if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.retain(|key, _| key != "annotations" && key != "managedFields");
    }
    if let Some(status) = object.get_mut("status").and_then(Value::as_object_mut) {
        status.retain(|_, value| value.is_boolean() || value.as_str().is_some_and(|it| !it.contains(' ')));
    }
}

/// The kinds of the API group of a custom resource, in lower case. A field such as `cluster` can name one of them.
fn siblings(object: &Value, kinds: &[Kind]) -> Vec<String> {
    const SECRETS: [&str; 7] = ["secret", "password", "token", "key", "credential", "user", "connection"];
    let group = gc_graph::group_of(object.text("apiVersion"));
    let kinds =
        kinds.iter().filter(|it| it.group == group && !is_built_in(group)).map(|it| it.kind.to_lowercase());
    kinds.filter(|kind| !SECRETS.iter().any(|it| kind.contains(it))).collect()
}

fn redact_object(object: &mut Value, siblings: &[String]) {
    let kind = object.text("kind").to_owned();
    if kind == "PersistentVolume" && object.get(DISK_FIELD).is_none() {
        object[DISK_FIELD] = json!(Volume::new(object).disk());
        object[DRIVER_OBJECT_FIELD] = json!(Volume::new(object).driver_object());
        object[REUSE_FIELD] = Volume::new(object).may_be_used_again().into();
        object[EXPOSED_FIELD] = Volume::new(object).is_exposed_despite_retain().into();
    }
    let Some(fields) = object.as_object_mut() else { return };
    if let Some(metadata) = fields.get_mut("metadata").and_then(Value::as_object_mut) {
        redact_metadata(metadata);
    }
    if PLAIN_KINDS.contains(&kind.as_str()) {
        let webhooks = fields.get_mut("webhooks").and_then(Value::as_array_mut).into_iter().flatten();
        for config in webhooks.filter_map(|it| it.get_mut("clientConfig")?.as_object_mut()) {
            config.retain(|key, _| key == "service" || key == "url");
            // The path can contain a token. The API server allows no password before the host.
            if let Some(Value::String(url)) = config.get_mut("url") {
                *url = url.splitn(4, '/').take(3).collect::<Vec<_>>().join("/");
            }
        }
        return;
    }
    let is_whole = |key: &str| {
        key == "metadata" || [DISK_FIELD, DRIVER_OBJECT_FIELD].contains(&key) && kind == "PersistentVolume"
    };
    fields.retain(|key, value| is_whole(key) || keep(key, value, key == "status", siblings));
}

fn redact_metadata(metadata: &mut Map<String, Value>) {
    let has_finalizers =
        metadata.get("finalizers").and_then(Value::as_array).is_some_and(|it| !it.is_empty());
    if let Some(annotations) = metadata.get_mut("annotations").and_then(Value::as_object_mut) {
        annotations::redact(annotations, has_finalizers);
    }
    for entry in metadata.get_mut("managedFields").and_then(Value::as_array_mut).into_iter().flatten() {
        if let Some(fields) = entry.get_mut("fieldsV1") {
            let finalizers = fields["f:metadata"]["f:finalizers"].clone();
            let has_owners = fields["f:metadata"].get("f:ownerReferences").is_some();
            *fields = json!({"f:metadata": {"f:finalizers": finalizers}, "f:status": fields.get("f:status").is_some()});
            if has_owners {
                fields["f:metadata"]["f:ownerReferences"] = json!({});
            }
        }
    }
}

/// Whether to keep a field. Redacts the fields below it.
fn keep(key: &str, value: &mut Value, is_status: bool, siblings: &[String]) -> bool {
    if DROPPED.contains(&key) {
        return false;
    }
    match (key, value) {
        ("selector" | "labels", Value::Object(_)) => true,
        // Such as those of a pod template, or `podAnnotations` in a custom resource.
        (_, Value::Object(fields)) if key.to_lowercase().ends_with("annotations") => {
            annotations::redact(fields, false);
            true
        }
        ("env", Value::Array(variables)) => {
            variables.retain(|it| it.text("name").contains("NAMESPACE"));
            true
        }
        ("command" | "args", Value::Array(words)) => {
            *words = kept_arguments(words, key == "command");
            true
        }
        (_, Value::Object(fields)) => {
            fields.retain(|key, value| keep(key, value, is_status, siblings));
            true
        }
        (_, Value::Array(items)) => {
            items.retain_mut(|item| keep(key, item, is_status, siblings));
            true
        }
        (_, Value::String(text)) => {
            let key = key.to_lowercase();
            // Only the key of a taint, not `accessKey`.
            let is_kept = KEPT_ENDINGS.iter().any(|it| key == *it || (*it != "key" && key.ends_with(it)));
            let stem = key.trim_end_matches("ref");
            let is_reference =
                3 < stem.len() && is_name(text) && siblings.iter().any(|it| it.ends_with(stem));
            (is_kept && key != "username") || is_reference || (is_status && is_read_in_status(&key))
        }
        _ => true,
    }
}

fn is_read_in_status(key: &str) -> bool {
    let mut paths = known!(Habit::InstalledBy { path, .. } => path.to_lowercase());
    STATUS_ENDINGS.iter().any(|it| key.ends_with(it))
        || paths.any(|it| it.strip_prefix("status.") == Some(key))
}

/// Keeps the name of the program, and the flags about namespaces as `FLAG=VALUE`.
fn kept_arguments(words: &[Value], has_program: bool) -> Vec<Value> {
    let words: Vec<&str> = words.iter().flat_map(|it| it.text("").split_whitespace()).collect();
    let mut kept = Vec::new();
    for (index, word) in words.iter().enumerate() {
        let flag = word.split('=').next().unwrap_or_default();
        if flag == "-n" || flag == "-A" || (flag.starts_with('-') && flag.contains("namespace")) {
            let value = words.get(index + 1).filter(|it| !word.contains('=') && !it.starts_with('-'));
            kept.push(value.map_or_else(|| (*word).to_owned(), |value| format!("{word}={value}")).into());
        } else if (index == 0 && has_program && flag == *word)
            || known!(Habit::WatchesByFlag(it) => it).any(|it| it == word)
        {
            kept.push((*word).into());
        }
    }
    kept
}

fn mask_texts(value: &mut Value) {
    match value {
        Value::String(text) => mask(text),
        Value::Array(items) => items.iter_mut().for_each(mask_texts),
        Value::Object(fields) => fields.values_mut().for_each(mask_texts),
        _ => {}
    }
}
