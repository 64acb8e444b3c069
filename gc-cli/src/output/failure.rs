//! Errors, printed as kubectl prints them.

use crate::output::style::Style;

use std::{error, fmt, io};

use gc_client::{CONNECTION_REFUSED, Error};
use gc_print::Command;

/// What has failed, the error that has caused it, and what the user can do.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) kind: Kind,
    /// Empty if the source says it all.
    message: String,
    source: Option<Box<dyn error::Error + Send + Sync>>,
    hints: Vec<String>,
    /// The command of the last hint.
    pub(super) command: Option<Box<Command>>,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// For example an invalid argument or configuration, a timeout, or a failed request.
    Failed,
    /// The user may not look where something would be, so it is unknown whether it exists.
    Hidden,
    /// No object has this UID.
    UnknownUid(String),
    /// A change is unsafe or was not confirmed, or the plan is no longer the one that the user saw. The exit status is
    /// 3.
    Refused,
    /// Requests failed, and the message says so. No separate warning about an incomplete answer precedes it.
    Incomplete,
    /// The command ends with the steps that the user has to choose from, so only the exit status shows the failure.
    AwaitsChoice,
}

impl Failure {
    pub(crate) fn new(message: impl Into<String>) -> Failure {
        Failure {
            kind: Kind::Failed,
            message: message.into(),
            source: None,
            hints: Vec::new(),
            command: None,
        }
    }

    /// An error whose own message is meant for the user.
    pub(crate) fn of(source: impl Into<Box<dyn error::Error + Send + Sync>>) -> Failure {
        Failure::new("").because(source)
    }

    pub(crate) fn refused(message: impl Into<String>) -> Failure {
        Failure { kind: Kind::Refused, ..Failure::new(message) }
    }

    pub(crate) fn hidden(message: impl Into<String>) -> Failure {
        Failure { kind: Kind::Hidden, ..Failure::new(message) }
    }

    pub(crate) fn incomplete(message: impl Into<String>) -> Failure {
        Failure { kind: Kind::Incomplete, ..Failure::new(message) }
    }

    pub(crate) fn awaiting_choice(self) -> Failure {
        Failure { kind: Kind::AwaitsChoice, ..self }
    }

    pub(crate) fn unknown_uid(uid: &str) -> Failure {
        Failure { kind: Kind::UnknownUid(uid.into()), ..Failure::new(format!("no object has the UID {uid}")) }
    }

    pub(crate) fn because(self, source: impl Into<Box<dyn error::Error + Send + Sync>>) -> Failure {
        Failure { source: Some(source.into()), ..self }
    }

    pub(crate) fn hint(mut self, hint: impl Into<String>) -> Failure {
        self.hints.push(hint.into());
        self
    }

    /// No other hint may follow.
    pub(crate) fn hint_to_run(self, hint: &str, command: Command, style: &Style) -> Failure {
        // `Display` has no style, and must not name a command for another cluster.
        let command = command.pinned_to(&style.renderer);
        Failure { command: Some(command.into()), ..self.hint(hint) }
    }

    pub(crate) fn hint_if(self, applies: bool, hint: impl Into<String>) -> Failure {
        if applies { self.hint(hint) } else { self }
    }

    /// The error, if this is nothing but a failed request to the API server.
    pub(crate) fn request(&self) -> Option<&Error> {
        self.source.as_ref().filter(|_| self.message.is_empty())?.downcast_ref()
    }

    fn sentence(&self) -> String {
        let separator = if self.message.is_empty() { "" } else { ": " };
        let cause = self.source.as_ref().map(|source| format!("{separator}{source}")).unwrap_or_default();
        self.hints.iter().fold(self.message.clone() + &cause, |sentence, hint| sentence + "; " + hint)
    }

    /// The line for the standard error, without the command.
    pub(crate) fn line(&self) -> String {
        let hints: String = self.hints.iter().map(|hint| format!("; {hint}")).collect();
        match self.request() {
            Some(Error::Status(status)) if !status.reason.is_empty() => {
                format!("Error from server ({}): {}{hints}", status.reason, status.message)
            }
            Some(Error::Transport { request, cause }) => {
                format!("Unable to connect to the server: {request}: {cause}{hints}")
            }
            _ => format!("error: {}", self.sentence()),
        }
    }
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Failure {
        Failure::new("cannot write the output").because(error)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        let is_down = matches!(&error, Error::Transport { cause, .. } if cause == CONNECTION_REFUSED);
        Failure::of(error)
            .hint_if(is_down, "check that the cluster runs, and the server's URL in the kubeconfig")
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.sentence())?;
        self.command.iter().try_for_each(|command| write!(f, " `{command}`"))
    }
}

impl error::Error for Failure {}
