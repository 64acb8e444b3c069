//! The state of a program that runs in the cluster.

use crate::command::Command;
use crate::finding::{Label, Row};

/// Whether a controller can do its work. A better state is smaller.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum State {
    /// It runs.
    Healthy,
    /// Its pods are new, and not ready yet.
    Starting,
    /// There is no conclusive evidence.
    Unknown,
    /// It runs, but may not update the object.
    LacksPermission,
    /// Its pods are not ready, or it has stopped renewing its Lease.
    NotRunning,
    /// Its container exits again and again, or cannot be started.
    Crashing,
    /// No node accepts its pod.
    Unschedulable,
    /// Its workload has no replicas.
    ScaledToZero,
    /// It does not watch the namespace of the object.
    ServesAnotherNamespace,
    /// It has no workload.
    Gone,
}

impl State {
    /// Whether somebody has to act before the controller does anything for the object.
    pub fn is_down(self) -> bool {
        State::Unknown < self
    }

    pub(crate) fn words(self) -> &'static str {
        match self {
            State::Healthy => "runs",
            State::Starting => "is starting",
            State::Unknown => "may or may not run",
            State::LacksPermission => "lacks the permission",
            State::NotRunning => "is not running",
            State::Crashing => "is crashing",
            State::Unschedulable => "is unschedulable",
            State::ScaledToZero => "is scaled to zero",
            State::ServesAnotherNamespace => "serves another namespace",
            State::Gone => "is gone",
        }
    }
}

/// A state, its evidence, and the steps that lead to a better state.
#[derive(Clone, Debug)]
pub(crate) struct Standing {
    pub(crate) state: State,
    pub(crate) evidence: String,
    pub(crate) fixes: Vec<Row>,
    /// The container whose log is of interest.
    pub(crate) container: Option<Container>,
}

#[derive(Clone, Debug)]
pub(crate) struct Container {
    pub(crate) namespace: String,
    pub(crate) pod: String,
    pub(crate) name: String,
    /// Whether the log of the previous run is the interesting one.
    pub(crate) is_previous: bool,
}

impl Standing {
    pub(crate) fn new(state: State, evidence: impl Into<String>) -> Standing {
        Standing { state, evidence: evidence.into(), fixes: Vec::new(), container: None }
    }

    pub(crate) fn fix(mut self, text: impl Into<String>, command: Command) -> Standing {
        self.fixes.push(Row { label: Label::Fix, text: text.into(), command: Some(command) });
        self
    }

    pub(crate) fn logging(self, container: Option<Container>) -> Standing {
        Standing { container, ..self }
    }
}
