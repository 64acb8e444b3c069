//! One labelled line of an answer.

use gc_print::Command;

use super::names::only;
use crate::finding::Request;

/// The label of a row: its heading in text, and its field in JSON. Rows are printed in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Label {
    Holds,
    Controller,
    Candidate,
    Reason,
    ServedBy,
    WaitsFor,
    Paused,
    Status,
    Event,
    Log,
    Read,
    ComesBack,
    Destroys,
    Stays,
    Keep,
    Fix,
    IfRemoved,
    IfForced,
    Then,
}

impl Label {
    /// The heading and the field.
    pub(super) fn names(self) -> (&'static str, &'static str) {
        match self {
            Label::Holds => ("Holds", "holds"),
            Label::Controller => ("Controller", "controller"),
            Label::Candidate => ("Candidate", "candidate"),
            Label::Reason => ("Reason", "reason"),
            Label::ServedBy => ("Served by", "servedBy"),
            Label::WaitsFor => ("Waits for", "waitsFor"),
            Label::Paused => ("Paused", "paused"),
            Label::Status => ("Status", "status"),
            Label::Event => ("Event", "events"),
            Label::Log => ("Log", "log"),
            Label::Read => ("Read", "read"),
            Label::Fix => ("Fix", "fix"),
            Label::ComesBack => ("Comes back", "comesBack"),
            Label::Destroys => ("Destroys", "destroys"),
            Label::Stays => ("Stays", "stays"),
            Label::Keep => ("Keep", "keep"),
            Label::IfRemoved => ("If removed", "ifRemoved"),
            Label::IfForced => ("If forced", "ifForced"),
            Label::Then => ("Then", "then"),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Row {
    pub(super) label: Label,
    pub(super) text: String,
    /// The command that does what `text` says.
    pub(super) command: Option<Command>,
}

impl Label {
    pub(super) fn says(self, text: impl Into<String>) -> Row {
        Row { label: self, text: text.into(), command: None }
    }

    pub(super) fn runs(self, text: impl Into<String>, command: Command) -> Row {
        Row { label: self, text: text.into(), command: Some(command) }
    }
}

impl Row {
    /// Says that the row is for an administrator, if a request of it is denied.
    pub(super) fn unless_denied(self, denied: Option<&Request>) -> Row {
        let Some(Request { verb, resource, namespace, .. }) = denied else { return self };
        let place = only(!namespace.is_empty(), " in ");
        let text = format!(
            "(needs an administrator: you may not {verb} {resource}{place}{namespace}) {}",
            self.text
        );
        Row { text, ..self }
    }
}
