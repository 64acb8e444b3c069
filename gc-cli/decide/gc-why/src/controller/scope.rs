//! Which namespaces a controller watches, according to its flags and variables.

use gc_api::ObjectExt;
use gc_api::json::Json;
use serde_json::Value;

use super::workloads::containers;
use crate::finding::Setting;
use crate::vendors::{Habit, known};

/// The namespaces, and the setting that names them. `None` if the controller watches all, or if that is not clear.
pub(super) fn watched(workload: &Value) -> Option<(Vec<String>, Setting)> {
    containers(workload).iter().find_map(|it| of_variables(workload, it).or_else(|| of_flags(workload, it)))
}

fn of_variables(workload: &Value, container: &Value) -> Option<(Vec<String>, Setting)> {
    let is_scope = |name: &str| {
        let is_list = name.ends_with("NAMESPACE") || name.ends_with("NAMESPACES");
        let is_other = ["ALL", "IGNORE", "EXCLUDE"].iter().any(|it| name.contains(it));
        ((name.contains("WATCH") || name.contains("SCOPE")) && is_list && !is_other)
            || known!(Habit::NamespaceVariable(it) => *it).any(|it| it == name)
    };
    let variable = container.items("env").iter().find(|it| is_scope(it.text("name")))?;
    Some((parse(&value(workload, variable)?)?, Setting::Variable(variable.text("name").into())))
}

fn value(workload: &Value, variable: &Value) -> Option<String> {
    match variable.text("valueFrom.fieldRef.fieldPath") {
        "" => variable["value"].as_str().map(Into::into),
        "metadata.namespace" => Some(workload.namespace().into()),
        path => known!(Habit::NamespaceAnnotation(key) => *key)
            .find(|key| path.contains(key))
            .map(|key| workload.at("spec.template").annotation(key).unwrap_or_default().into()),
    }
}

fn of_flags(workload: &Value, container: &Value) -> Option<(Vec<String>, Setting)> {
    let words = container.items("command").iter().chain(container.items("args")).map(|it| it.text(""));
    let is_scope =
        words.clone().any(|word| known!(Habit::WatchesByFlag(it) => *it).any(|it| word.ends_with(it)));
    let mut found: Option<(Vec<String>, Setting)> = None;
    for (flag, text) in words.map(|it| it.split_once('=').unwrap_or((it, ""))) {
        let variable = text.strip_circumfix("$(", ')');
        let text = match variable {
            Some(name) => {
                container.items("env").iter().find(|it| it["name"] == name).and_then(|it| value(workload, it))
            }
            None => Some(text.to_owned()),
        };
        let text = text.unwrap_or_default();
        let namespaces = match flag.trim_start_matches('-') {
            "watch-all-namespaces" if text == "false" => vec![workload.namespace().to_owned()],
            "watch-namespace" | "watch-namespaces" | "namespaces" => parse(&text)?,
            // Many programs use this flag for the namespace in which they run.
            "namespace" if is_scope || text != workload.namespace() => parse(&text)?,
            "n" if is_scope => parse(&text)?,
            _ => continue,
        };
        found.get_or_insert_with(|| (Vec::new(), Setting::Flag(flag.into()))).0.extend(namespaces);
    }
    found
}

/// Returns `None` for anything but a list of plain names, such as a pattern.
fn parse(text: &str) -> Option<Vec<String>> {
    let names: Vec<String> = text.split(',').map(|it| it.trim().to_owned()).collect();
    let is_name =
        |it: &String| !it.is_empty() && it.chars().all(|it| it.is_ascii_alphanumeric() || it == '-');
    names.iter().all(is_name).then_some(names)
}
