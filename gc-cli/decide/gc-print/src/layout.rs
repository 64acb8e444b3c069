//! Fits a document to the width of the terminal.

use gc_api::printable;
use textwrap::core::display_width;

use crate::command::Command;
use crate::document::{Block, Cell, Document};
use crate::flags::Renderer;
use crate::wrap::{words, wrap};

/// The spaces between two columns, as in kubectl.
const GAP: usize = 3;
/// If less is left for the last column, its text is not wrapped inside that column.
const LAST_COLUMN_MIN: usize = 24;
/// The rest of a row must not look like the next row.
const CONTINUATION: &str = "    ";

/// Turns documents into text.
#[derive(Clone, Copy, Debug, Default)]
pub struct Layout {
    /// The width of the terminal. Without one, no line is broken, so that scripts and `grep` find whole sentences.
    pub columns: Option<usize>,
}

/// A row of a table, which is escaped and aligned.
struct Row {
    /// Everything before the last cell.
    start: String,
    last: String,
    ends_with_command: bool,
}

impl Layout {
    /// The text of `document`.
    pub fn render(self, document: &Document, renderer: &Renderer) -> String {
        document.blocks.iter().map(|block| self.block(block, renderer)).collect()
    }

    /// Breaks `text` into lines. The first begins with `first`, and the others with `rest`.
    pub fn fill(self, first: &str, rest: &str, text: &str) -> String {
        let text = printable(text);
        let Some(columns) = self.columns else { return format!("{first}{text}") };
        wrap(&text, columns, first, rest)
    }

    /// The columns that the last cell of a listing has, if `rows` has its other cells and one more.
    pub fn last_column_width(self, rows: &[Vec<String>]) -> Option<usize> {
        let below = self.columns?.saturating_sub(CONTINUATION.len());
        let mut widths = column_widths(rows);
        widths.pop();
        Some(self.width_after(widths.iter().sum()).unwrap_or(below))
    }

    fn block(self, block: &Block, renderer: &Renderer) -> String {
        match block {
            Block::EmptyLine => "\n".into(),
            Block::Paragraph { first, rest, text } => self.fill(first, rest, text) + "\n",
            Block::Heading(text, None) => self.fill("", "", text) + "\n",
            Block::Heading(text, Some(color)) => {
                format!("\x1b[1;{}m{}\x1b[0m\n", *color as u8, self.fill("", "", text))
            }
            Block::Question(text) => self.fill("", "", text) + " ",
            Block::Command(start, command) => format!("{start}{}\n", command_text(command, renderer)),
            Block::Instruction(text, command) => {
                let separator = if self.columns.is_some() { "\n  " } else { " " };
                format!("{}{separator}{}\n", self.fill("", "  ", text), command_text(command, renderer))
            }
            Block::Table(indent, rows) => {
                align(indent, rows, renderer).iter().map(|row| self.table_row(row) + "\n").collect()
            }
            Block::Listing(indent, rows) => {
                align(indent, rows, renderer).iter().map(|row| self.listing_row(indent, row) + "\n").collect()
            }
            Block::Verbatim(text) => text.clone(),
        }
    }

    fn table_row(self, row: &Row) -> String {
        let line = format!("{}{}", row.start, row.last);
        let line = line.trim_end();
        if row.ends_with_command || self.columns.is_none_or(|columns| display_width(line) <= columns) {
            return line.into();
        }
        let start = display_width(&row.start);
        if self.width_after(start).is_some() {
            return self.fill(&row.start, &" ".repeat(start), &row.last);
        }
        // Wrapped as prose, the cells would land in other columns. So the terminal breaks the row, as it does for kubectl.
        line.into()
    }

    fn listing_row(self, indent: &str, row: &Row) -> String {
        let widest = words(&row.last).iter().map(|word| display_width(word.trim_end())).max().unwrap_or(0);
        let fits = self.width_after(display_width(&row.start)).is_some_and(|width| widest <= width);
        if fits || row.ends_with_command || self.columns.is_none() {
            return self.table_row(row);
        }
        let below = format!("{indent}{CONTINUATION}");
        format!("{}\n{}", self.fill("", "", row.start.trim_end()), self.fill(&below, &below, &row.last))
    }

    fn width_after(self, start: usize) -> Option<usize> {
        self.columns?.checked_sub(start).filter(|width| LAST_COLUMN_MIN <= *width)
    }
}

fn align(indent: &str, rows: &[Vec<Cell>], renderer: &Renderer) -> Vec<Row> {
    let texts: Vec<Vec<String>> =
        rows.iter().map(|row| row.iter().map(|cell| cell_text(cell, renderer)).collect()).collect();
    let widths = column_widths(&texts);
    let mut aligned = Vec::new();
    for (cells, mut texts) in rows.iter().zip(texts) {
        // An earlier cell can use the width of empty ones.
        while texts.last().is_some_and(String::is_empty) {
            texts.pop();
        }
        let last = texts.pop().unwrap_or_default();
        let mut start = indent.to_owned();
        for (text, width) in texts.iter().zip(&widths) {
            start += text;
            start += &" ".repeat(width.saturating_sub(display_width(text)));
        }
        // All lines of an indented cell keep its indentation.
        let (spaces, last) = last.split_at(last.len() - last.trim_start().len());
        start += spaces;
        let ends_with_command = matches!(cells.last(), Some(Cell::Command(_) | Cell::IndentedCommand(_)));
        aligned.push(Row { start, last: last.into(), ends_with_command });
    }
    aligned
}

/// The width of each column, with the gap after it.
fn column_widths(rows: &[Vec<String>]) -> Vec<usize> {
    let mut widths = vec![0; rows.iter().map(Vec::len).max().unwrap_or(0)];
    for row in rows {
        for (width, cell) in widths.iter_mut().zip(row) {
            *width = (display_width(&printable(cell)) + GAP).max(*width);
        }
    }
    widths
}

fn cell_text(cell: &Cell, renderer: &Renderer) -> String {
    match cell {
        Cell::Text(text) => printable(text),
        Cell::Command(command) => command_text(command, renderer),
        Cell::IndentedCommand(command) => format!("  {}", command_text(command, renderer)),
    }
}

fn command_text(command: &Command, renderer: &Renderer) -> String {
    printable(&renderer.line(command))
}
