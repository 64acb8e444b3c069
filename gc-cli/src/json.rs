//! The output for scripts: `-o json`, `-o yaml` and `-o name`. docs/kubectl-gc.md documents the fields, and scripts
//! rely on them.

use std::collections::BTreeSet;
use std::io::{self, Write};

use gc_core::explain::{Health, Inventory, Outlook};
use gc_graph::{Node, Uid};
use serde_json::{Value, json};

use crate::args::Format;
use crate::cluster::Cluster;
use crate::failure::Failure;
use crate::text;

/// Converts `node` to a Kubernetes ObjectReference in JSON. Empty fields are omitted.
pub(crate) fn object(node: Node<'_>) -> Value {
    let uid = node.uid().to_string();
    let fields = [
        ("apiVersion", node.api_version()),
        ("kind", node.kind()),
        ("namespace", node.namespace()),
        ("name", node.name()),
        ("uid", &uid),
    ];
    let fields = fields.into_iter().filter(|(_, text)| !text.is_empty());
    Value::Object(fields.map(|(key, text)| (key.to_owned(), text.into())).collect())
}

/// A JSON array of the objects, sorted by kind, namespace and name.
pub(crate) fn objects(inventory: &Inventory, uids: &[Uid]) -> Value {
    let mut nodes: Vec<Node<'_>> = uids.iter().filter_map(|uid| inventory.graph().get(uid)).collect();
    nodes.sort_by_cached_key(|node| {
        let text = |text: &str| text.to_owned();
        (text(node.kind()), text(node.namespace()), text(node.name()), node.uid().to_string())
    });
    nodes.into_iter().map(object).collect()
}

/// Writes a command's result, and adds the field `notIncluded`, which names what could not be listed or read.
pub(crate) fn write(
    cluster: &Cluster,
    format: Format,
    mut fields: Value,
    out: &mut dyn Write,
) -> Result<(), Failure> {
    let not_included = cluster.forbidden.iter().chain(cluster.broken.keys());
    let unread = cluster.unread.iter().map(|place| format!("missing owners in {place}"));
    fields["notIncluded"] = not_included.cloned().chain(unread).collect();
    match format {
        Format::Yaml => write!(out, "{}", yaml(&fields)?)?,
        Format::Name => write_names(cluster, &fields, out)?,
        _ => writeln!(out, "{fields:#}")?,
    }
    Ok(())
}

pub(crate) fn yaml(value: &Value) -> Result<String, Failure> {
    serde_saphyr::to_string(value).map_err(|error| Failure::Output(io::Error::other(error)))
}

/// Writes the names of the objects that a command is about, as `kubectl get -o name` does.
fn write_names(cluster: &Cluster, fields: &Value, out: &mut dyn Write) -> io::Result<()> {
    /// The output fields that can contain objects. Only the first field that is present is used.
    const FOUND: [&str; 7] = ["causes", "owners", "deleted", "objects", "problems", "jobs", "object"];
    let mut names = BTreeSet::new();
    // If the user gave `--namespace`, append `-n` to every namespaced name. A kubectl command without `-n` would look
    // up the name in the context's namespace, which can have another object with the same name.
    let is_given = !cluster.searched_namespace().is_empty();
    let shown_namespace = if is_given { "" } else { cluster.namespace.as_str() };
    if let Some(found) = FOUND.iter().find_map(|field| fields.get(field)) {
        collect_names(found, shown_namespace, &mut names);
    }
    names.iter().try_for_each(|name| writeln!(out, "{name}"))
}

fn collect_names(value: &Value, namespace: &str, names: &mut BTreeSet<String>) {
    // Replace unsafe characters. Some kinds allow spaces and quotes in names, and a script would split such a name into
    // several arguments.
    let is_safe = |it: char| it.is_ascii_alphanumeric() || "-._:/".contains(it);
    let word = |key: &str| Some(value.get(key)?.as_str()?.replace(|it| !is_safe(it), "\u{fffd}"));
    if let (Some(api_version), Some(kind), Some(name)) = (word("apiVersion"), word("kind"), word("name")) {
        if value["exists"] != false {
            let place = word("namespace").unwrap_or_default();
            names.insert(text::name(&kind, &api_version, &place, &name, namespace));
        }
        return;
    }
    match value {
        Value::Array(values) => values.iter().for_each(|it| collect_names(it, namespace, names)),
        Value::Object(fields) => fields.values().for_each(|it| collect_names(it, namespace, names)),
        _ => {}
    }
}

/// Converts a controller's health to JSON: the state, and the evidence for that state.
pub(crate) fn health(health: &Health) -> Value {
    let state = match health {
        Health::Working(_) => "Working",
        Health::Running(_) => "Running",
        Health::Stopped(_) => "Stopped",
        Health::Missing(_) => "Missing",
        Health::Unknown(_) => "Unknown",
    };
    json!({"state": state, "evidence": health.evidence()})
}

/// Formats a Unix time in RFC 3339, such as `2026-01-01T00:00:00Z`.
pub(crate) fn time(seconds: i64) -> String {
    jiff::Timestamp::from_second(seconds).map(|time| time.to_string()).unwrap_or_default()
}

pub(crate) fn outlook(outlook: Outlook) -> &'static str {
    match outlook {
        Outlook::InProgress => "InProgress",
        Outlook::Waiting => "Waiting",
        Outlook::Unknown => "Unknown",
        Outlook::Stuck => "Stuck",
    }
}
