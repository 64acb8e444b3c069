//! The text of a report, before it has a width.

use crate::command::Command;

/// The parts of a report, in order.
#[derive(Clone, Debug, Default)]
pub struct Document {
    pub(crate) blocks: Vec<Block>,
}

/// One part of a [`Document`]. Text can come from the cluster: the layout escapes it, except in `Verbatim`.
#[derive(Clone, Debug)]
pub enum Block {
    /// Separates other blocks.
    EmptyLine,
    /// Text that is broken into lines.
    Paragraph {
        /// The start of the first line.
        first: String,
        /// The start of the other lines.
        rest: String,
        /// The words.
        text: String,
    },
    /// A paragraph without indentation. With a color, it is bold too.
    Heading(String, Option<Color>),
    /// A paragraph after which the user types in the same line.
    Question(String),
    /// An indentation or a label, and a command. The line is never broken.
    Command(String, Command),
    /// A sentence, and the command with which it ends. In a terminal, the command gets a line of its own.
    Instruction(String, Command),
    /// An indentation, and rows with aligned columns. Only the last column is broken into lines. If it is too narrow,
    /// the row continues in the next line.
    Table(&'static str, Vec<Vec<Cell>>),
    /// Like `Table`, but a last cell that does not fit moves below its row as a whole.
    Listing(&'static str, Vec<Vec<Cell>>),
    /// Output for programs, with its own line ends.
    Verbatim(String),
}

/// One cell of a table.
#[derive(Clone, Debug)]
pub enum Cell {
    /// Words.
    Text(String),
    /// A row that ends with a command is never broken.
    Command(Command),
    /// A command that belongs to the cell above it.
    IndentedCommand(Command),
}

/// The color of a heading, with its ANSI code.
#[derive(Clone, Copy, Debug)]
pub enum Color {
    /// The user has to act.
    Red = 31,
    /// No action is needed.
    Green = 32,
    /// The state is unclear.
    Yellow = 33,
}

impl From<String> for Cell {
    fn from(text: String) -> Cell {
        Cell::Text(text)
    }
}

impl From<&str> for Cell {
    fn from(text: &str) -> Cell {
        Cell::Text(text.into())
    }
}

impl Document {
    /// Adds a block at the end, unless it is a table without rows.
    pub fn push(&mut self, block: Block) {
        if !matches!(&block, Block::Table(_, rows) | Block::Listing(_, rows) if rows.is_empty()) {
            self.blocks.push(block);
        }
    }

    /// Adds a paragraph whose first line begins with `first`, and the others with `rest`.
    pub fn paragraph(&mut self, first: &str, rest: &str, text: &str) {
        self.push(Block::Paragraph { first: first.into(), rest: rest.into(), text: text.into() });
    }

    /// Adds the blocks of `other` at the end.
    pub fn append(&mut self, other: Document) {
        self.blocks.extend(other.blocks);
    }

    /// The blocks so far.
    pub fn blocks(&self) -> &[Block] {
        &self.blocks
    }

    /// Whether it has no block.
    pub fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    /// Removes the empty lines after the last other block.
    pub fn trim_end(&mut self) {
        while let [.., _, Block::EmptyLine] = self.blocks[..] {
            self.blocks.pop();
        }
    }
}
