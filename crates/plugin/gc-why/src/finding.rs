//! One part of an answer: a cause with its evidence and its fixes, or a note.

use gc_core::explain::Outlook;

use crate::command::Command;
use crate::facts::Deletion;
use crate::object::ObjectId;

/// After this many seconds, a controller that works would have reacted to a deletion.
pub(crate) const REACTION_S: i64 = 60;
/// A failure that has lasted this many seconds is not transient. Cloud APIs refuse deletions for some minutes while
/// they detach what depends on a resource.
pub(crate) const LASTING_S: i64 = 10 * 60;

/// After this many seconds, writing to an object or saying "waiting" no longer shows that a deletion makes progress.
pub(crate) const SLOW_S: i64 = 6 * 60 * 60;

/// The label of a row: its heading in text, and its field in JSON. Rows are printed in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Label {
    Finalizer,
    Holds,
    Controller,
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
}

impl Label {
    /// The heading and the field.
    pub(crate) fn names(self) -> (&'static str, &'static str) {
        match self {
            Label::Finalizer => ("Finalizer", "finalizer"),
            Label::Holds => ("Holds", "holds"),
            Label::Controller => ("Controller", "controller"),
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
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Row {
    pub(crate) label: Label,
    pub(crate) text: String,
    /// The command that does what `text` says.
    pub(crate) command: Option<Command>,
}

#[derive(Clone, Debug)]
pub(crate) struct Finding {
    /// The name in JSON, such as `UpdateRefused`.
    pub(crate) cause: &'static str,
    pub(crate) title: String,
    pub(crate) rows: Vec<Row>,
    /// The objects that the title names.
    pub(crate) objects: Vec<ObjectId>,
    pub(crate) outlook: Outlook,
    /// The earliest deletion that waits for this cause.
    pub(crate) since_s: Option<i64>,
    /// More fields for JSON.
    pub(crate) fields: Vec<(&'static str, String)>,
    /// What the advice leads to. These become rows when all findings are known.
    pub(crate) prices: Vec<Price>,
}

/// What a step of the advice leads to.
#[derive(Clone, Debug)]
pub(crate) struct Price {
    /// The beginning of the row, such as "if you delete the Job".
    pub(crate) when: String,
    pub(crate) scope: Scope,
    /// What may be destroyed, for a snapshot that lacks the answer. Can be empty.
    pub(crate) otherwise: String,
}

#[derive(Clone, Debug)]
pub(crate) enum Scope {
    /// These terminating objects go, which are part of the deletion that the user asks about.
    Part(Vec<ObjectId>),
    Other(Deletion),
    /// Only a list of the whole cluster would show what goes.
    Unknown,
}

impl Finding {
    pub(crate) fn new(cause: &'static str, title: String, objects: Vec<ObjectId>) -> Finding {
        let (rows, fields, prices) = Default::default();
        Finding { cause, title, rows, objects, outlook: Outlook::Unknown, since_s: None, fields, prices }
    }

    pub(crate) fn row(&mut self, label: Label, text: impl Into<String>) {
        self.add(Row { label, text: text.into(), command: None });
    }

    /// Adds a row, even if there is the same already.
    pub(crate) fn repeat(&mut self, label: Label, text: String) {
        self.rows.push(Row { label, text, command: None });
    }

    /// Adds a row with a command.
    pub(crate) fn step(&mut self, label: Label, text: impl Into<String>, command: Command) {
        self.add(Row { label, text: text.into(), command: Some(command) });
    }

    pub(crate) fn add(&mut self, row: Row) {
        if !row.text.is_empty() && !self.rows.contains(&row) {
            self.rows.push(row);
        }
    }

    pub(crate) fn has(&self, label: Label) -> bool {
        self.rows.iter().any(|row| row.label == label)
    }
}

/// `Stuck` if there is a proof, and otherwise `Unknown`.
pub(crate) fn stuck_if(is_proven: bool) -> Outlook {
    if is_proven { Outlook::Stuck } else { Outlook::Unknown }
}
