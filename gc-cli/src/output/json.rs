//! The output for scripts: `-o json`, `-o yaml` and `-o name`. gc-cli/JSON.md documents the fields, and scripts
//! rely on them.

use std::collections::BTreeSet;
use std::io::{self, Write};

use gc_api::Target;
use gc_graph::{Node, Uid};
use gc_inventory::Inventory;
use gc_why::Health;
use serde::Serialize;
use serde_json::{Value, json};

use crate::args::Format;
use crate::output::coverage::Coverage;
use crate::output::text;

/// Converts `node` to a Kubernetes ObjectReference in JSON. Empty fields are omitted.
pub(crate) fn object(node: Node<'_>) -> Value {
    let uid = node.uid().to_string();
    reference([
        ("apiVersion", node.api_version()),
        ("kind", node.kind()),
        ("namespace", node.namespace()),
        ("name", node.name()),
        ("uid", &uid),
    ])
}

/// Like [`object`], for an object that may not exist.
pub(crate) fn target(Target { resource, namespace, name }: &Target) -> Value {
    reference([
        ("apiVersion", &resource.api_version()),
        ("kind", &resource.kind),
        ("namespace", namespace),
        ("name", name),
    ])
}

fn reference<const N: usize>(fields: [(&str, &str); N]) -> Value {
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

/// A result for scripts. If it is incomplete, its first field says so.
#[derive(Serialize)]
pub(crate) struct Document {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    incomplete: Vec<Value>,
    #[serde(flatten)]
    fields: Value,
}

impl Document {
    pub(crate) fn new(cluster: &dyn Coverage, fields: Value) -> Document {
        let failures = cluster.failures().into_iter();
        let incomplete = failures.map(|(resource, reason)| json!({"resource": resource, "reason": reason}));
        Document { incomplete: incomplete.collect(), fields }
    }

    /// The document as JSON on one line.
    pub(crate) fn to_line(&self) -> io::Result<String> {
        Ok(serde_json::to_string(self)?)
    }

    pub(crate) fn to_yaml(&self) -> io::Result<String> {
        // kubectl refuses a block whose text begins with a tab.
        let options = serde_saphyr::ser_options! { prefer_block_scalars: false };
        serde_saphyr::to_string_with_options(self, options).map_err(io::Error::other)
    }
}

/// Writes a command's result, and adds the field `notIncluded`, which names what could not be listed or read.
pub(crate) fn write(
    cluster: &dyn Coverage,
    format: Format,
    mut fields: Value,
    out: &mut dyn Write,
) -> io::Result<()> {
    if format == Format::Name {
        return write_names(cluster, &fields, out);
    }
    fields["notIncluded"] = cluster.not_included().into();
    let document = Document::new(cluster, fields);
    match format {
        Format::Yaml => write!(out, "{}", document.to_yaml()?),
        _ => writeln!(out, "{}", serde_json::to_string_pretty(&document)?),
    }
}

/// Writes the names of the objects that a command is about, as `kubectl get -o name` does.
fn write_names(cluster: &dyn Coverage, fields: &Value, out: &mut dyn Write) -> io::Result<()> {
    /// The output fields that can contain objects. Only the first field that is present is used.
    const FOUND: [&str; 7] = ["causes", "owners", "deleted", "objects", "problems", "jobs", "object"];
    let mut names = BTreeSet::new();
    let results = fields["items"].as_array().map_or(std::slice::from_ref(fields), Vec::as_slice);
    for found in results.iter().filter_map(|result| FOUND.iter().find_map(|field| result.get(field))) {
        collect_names(found, cluster.implied_namespace(), &mut names);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn yaml_quotes_text_that_begins_with_a_tab() {
        let document = Document { incomplete: Vec::new(), fields: json!({"log": "\tat main\nat run\n"}) };
        assert_eq!(document.to_yaml().unwrap(), "log: \"\\tat main\\nat run\\n\"\n");
    }
}
