//! Compares what a program did with what its row expects.

use std::collections::BTreeSet;
use std::path::PathBuf;

use serde_json::Value;

use super::row::{Outcome, Part, Row};
use crate::support::json::ValueExt;

/// How the lines begin that may accompany a one-line error.
const BESIDE_ERRORS: [&str; 2] = ["Warning: ", "For more information"];

/// What one program did.
#[derive(Default)]
pub struct Observation {
    /// `None` if the program did not end.
    pub status: Option<i32>,
    pub out: String,
    pub err: String,
    pub identities: BTreeSet<String>,
    pub route: BTreeSet<&'static str>,
    pub passes_check: bool,
    pub home: PathBuf,
}

/// Describes how the two programs deviate from `row`, or returns `None` if they do not.
pub fn describe_failure(row: &Row, [kubectl, plugin]: &[Observation; 2]) -> Option<String> {
    let mut of_plugin = deviations(&row.plugin, plugin, previewed(&plugin.out));
    let errors = plugin
        .err
        .lines()
        .filter(|line| !line.is_empty() && !BESIDE_ERRORS.iter().any(|it| line.starts_with(it)));
    if matches!(row.plugin.outcome, Outcome::Refuses(_)) && errors.count() > 1 {
        of_plugin.push("the error has several lines".into());
    }
    if row.plugin.identity != Some("reader") && plugin.status == Some(0) && has_gaps(&plugin.out) {
        of_plugin.push("the answer is incomplete".into());
    }
    let of_kubectl = deviations(&row.kubectl, kubectl, deleted(&kubectl.out));
    let mut text = String::new();
    for (name, part, seen, deviations) in [
        ("kubectl (so the row is wrong)", &row.kubectl, kubectl, of_kubectl),
        ("plugin", &row.plugin, plugin, of_plugin),
    ] {
        if !deviations.is_empty() {
            text += &format!("    {name}: {}\n", deviations.join("; "));
            text += &format!("      {} $ {} {}\n", seen.home.display(), part.command, row.typed);
            let lines = seen.err.lines().chain(seen.out.lines()).filter(|line| !line.trim().is_empty());
            text.extend(lines.take(4).map(|line| format!("      | {line:.300}\n")));
        }
    }
    let difference = match row.difference {
        "" => String::new(),
        reason => format!(" (intended difference: {reason})"),
    };
    (!text.is_empty()).then(|| format!("  row {}{difference}\n{text}", row.name))
}

fn deviations(part: &Part, seen: &Observation, objects: BTreeSet<String>) -> Vec<String> {
    let (status, text, output) = match part.outcome {
        Outcome::Selects(_) => (0, "", String::new()),
        Outcome::Refuses(text) => (1, text, seen.err.clone()),
        Outcome::Exits(status, text) => (status, text, seen.out.clone() + &seen.err),
    };
    match seen.status {
        None => return vec!["it hangs".into()],
        Some(actual) if actual != status => return vec![format!("exit status {actual} instead of {status}")],
        Some(_) => {}
    }
    let mut found = Vec::new();
    if !text.to_lowercase().split('|').any(|text| output.to_lowercase().contains(text)) {
        found.push(format!("it does not say {text:?}"));
    }
    if let Outcome::Selects(expected) = part.outcome
        && objects != expected.split_whitespace().map(str::to_owned).collect()
    {
        found.push(format!("it selects {:?} instead of {expected:?}", Vec::from_iter(objects).join(" ")));
    }
    if let Some(expected) = part.identity
        && !seen.identities.iter().eq([expected])
    {
        found.push(format!("its users are {:?} instead of {expected:?}", seen.identities));
    }
    if !seen.route.iter().copied().eq(part.route.split_whitespace()) {
        found.push(format!("its route is {:?} instead of {:?}", seen.route, part.route));
    }
    if !seen.passes_check {
        found.push(format!("this check fails: {}", part.check));
    }
    found
}

/// The objects in lines such as `deployment.apps "web" deleted from shop namespace (server dry run)`.
fn deleted(out: &str) -> BTreeSet<String> {
    let object = |line: &str| match line.replace('"', "").split(' ').collect::<Vec<_>>()[..] {
        [kind, name, "deleted", "from", namespace, ..] => Some(format!("{namespace}/{kind}/{name}")),
        [kind, name, "deleted", ..] => Some(format!("/{kind}/{name}")),
        _ => None,
    };
    out.lines().filter_map(object).collect()
}

/// The objects in the output of `preview delete -o json` or `why -o json`.
fn previewed(out: &str) -> BTreeSet<String> {
    let object = |it: &Value| {
        let group = it["apiVersion"].text().split_once('/').map(|(group, _)| format!(".{group}"));
        let kind = it["kind"].text().to_lowercase() + &group.unwrap_or_default();
        format!("{}/{kind}/{}", it["namespace"].text(), it["name"].text())
    };
    let answer: Value = serde_json::from_str(out).unwrap_or_default();
    answer["deleted"].elements().chain(answer.get("object")).map(object).collect()
}

/// Whether the plugin's JSON output names resources that it could not list.
fn has_gaps(out: &str) -> bool {
    serde_json::from_str::<Value>(out).unwrap_or_default()["notIncluded"].elements().next().is_some()
}
