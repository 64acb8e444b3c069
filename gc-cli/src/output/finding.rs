//! Something that the user should know or do, with the commands for it.

use gc_print::{Block, Command, Document, Renderer};
use serde_json::{Value, json};

/// In the order in which a command ends. The last lines are those that are still on the screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Topic {
    Note,
    /// Something may not be as it was.
    Warning,
    /// A step that is left to the user, although nothing has gone wrong.
    Todo,
    /// Data that has not come back.
    Lost,
}

pub(crate) struct Finding {
    pub(crate) topic: Topic,
    pub(crate) text: String,
    /// In the order in which they must run.
    pub(crate) commands: Vec<Command>,
}

impl Finding {
    pub(crate) fn new(topic: Topic, text: impl Into<String>) -> Finding {
        Finding { topic, text: text.into(), commands: Vec::new() }
    }

    pub(crate) fn with(mut self, commands: impl IntoIterator<Item = Command>) -> Finding {
        for command in commands {
            command.add_to(&mut self.commands);
        }
        self
    }

    /// Whether it makes the exit status 2.
    pub(super) fn needs_attention(&self) -> bool {
        matches!(self.topic, Topic::Warning | Topic::Lost)
    }

    pub(super) fn to_document(&self, indent: &str) -> Document {
        let label = if self.needs_attention() { format!("{:?}: ", self.topic) } else { String::new() };
        let mut document = Document::default();
        document.paragraph(&format!("{indent}{label}"), indent, &self.text);
        for command in &self.commands {
            document.push(Block::Command(format!("{indent}  "), command.clone()));
        }
        document
    }

    /// For the standard error, if the standard output is for a script.
    pub(super) fn to_line(&self, renderer: &Renderer) -> String {
        format!("{} {}", self.text, self.command_lines(renderer).join(" && ")).trim_end().into()
    }

    pub(super) fn to_json(&self, renderer: &Renderer) -> Value {
        json!({"topic": format!("{:?}", self.topic), "text": self.text, "commands": self.command_lines(renderer)})
    }

    fn command_lines(&self, renderer: &Renderer) -> Vec<String> {
        self.commands.iter().map(|command| renderer.line(command)).collect()
    }
}
