//! The annotations that rules read. Any other can have a password, such as a hook's command or a proxy's configuration,
//! so it never becomes a fact. A rule that reads another annotation needs an entry here, or in the table of vendors.

use gc_volumes::keys;
use serde_json::{Map, Value};

use crate::vendors::{Habit, habits, known};
use crate::words::is_name;

/// The beginning of the annotations that gc-daemon writes.
const DAEMON_PREFIX: &str = "gc-daemon/";

/// The plugin's marks on volumes and snapshots. Its other annotations can have parts of saved objects.
const MARKS: [&str; 9] = [
    keys::EARLIER_POLICY,
    keys::PATCHED_POLICY,
    keys::EARLIER_DELETION_POLICY,
    keys::CUT_TIME,
    keys::SOURCE_DISK,
    keys::COMMANDS,
    keys::RETAINED_LATE,
    keys::DELETED_FIRST,
    keys::PRECAUTION,
];

/// The annotations of Kubernetes and Helm.
const KEYS: [&str; 7] = [
    "helm.sh/resource-policy",
    "kubectl.kubernetes.io/default-container",
    "kubernetes.io/config.mirror",
    "meta.helm.sh/release-name",
    "meta.helm.sh/release-namespace",
    "pv.kubernetes.io/bind-completed",
    "pv.kubernetes.io/provisioned-by",
];

/// The last word of a key whose value ties a Job to its object, or an object to one copy of its controller.
const REFERENCE_WORDS: [&str; 7] = ["name", "uid", "owner", "shard", "class", "controller", "instance"];

/// The fields of the progress of a handler.
const PROGRESS_FIELDS: [&str; 4] = ["retries", "started", "success", "message"];

/// Keeps what rules read. Of an object with finalizers, that includes the first word of each other key, which can be
/// the name of its controller.
pub(super) fn redact(annotations: &mut Map<String, Value>, has_finalizers: bool) {
    for (key, value) in std::mem::take(annotations) {
        let text = value.as_str().unwrap_or_default();
        if is_known(&key) || is_pause(&key, text) || is_reference(&key, text) {
            annotations.insert(key, value);
        } else if let Some(progress) = progress(text) {
            annotations.insert(key, progress.into());
        } else if has_finalizers && let Some((first_word, _)) = key.split_once(['.', '/']) {
            annotations.insert(format!("{first_word}."), "".into());
        }
    }
}

fn is_known(key: &str) -> bool {
    let is_of_vendor = habits().any(|habit| match habit {
        Habit::HookAnnotation(known) | Habit::NamespaceAnnotation(known) => *known == key,
        Habit::DeployedBy(source) => source.key == key,
        Habit::RunsIn(host) => host.stops.iter().any(|(known, _)| *known == key),
        Habit::Drains(drain) => drain.deadline == key || drain.exemptions.contains(&key),
        _ => false,
    });
    is_of_vendor || KEYS.contains(&key) || MARKS.contains(&key) || key.starts_with(DAEMON_PREFIX)
}

fn is_reference(key: &str, value: &str) -> bool {
    let last_word = key.rsplit(['/', '.', '-', '_']).next().unwrap_or_default();
    REFERENCE_WORDS.contains(&last_word) && is_name(value)
}

/// The part of the value that rules read, if it is the progress of a handler.
fn progress(value: &str) -> Option<String> {
    let mut fields: Map<String, Value> = serde_json::from_str(value).ok()?;
    if !fields.get("retries")?.is_i64() || !fields.contains_key("started") {
        return None;
    }
    fields.retain(|name, _| PROGRESS_FIELDS.contains(&name.as_str()));
    Some(Value::Object(fields).to_string())
}

/// Whether this label or annotation tells a controller to leave its object alone.
pub(crate) fn is_pause(key: &str, value: &str) -> bool {
    let name = key.rsplit(['/', '.']).next().unwrap_or_default().to_lowercase().replace(['-', '_'], "");
    let value = value.to_lowercase();
    match name.as_str() {
        "pause"
        | "paused"
        | "suspend"
        | "suspended"
        | "skipreconcile"
        | "skipreconciliation"
        | "pausereconcile"
        | "pausereconciliation"
        | "reconcilepaused"
        | "reconciliationpaused"
        | "pausedreconciliation" => value != "false",
        "reconcile" | "reconciliationloop" | "reconciliation" => {
            ["disabled", "false", "paused"].contains(&value.as_str())
        }
        other => known!(Habit::Pause { domain, name, value } => (*domain, *name, *value))
            .any(|it| key.contains(it.0) && (it.1, it.2) == (other, &value)),
    }
}
