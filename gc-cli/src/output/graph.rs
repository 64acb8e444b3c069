//! `-o dot` and `-o mermaid`: a tree as a graph, for Graphviz and for Markdown.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use crate::args::Format;
use crate::output::row::Row;
use crate::output::text::printable;

/// Writes the rows of a tree as a graph, with an arrow from each owner to each of its dependents.
pub(crate) fn write(rows: &[Row], format: Format, out: &mut dyn Write) -> io::Result<()> {
    let is_dot = format == Format::Dot;
    writeln!(out, "{}", if is_dot { "digraph {\n  node [shape=box]" } else { "flowchart TD" })?;
    // Use sequence numbers as node IDs. A UID in an owner reference can be any text, so it may not be a valid ID.
    let mut numbers = BTreeMap::new();
    // The trees of several objects can share ancestors.
    let mut arrows = BTreeSet::new();
    for row in rows {
        let new = numbers.len();
        let number = *numbers.entry(&row.uid).or_insert(new);
        if number == new {
            let label = escape(&row.text, if is_dot { "&#" } else { "#" });
            let (open, close) = if is_dot { (" [label=", "]") } else { ("[", "]") };
            writeln!(out, "  n{number}{open}\"{label}\"{close}")?;
        }
        if let Some(owner) = row.owner.as_ref().and_then(|owner| numbers.get(owner))
            && arrows.insert((*owner, number))
        {
            writeln!(out, "  n{owner} {} n{number}", if is_dot { "->" } else { "-->" })?;
        }
    }
    if is_dot { writeln!(out, "}}") } else { Ok(()) }
}

/// Replaces each character that could be markup with a numeric character reference, such as `&#34;` for Graphviz and
/// `#34;` for Mermaid.
fn escape(text: &str, prefix: &str) -> String {
    let mut escaped = String::new();
    for it in printable(text).chars() {
        if it.is_ascii_alphanumeric() || " -./:()".contains(it) {
            escaped.push(it);
        } else {
            escaped.push_str(&format!("{prefix}{};", u32::from(it)));
        }
    }
    escaped
}
