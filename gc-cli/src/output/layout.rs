//! Fits text to the width of the terminal.

use std::io::{self, Write};

use textwrap::{Options, WordSplitter};

use crate::output::text::{and_more, printable, write_table};

/// Stands for a space at which no line may end. `printable` has escaped all control characters before.
const GLUE: &str = "\u{1}";
/// If less is left for the last column of a table, each cell gets lines of its own.
const LAST_COLUMN_MIN: usize = 24;
/// How many names are listed if the output does not go to a terminal.
const NAMES_IN_PIPE: usize = 3;

/// The width of the terminal. Without one, no line is broken, so that scripts and `grep` find whole sentences.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Layout {
    pub(crate) columns: Option<usize>,
}

impl Layout {
    /// Breaks `text` into lines. The first begins with `first`, and the others with `rest`.
    pub(crate) fn fill(self, first: &str, rest: &str, text: &str) -> String {
        let text = printable(text);
        let Some(columns) = self.columns else { return format!("{first}{text}") };
        let glued = glue_namespaces(&text);
        wrap(&glued, options(columns, first, rest)).join("\n").replace(GLUE, " ")
    }

    /// Writes text whose lines all begin with `indent`.
    pub(crate) fn lines(self, out: &mut dyn Write, indent: &str, text: &str) -> io::Result<()> {
        writeln!(out, "{}", self.fill(indent, indent, text))
    }

    /// Writes text after an empty line.
    pub(crate) fn paragraph(self, out: &mut dyn Write, text: &str) -> io::Result<()> {
        writeln!(out, "\n{}", self.fill("", "  ", text))
    }

    /// Formats a command so that it can be pasted. The shells of Windows do not continue a line after a backslash.
    pub(crate) fn command(self, first: &str, command: &str) -> String {
        let command = printable(command);
        let Some(columns) = self.columns.filter(|_| !cfg!(windows)) else {
            return format!("{first}{command}");
        };
        // A shell would keep a backslash between quotes. An escaped quote is outside of them, and has no space around it.
        let glued = if command.contains(r"\'") { command.replace(' ', GLUE) } else { glue_quoted(&command) };
        wrap(&glued, options(columns.saturating_sub(2), first, "      ").break_words(false))
            .join(" \\\n")
            .replace(GLUE, " ")
    }

    /// Like [`write_table`], but the last column is broken into lines.
    pub(crate) fn table(self, out: &mut dyn Write, indent: &str, rows: &[Vec<String>]) -> io::Result<()> {
        if self.columns.is_none() {
            return write_table(out, indent, rows);
        }
        let widths = leading_widths(rows);
        let start = indent.len() + widths.iter().sum::<usize>();
        for (last, leading) in rows.iter().filter_map(|row| row.split_last()) {
            let cells =
                leading.iter().zip(&widths).map(|(cell, width)| format!("{:width$}", printable(cell)));
            let first = format!("{indent}{}", cells.collect::<String>());
            // A name is broken only if no line is wide enough for it.
            let widest = glue_namespaces(last).split(' ').map(str::len).max().unwrap_or(0);
            if self.width_after(start).is_some_and(|width| widest <= width) {
                writeln!(out, "{}", self.fill(&first, &" ".repeat(start), last).trim_end())?;
            } else {
                self.lines(out, "", first.trim_end())?;
                self.lines(out, &format!("{indent}    "), last)?;
            }
        }
        Ok(())
    }

    /// The columns that the last cell of a table has, if `rows` has its other cells and one more.
    pub(crate) fn last_column_width(self, rows: &[Vec<String>]) -> Option<usize> {
        let columns = self.columns?;
        Some(self.width_after(leading_widths(rows).iter().sum()).unwrap_or(columns.saturating_sub(4)))
    }

    fn width_after(self, start: usize) -> Option<usize> {
        self.columns?.checked_sub(start).filter(|width| LAST_COLUMN_MIN <= *width)
    }
}

/// Joins as many names as fit into `width` columns, but at least one, as in "a, b and 5 more".
pub(crate) fn fit(names: &[String], width: Option<usize>) -> String {
    let joined = |count: usize| and_more(names[..count].join(", "), names.len() - count);
    let Some(width) = width else { return joined(names.len().min(NAMES_IN_PIPE)) };
    let count = (1..=names.len().min(width)).rev().find(|count| joined(*count).chars().count() <= width);
    joined(count.unwrap_or(names.len().min(1)))
}

/// The width of each column but the last, with the gap after it.
fn leading_widths(rows: &[Vec<String>]) -> Vec<usize> {
    let leading = rows.iter().map(Vec::len).max().unwrap_or(1).saturating_sub(1);
    let width = |column| {
        rows.iter()
            .filter_map(|row| row.get(column))
            .map(|cell: &String| printable(cell).chars().count())
            .max()
    };
    (0..leading).map(|column| width(column).unwrap_or(0) + 3).collect()
}

fn glue_namespaces(text: &str) -> String {
    text.replace(" -n ", &format!("{GLUE}-n{GLUE}"))
}

fn glue_quoted(command: &str) -> String {
    let parts = command.split('\'').enumerate();
    let parts =
        parts.map(|(index, part)| if index % 2 == 1 { part.replace(' ', GLUE) } else { part.to_owned() });
    parts
        .collect::<Vec<_>>()
        .join("'")
        .replace(" -n ", &format!(" -n{GLUE}"))
        .replace(" -p ", &format!(" -p{GLUE}"))
}

fn options<'a>(columns: usize, first: &'a str, rest: &'a str) -> Options<'a> {
    Options::new(columns)
        .initial_indent(first)
        .subsequent_indent(rest)
        .word_splitter(WordSplitter::NoHyphenation)
}

fn wrap(text: &str, options: Options<'_>) -> Vec<String> {
    textwrap::wrap(text, options).into_iter().map(String::from).collect()
}
