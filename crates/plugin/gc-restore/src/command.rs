//! A command that the user can paste.

use std::collections::BTreeSet;
use std::fmt;

/// A command line. Its parts are quoted for a shell already.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Command {
    start: String,
    objects: BTreeSet<String>,
    end: String,
}

impl Command {
    /// A command that can take more objects than `object` between `start` and `end`.
    pub fn on(start: &str, object: String, end: &str) -> Command {
        Command { start: start.into(), objects: [object].into(), end: end.trim_start().into() }
    }

    /// Adds this command to `commands`, or only its objects to one that does the same with others.
    pub fn add_to(mut self, commands: &mut Vec<Command>) {
        match commands.iter_mut().find(|other| other.start == self.start && other.end == self.end) {
            Some(other) => {
                other.objects.append(&mut self.objects);
            }
            None => commands.push(self),
        }
    }
}

impl From<String> for Command {
    fn from(line: String) -> Command {
        Command { start: line, ..Command::default() }
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.start)?;
        let mut parts = self.objects.iter().chain([&self.end]).filter(|part| !part.is_empty());
        parts.try_for_each(|part| write!(f, " {part}"))
    }
}
