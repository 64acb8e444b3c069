//! Fits text to the width of the terminal.

use std::io::{self, Write};

use textwrap::core::display_width;
use textwrap::{Options, WordSeparator, WordSplitter};

use crate::output::text::{and_more, printable, write_table};

/// Stands for a space at which no line may end. `printable` has escaped all control characters before.
const GLUE: &str = "\u{1}";
/// What stands between two columns.
const GAP: &str = "   ";
/// The first words of the commands that a user may paste. Such a line is indented, and is never broken.
const PROGRAMS: [&str; 4] = ["kubectl ", "helm ", "jq ", "ssh "];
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
        wrap(&text, columns, first, rest)
    }

    /// A sentence, and the command with which it ends. In a terminal, that gets a line of its own.
    pub(crate) fn fill_with_command(self, text: &str, command: Option<&str>) -> String {
        let separator = if self.columns.is_some() { "\n  " } else { " " };
        self.fill("", "  ", text)
            + &command.map(|it| format!("{separator}{}", printable(it))).unwrap_or_default()
    }

    /// Writes text whose lines all begin with `indent`.
    pub(crate) fn lines(self, out: &mut dyn Write, indent: &str, text: &str) -> io::Result<()> {
        writeln!(out, "{}", self.fill(indent, indent, text))
    }

    /// Writes text after an empty line.
    pub(crate) fn paragraph(self, out: &mut dyn Write, text: &str) -> io::Result<()> {
        writeln!(out, "\n{}", self.fill("", "  ", text))
    }

    /// Breaks each line that is too long. The new lines begin below its last column, or else below its first word.
    pub(crate) fn refill(self, text: &str) -> String {
        let Some(columns) = self.columns else { return text.into() };
        let lines: Vec<String> = text.split('\n').map(|line| self.refill_line(line, columns)).collect();
        lines.join("\n")
    }

    fn refill_line(self, line: &str, columns: usize) -> String {
        let indent = line.len() - line.trim_start_matches(' ').len();
        let is_command = 0 < indent && starts_with_program(&line[indent..]);
        if is_command || display_width(line.trim_end()) <= columns {
            return line.into();
        }
        let last_column = line.rfind(GAP).map(|at| at + GAP.len());
        let start = last_column.filter(|at| self.width_after(display_width(&line[..*at])).is_some());
        let (first, text) = line.split_at(start.unwrap_or(indent));
        // The rest of a row must not look like the next row.
        let hanging = if start.is_none() && text.contains(GAP) { 4 } else { 0 };
        wrap(text, columns, first, &" ".repeat(display_width(first) + hanging))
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
            // A name that does not fit beside the other cells gets a line of its own.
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

fn starts_with_program(text: &str) -> bool {
    PROGRAMS.iter().any(|program| text.starts_with(program))
}

/// Glues the words between two backticks, which is how a sentence quotes a command.
fn glue_commands(text: &str) -> String {
    let mut parts: Vec<String> = text.split('`').map(String::from).collect();
    for quoted in parts.iter_mut().skip(1).step_by(2).filter(|part| starts_with_program(part)) {
        *quoted = quoted.replace(' ', GLUE);
    }
    parts.join("`")
}

/// A word or a command that is too long stays whole. The terminal continues it on the next row, and copies it as one.
fn wrap(text: &str, columns: usize, first: &str, rest: &str) -> String {
    // The last column of a table can be a command.
    if first.trim_start().ends_with(GAP) && starts_with_program(text) {
        return format!("{first}{text}");
    }
    let options = Options::new(columns)
        .initial_indent(first)
        .subsequent_indent(rest)
        .break_words(false)
        .word_separator(WordSeparator::AsciiSpace)
        .word_splitter(WordSplitter::NoHyphenation);
    textwrap::fill(&glue_namespaces(&glue_commands(text)), options).replace(GLUE, " ")
}
