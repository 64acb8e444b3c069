//! `kubectl gc tree`: the owners above an object and the dependents below it.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::{ObjectExt, Target};
use gc_graph::{Node, Uid};
use gc_inventory::Inventory;
use gc_print::age;
use gc_read::read_without_data;
use gc_why::ObjectHistory;
use serde_json::{Value, json};

use crate::args::{Format, Objects};
use crate::cluster::ClusterView;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::row::Row;
use crate::output::style::Style;
use crate::output::text::{and_more, node_name};
use crate::output::{graph, json};
use crate::select::selector::select;

/// If an owner has more than this many dependents of one kind that own nothing themselves, the tree collapses them into
/// one line. `-o wide` disables this limit.
const SIBLINGS_MAX: usize = 5;
/// Ancestors that no list returned are read one level at a time, up to this many levels. Each level repeats the
/// requests for all missing owners, so the limit bounds the number of requests.
const UNLISTED_LEVELS_MAX: usize = 10;

/// Prints each selected object with its ancestors and descendants. Other dependents of the ancestors are omitted.
pub(crate) fn tree(
    cluster: &mut ClusterView,
    objects: &Objects,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let found = select(cluster, objects, out)?.existing(out);
    let targets: Vec<Uid> = found.iter().map(|it| Uid::new(&it.meta.uid)).collect();
    cluster.list_families(&targets);
    read_ancestors(cluster, &targets);
    let inventory = &cluster.inventory;
    let nodes = targets.iter().filter_map(|uid| inventory.graph().get(uid));
    if matches!(out.format, Format::Json | Format::Yaml | Format::Name) {
        out.has_items = cluster.selects_many;
        for node in nodes {
            let above = ancestors(node);
            let objects = above.iter().filter_map(|uid| inventory.graph().get(uid)).chain(descendants(node));
            let objects: Value = objects.map(|node| with_owners(inventory, node)).collect();
            out.add(json!({"object": json::object(node), "objects": objects}));
        }
        return Ok(());
    }
    // An object below another selected object is already in that object's tree, unless it has further owners.
    let mut nodes: Vec<Node<'_>> = nodes.collect();
    nodes.sort_by_cached_key(|node| ancestors(*node).len());
    let (mut rows, mut covered) = (Vec::new(), BTreeSet::new());
    for node in nodes {
        if !covered.contains(&node.uid()) || node.owners().any(|owner| !covered.contains(&owner.uid())) {
            rows.extend(rows_of(cluster, node, out.style));
        }
        covered.extend(descendants(node).into_iter().chain([node]).map(Node::uid));
    }
    match out.format {
        format @ (Format::Dot | Format::Mermaid) => out.verbatim(|out| graph::write(&rows, format, out))?,
        _ if rows.is_empty() => {}
        _ => write_rows(cluster, rows, out),
    }
    Ok(())
}

/// The lines of the tree around one object.
fn rows_of(cluster: &ClusterView, node: Node<'_>, style: &Style) -> Vec<Row> {
    let inventory = &cluster.inventory;
    let namespace = if cluster.selects_many { cluster.shown_namespace() } else { node.namespace() };
    let above = ancestors(node);
    let is_top = |it: &Node<'_>| it.owners().all(|owner| owner == *it);
    let mut tops: Vec<Node<'_>> =
        above.iter().filter_map(|uid| inventory.graph().get(uid)).filter(is_top).collect();
    tops.sort_by_key(|it| node_name(*it, namespace));
    let mut printer = Printer {
        target: node,
        inventory,
        above: &above,
        printed: BTreeSet::new(),
        namespace,
        is_wide: style.is_wide,
        rows: Vec::new(),
    };
    tops.into_iter().for_each(|top| printer.print(top));
    // Objects in an ownership cycle, or below one, may not be reachable from any root. Print them starting from the
    // cycle.
    for rest in [node].into_iter().chain(above.iter().filter_map(|uid| inventory.graph().get(uid))) {
        if !printer.printed.contains(&rest.uid()) {
            printer.print(cycle_above(rest));
        }
    }
    printer.rows
}

/// Reads the ancestors that no list returned, one level at a time. The lists of a namespace contain neither a
/// cluster-scoped owner nor the owners above it.
fn read_ancestors(cluster: &mut ClusterView, objects: &[Uid]) {
    let count = |inventory: &Inventory| -> usize {
        objects.iter().filter_map(|uid| inventory.graph().get(uid)).map(|node| ancestors(node).len()).sum()
    };
    for _ in 0..UNLISTED_LEVELS_MAX {
        let before = count(&cluster.inventory);
        cluster.read_missing_owners();
        if count(&cluster.inventory) == before {
            return;
        }
    }
}

/// Prints the tree as a table, with the status and the age of each object.
fn write_rows(cluster: &ClusterView, rows: Vec<Row>, out: &mut Report<'_>) {
    /// The maximum number of objects whose status is read. More reads would dominate the command's run time.
    const READS_MAX: usize = 200;
    let shown: BTreeSet<Uid> = rows.iter().take(READS_MAX).map(|row| row.uid.clone()).collect();
    let objects = read_statuses(cluster, shown);
    let mut table = vec![["NAME", "STATUS", "AGE"].map(str::to_owned).to_vec()];
    table.extend(rows.into_iter().map(|Row { prefix, text, uid, .. }| {
        let (status, age) =
            objects.get(&uid).map(|object| status_and_age(object, cluster.now_s())).unwrap_or_default();
        vec![format!("{prefix}{text}"), status, age]
    }));
    out.table("", &table);
}

fn read_statuses(cluster: &ClusterView, uids: BTreeSet<Uid>) -> BTreeMap<Uid, Value> {
    let located = uids.into_iter().filter_map(|uid| Some((cluster.target_of(&uid)?, uid)));
    let (targets, uids): (Vec<Target>, Vec<Uid>) = located.unzip();
    let mut objects = BTreeMap::new();
    for ((target, uid), read) in targets.iter().zip(uids).zip(read_without_data(cluster, &targets)) {
        if let Some(object) = cluster.outcome(&target.resource, read).optional().flatten() {
            objects.insert(uid, object);
        }
    }
    objects
}

/// Returns the STATUS and AGE columns for `object`. To work for many kinds, the status uses only the deletionTimestamp,
/// the phase, and the conditions `Ready` and `Available`.
fn status_and_age(object: &Value, now_s: i64) -> (String, String) {
    let conditions = object.pointer("/status/conditions").and_then(Value::as_array);
    let condition = |name: &str| conditions.into_iter().flatten().find(|it| it["type"] == name);
    let status = match (condition("Ready").or_else(|| condition("Available")), &object["status"]["phase"]) {
        _ if object.is_terminating() => "Terminating",
        (_, Value::String(phase)) if phase != "Running" => phase,
        (Some(ready), _) if ready["status"] == "True" => "Ready",
        (Some(_), _) => "NotReady",
        (None, phase) => phase.as_str().unwrap_or_default(),
    };
    let created_s = ObjectHistory::new(object).created_s;
    (status.to_owned(), created_s.map(|created_s| age(now_s - created_s)).unwrap_or_default())
}

fn with_owners(inventory: &Inventory, node: Node<'_>) -> Value {
    let mut object = json::object(node);
    object["exists"] = match node.is_virtual() {
        true if inventory.is_absent(&node.coordinate()) => false.into(),
        true => Value::Null,
        false => true.into(),
    };
    object["owners"] = node.owners().map(|owner| owner.uid().to_string()).collect();
    object
}

/// The dependents of an object, their dependents, and so on.
fn descendants(node: Node<'_>) -> Vec<Node<'_>> {
    let mut seen = BTreeSet::from([node.uid()]);
    let mut found = vec![node];
    let mut at = 0;
    while let Some(next) = found.get(at).copied() {
        found.extend(next.dependents().filter(|it| seen.insert(it.uid())));
        at += 1;
    }
    found.split_off(1)
}

/// The object itself and its owners, their owners, and so on.
fn ancestors(node: Node<'_>) -> BTreeSet<Uid> {
    let mut found = BTreeSet::from([node.uid()]);
    let mut to_do = vec![node];
    while let Some(next) = to_do.pop() {
        to_do.extend(next.owners().filter(|owner| found.insert(owner.uid())));
    }
    found
}

/// Follows owner references from `node`, and returns the first object that is reached twice.
fn cycle_above(mut node: Node<'_>) -> Node<'_> {
    let mut seen = BTreeSet::new();
    while seen.insert(node.uid()) {
        node = node.owners().next().unwrap_or(node);
    }
    node
}

struct Printer<'a> {
    target: Node<'a>,
    inventory: &'a Inventory,
    above: &'a BTreeSet<Uid>,
    printed: BTreeSet<Uid>,
    namespace: &'a str,
    is_wide: bool,
    rows: Vec<Row>,
}

/// A line that is still to be printed.
struct Line<'a> {
    /// The box-drawing characters before the name.
    prefix: String,
    /// The indentation for the dependents of `node`, including the vertical lines of the tree.
    below: String,
    node: Node<'a>,
    owner: Option<Uid>,
    /// The number of siblings that are collapsed into this line, not counting `node`.
    others: usize,
    /// Whether `node` is a descendant of the target. All dependents of the target and its descendants are printed; for
    /// an ancestor, only the dependents that lead to the target are printed.
    is_below: bool,
}

impl<'a> Printer<'a> {
    fn print(&mut self, top: Node<'a>) {
        let (prefix, below) = (String::new(), String::new());
        let line = Line { prefix, below, node: top, owner: None, others: 0, is_below: false };
        let mut lines = vec![line];
        while let Some(line) = lines.pop() {
            let is_repeated = !self.printed.insert(line.node.uid());
            let text = self.describe(&line, is_repeated);
            if !is_repeated && line.others == 0 {
                lines.extend(self.dependents(&line));
            }
            let Line { prefix, node, owner, .. } = line;
            self.rows.push(Row { prefix, text, uid: node.uid(), owner });
        }
    }

    fn describe(&self, line: &Line<'_>, is_repeated: bool) -> String {
        let node = line.node;
        let mut text = and_more(node_name(node, self.namespace), line.others);
        if node.is_virtual() {
            let is_absent = self.inventory.is_absent(&node.coordinate());
            text.push_str(if is_absent { " (does not exist)" } else { " (unknown)" });
        }
        if node == self.target && 1 < self.above.len() && !is_repeated {
            text.push_str(" (this object)");
        }
        if is_repeated && node.has_dependents() {
            text.push_str(" (see above)");
        }
        text
    }

    /// Returns the lines for the dependents of `line.node`. They are in reverse order, because the caller pops them
    /// from a stack.
    fn dependents(&self, line: &Line<'a>) -> Vec<Line<'a>> {
        let is_below = line.is_below || line.node == self.target;
        let is_shown = |it: &Node<'_>| is_below || self.above.contains(&it.uid());
        let mut nodes: Vec<Node<'a>> = line.node.dependents().filter(is_shown).collect();
        nodes.sort_by_cached_key(|it| node_name(*it, self.namespace));
        let siblings_max = if self.is_wide { usize::MAX } else { SIBLINGS_MAX };
        let groups = group_similar(&nodes, siblings_max);
        let last = groups.len().saturating_sub(1);
        let to_line = |(index, (node, others))| {
            let (branch, space) = if index == last { ("└─ ", "   ") } else { ("├─ ", "│  ") };
            let (prefix, below) = (format!("{}{branch}", line.below), format!("{}{space}", line.below));
            Line { prefix, below, node, owner: Some(line.node.uid()), others, is_below }
        };
        groups.into_iter().enumerate().map(to_line).rev().collect()
    }
}

/// Pairs each node to print with the number of omitted nodes after it. Of more than `siblings_max` similar nodes in a
/// row, only the first is printed.
fn group_similar<'g>(nodes: &[Node<'g>], siblings_max: usize) -> Vec<(Node<'g>, usize)> {
    let is_similar = |a: &Node<'_>, b: &Node<'_>| {
        a.kind() == b.kind()
            && a.api_version() == b.api_version()
            && a.is_being_deleted() == b.is_being_deleted()
            && !a.has_dependents()
            && !b.has_dependents()
    };
    let groups = nodes.chunk_by(is_similar).flat_map(|group| match group {
        [first, .., _] if siblings_max < group.len() => vec![(*first, group.len() - 1)],
        _ => group.iter().map(|node| (*node, 0)).collect(),
    });
    groups.collect()
}
