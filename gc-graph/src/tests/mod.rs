//! Tests of the requirements, with changes as input, and effects and graphs as expected output.

mod bounds;
mod changes;
mod coordinates;
mod forecasts;
mod hostile;
mod lists;
mod model;
mod properties;
mod questions;

use std::collections::BTreeMap;

use expect_test::Expect;

use crate::fixture::{Change, Fixture, Object, print};
use crate::{Effect, Graph, OwnerReference};

/// Applies the changes in `text`, checks the graph's invariants, and returns the effects.
#[track_caller]
fn apply(fixture: &mut Fixture, text: &str) -> Vec<Effect> {
    let mut effects = Vec::new();
    for step in fixture.parse(text).unwrap() {
        step.change.apply(&mut fixture.graph, &mut effects);
    }
    fixture.graph.check_invariants().unwrap();
    effects
}

/// The graph that results from the changes in `text`.
#[track_caller]
fn world(text: &str) -> Graph {
    let mut fixture = Fixture::new();
    apply(&mut fixture, text);
    fixture.graph
}

/// Runs the changes in `expect`, and checks that the effects and nodes in `expect` match the results. To add a test,
/// write only the changes and let `UPDATE_EXPECT=1 cargo test` fill in the rest.
///
/// Each change is followed by `=>` and its effects; long effects go on an indented line. The nodes of the graph follow
/// after `---`. Nodes that match their last observation are listed by UID only.
#[expect(clippy::needless_pass_by_value, reason = "expect![] stands in the argument list without a sigil")]
fn check(expect: Expect) {
    let script = expect.data().split("---").next().unwrap_or_default();
    let indent = script.lines().find(|line| !line.trim().is_empty()).map_or(0, indentation);
    let changes = script.lines().filter(|line| indentation(line) == indent);
    let script: String = changes.map(|line| format!("{}\n", line.split("  =>").next().unwrap())).collect();
    let mut fixture = Fixture::new();
    let (mut printed, mut observed) = (String::new(), BTreeMap::new());
    for step in fixture.parse(&script).unwrap() {
        let mut effects = Vec::new();
        step.change.apply(&mut fixture.graph, &mut effects);
        fixture.graph.check_invariants().unwrap_or_else(|problem| panic!("{problem} after {:?}", step.line));
        printed += &with_effects(&step.line, &effects);
        if let Change::Observe(object) = &step.change {
            observed.insert(object.coordinate.uid.to_string(), print_observed(object));
        }
    }
    let graph = print(&fixture.graph);
    observed.retain(|_, node| graph.lines().any(|line| line == node));
    printed += "---\n";
    if !observed.is_empty() {
        let uids: Vec<&str> = observed.keys().map(String::as_str).collect();
        printed += &format!("as observed: {}\n", uids.join(", "));
    }
    let others = graph.lines().filter(|line| !observed.values().any(|node| node == line));
    others.for_each(|node| printed += &format!("{node}\n"));
    expect.assert_eq(&printed);
}

/// Formats a change and its effects. Consecutive effects of the same kind are merged into a comma-separated list.
fn with_effects(change: &str, effects: &[Effect]) -> String {
    let (mut shown, mut last_kind) = (String::new(), String::new());
    for effect in effects.iter().map(ToString::to_string) {
        let (kind, of) = effect.split_once(' ').unwrap();
        shown += &if kind == last_kind { format!(", {of}") } else { format!("; {effect}") };
        last_kind = kind.to_owned();
    }
    match shown.strip_prefix("; ") {
        None => format!("{change}\n"),
        Some(shown) if change.len() + shown.len() < 100 => format!("{change}  => {shown}\n"),
        Some(shown) => format!("{change}\n    => {shown}\n"),
    }
}

/// The expected output of [`print`] for `object` in the ordinary case: its owner references match their owners, and it
/// is not being deleted.
fn print_observed(object: &Object) -> String {
    let owner = |reference: &OwnerReference| {
        let controller = if reference.controller == Some(true) { "*" } else { "" };
        format!("{}{controller}{}", reference.uid, if reference.blocks() { "!" } else { "" })
    };
    let owners: Vec<String> = object.owner_references.iter().map(owner).collect();
    let owners = if owners.is_empty() { String::new() } else { format!(" owners=[{}]", owners.join(", ")) };
    format!("{} rv={}{owners}", object.coordinate, object.resource_version)
}

fn indentation(line: &str) -> usize {
    line.len() - line.trim_start().len()
}
