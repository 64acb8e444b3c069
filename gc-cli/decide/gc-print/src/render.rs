//! Turns a command into a line for the shell of this system.

use std::fmt;

use gc_api::shell_word;

use crate::command::{Argument, Command, End, Program};
use crate::flags::Renderer;

impl Renderer {
    /// The line that the user can paste. Characters that are not printable are not escaped yet.
    pub fn line(&self, command: &Command) -> String {
        let mut renderer = command.pinned.as_deref().unwrap_or(self).clone();
        if command.is_for_other_user {
            renderer = Renderer::new(renderer.plugin());
        }
        let mut words = vec![renderer.program(command.program).to_owned()];
        words.extend(command.arguments.iter().map(|argument| renderer.argument(command, argument)));
        if !command.arguments.contains(&Argument::ClusterFlags) {
            words.push(renderer.flags_for(command.program));
        }
        if let Some(end) = &command.end {
            words.push(renderer.end(end));
        }
        join(words)
    }

    fn program(&self, program: Program) -> &str {
        match program {
            Program::Kubectl => "kubectl",
            Program::Plugin => self.plugin(),
            Program::Helm => "helm",
            Program::Other => "",
        }
    }

    fn flags_for(&self, program: Program) -> String {
        match program {
            Program::Kubectl | Program::Plugin => self.quoted_flags().trim_start().into(),
            Program::Helm => self.helm_flags(),
            Program::Other => String::new(),
        }
    }

    fn argument(&self, command: &Command, argument: &Argument) -> String {
        match argument {
            Argument::Word(word) => shell_word(word),
            Argument::Flag(name, value) => format!("--{name}={}", shell_word(value)),
            Argument::Portable(text) => format!("\"{text}\""),
            Argument::OutputOf(other) => format!("$({})", self.line(other)),
            Argument::Objects => join(command.objects.iter().map(|it| self.argument(command, it)).collect()),
            Argument::ClusterFlags => self.flags_for(command.program),
            Argument::Verbatim(text) => text.clone(),
        }
    }

    fn end(&self, end: &End) -> String {
        match end {
            End::Exec(program) => format!("-- {program}"),
            End::Pipe(next) => format!("| {}", self.line(next)),
            End::File(file) => format!("> {}", shell_word(file)),
        }
    }
}

fn join(mut words: Vec<String>) -> String {
    words.retain(|word| !word.is_empty());
    words.join(" ")
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Renderer::default().line(self))
    }
}
