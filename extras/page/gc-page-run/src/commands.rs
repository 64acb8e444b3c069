//! The commands on the live page. Its script makes none, so that `kubectl gc ui` can send each to the right cluster.
//!
//! A command of the plugin is a field whose name ends in `Command`.

use gc_api::json::Json;
use gc_api::{ObjectId, shell_word};
use serde_json::Value;

const PLUGIN: &str = "kubectl gc ";

/// Makes the line that the user can paste from the quoted arguments of a command of the plugin.
pub type WriteCommand = dyn Fn(&str) -> String + Send + Sync;

/// Adds the commands that name no object.
pub(crate) fn add_general(status: &mut Value) {
    for verb in ["held", "ui", "undo"] {
        status[format!("{verb}Command")] = format!("{PLUGIN}{verb}").into();
    }
}

/// Adds `whyCommand` to each object in `data`.
pub(crate) fn add_why(data: &mut Value) {
    add(data, "whyCommand", &|object| {
        Some(format!("{PLUGIN}why {}", arguments(object, &type_and_name(object))?))
    });
}

/// Adds `undoCommand` to each object in `data`. `undo` also takes a UID, which replaces a name that needs quotes.
pub fn add_undo(data: &mut Value) {
    add(data, "undoCommand", &|object| {
        let arguments =
            arguments(object, &type_and_name(object)).or_else(|| arguments(object, object.text("uid")))?;
        Some(format!("{PLUGIN}undo {arguments}"))
    });
}

fn add(data: &mut Value, field: &str, command: &dyn Fn(&Value) -> Option<String>) {
    if !data.text("name").is_empty() && data["uid"].is_string() {
        data[field] = command(data).into();
        return;
    }
    match data {
        Value::Array(items) => items.iter_mut().for_each(|item| add(item, field, command)),
        Value::Object(fields) => fields.values_mut().for_each(|part| add(part, field, command)),
        _ => {}
    }
}

fn type_and_name(object: &Value) -> String {
    let [api_version, kind, name] = ["apiVersion", "kind", "name"].map(|field| object.text(field));
    // Entries of old journal files have no kind.
    if kind.is_empty() {
        return format!("{}/{name}", object.text("resource"));
    }
    ObjectId::new(api_version, kind, "", name, "").reference().type_and_name()
}

/// `None` if a word needs quotes, because gc-daemon does not know the user's shell.
fn arguments(object: &Value, subject: &str) -> Option<String> {
    let namespace = object.text("namespace");
    let words = if namespace.is_empty() { vec![subject] } else { vec![subject, "-n", namespace] };
    let is_plain =
        subject.starts_with(char::is_alphanumeric) && words.iter().all(|word| shell_word(word) == *word);
    is_plain.then(|| words.join(" "))
}

/// Lets `write` make each command of the plugin in `data` again.
pub fn rewrite(data: &mut Value, write: &WriteCommand) {
    match data {
        Value::Array(items) => items.iter_mut().for_each(|item| rewrite(item, write)),
        Value::Object(fields) => {
            for (name, field) in fields {
                match field.as_str().and_then(|line| line.strip_prefix(PLUGIN)) {
                    Some(arguments) if name.ends_with("Command") => *field = write(arguments).into(),
                    _ => rewrite(field, write),
                }
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{add_undo, rewrite};

    #[test]
    fn r14_commands_are_rewritten_and_need_no_quotes() {
        let mut data = json!([
            {"apiVersion": "apps/v1", "kind": "Deployment", "namespace": "shop", "name": "web", "uid": "u1"},
            {"resource": "configmaps", "namespace": "shop", "name": "old", "uid": "u2"},
            {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "name": "kubectl gc $(id)", "uid": "u3"},
            {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "name": "a b", "uid": "--yes"},
        ]);
        add_undo(&mut data);
        rewrite(&mut data, &|arguments| format!("kubectl cascade {arguments} --context=prod"));
        let commands =
            Vec::from_iter(data.as_array().unwrap().iter().map(|object| object["undoCommand"].as_str()));
        assert_eq!(
            commands,
            [
                Some("kubectl cascade undo deployment.apps/web -n shop --context=prod"),
                Some("kubectl cascade undo configmaps/old -n shop --context=prod"),
                Some("kubectl cascade undo u3 --context=prod"),
                None,
            ]
        );
        assert_eq!(data[2]["name"], "kubectl gc $(id)");
    }
}
