//! What the user asks for, and what a restore says about each object.

use std::collections::BTreeSet;
use std::time::Duration;

use gc_print::{Command, Renderer};

use crate::key::Key;
use crate::reason::Reason;

/// The settings of a restore.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Options {
    /// The namespace of objects that name none.
    pub namespace: String,
    /// Also create the ReplicaSets, ControllerRevisions, Jobs and Pods that a built-in controller would replace.
    pub include_controlled: bool,
    /// Also create finished Jobs and Pods, which then run again.
    pub include_finished: bool,
    /// Also write the status of custom resources, and keep the annotations in which operators record their work.
    pub include_status: bool,
    /// Without `include_status`, decide for each custom resource whether it gets its status.
    pub choose_status: bool,
    /// Whether the caller replaces the [newcomers](crate::Restore::newcomers).
    pub replaces: bool,
    /// Whether the user has declined snapshots, so that a running application may get the only copy of a disk.
    pub declines_snapshots: bool,
    /// The UIDs of the objects that were not saved at their deletion, such as the output of `kubectl get`.
    pub exported: BTreeSet<String>,
    /// Restore only the objects at these positions, with their dependents, volumes, namespaces and definitions.
    pub selected: Option<BTreeSet<usize>>,
    /// How long to wait while nothing can be written.
    pub timeout: Duration,
    /// The objects at these positions are named one by one. A controller among them starts even if it then finishes a
    /// deletion.
    pub named: BTreeSet<usize>,
    /// The start of a command of the plugin in a remark.
    pub program: String,
    /// The end of a kubectl command in a remark, such as ` --context=prod`.
    pub cluster_flags: String,
    /// The API server's time in seconds since the Unix epoch, for remarks about volumes in the trash.
    pub now_s: i64,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            namespace: "default".into(),
            include_controlled: false,
            include_finished: false,
            include_status: false,
            choose_status: false,
            replaces: false,
            declines_snapshots: false,
            exported: BTreeSet::new(),
            selected: None,
            named: BTreeSet::new(),
            program: "kubectl gc".into(),
            cluster_flags: String::new(),
            now_s: 0,
            timeout: Duration::from_secs(120),
        }
    }
}

impl Options {
    /// The message of a remark ends with its command, so the command needs its cluster before it is printed.
    pub(crate) fn pin(&self, command: Command) -> Command {
        command.pinned_to(&Renderer::new(&self.program).with_quoted_flags(&self.cluster_flags))
    }
}

/// What a restore does, or has done, with one object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Action {
    /// Creates it.
    Create,
    /// It exists, and gets a small change that a remark describes.
    Update,
    /// It exists, and stays as it is.
    Keep,
    /// Leaves it out on purpose.
    Skip,
    /// Cannot restore it.
    Fail,
}

/// One object of a plan or of a result.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Entry {
    /// The object.
    pub key: Key,
    /// As in the file.
    pub api_version: String,
    /// The UID of the object that has this name in the cluster, or empty.
    pub uid: String,
    /// What happens to it.
    pub action: Action,
    /// The reason for the action, and how the result differs from the saved object.
    pub remarks: Vec<Remark>,
}

/// Something that the user should know about an object.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Remark {
    /// A word for scripts, such as `OwnerMissing`.
    pub reason: &'static str,
    /// The same as a type.
    pub kind: Reason,
    /// A sentence that fits one object as well as several. It can contain any text from the file or the server.
    pub message: String,
    /// Whether something that was saved is not restored, so that the user may have to act.
    pub is_warning: bool,
    /// Whether it only describes a step of a restore that goes well.
    pub is_routine: bool,
    /// The message without its command, and without names that keep it from being said once for many objects.
    pub summary: String,
    /// The command with which the message ends.
    pub command: Option<Command>,
}

impl Remark {
    pub(crate) fn note(reason: Reason, message: impl Into<String>) -> Remark {
        let message = message.into();
        Remark {
            reason: reason.as_str(),
            kind: reason,
            summary: message.clone(),
            message,
            is_warning: false,
            is_routine: false,
            command: None,
        }
    }

    pub(crate) fn routine(reason: Reason, message: impl Into<String>) -> Remark {
        Remark { is_routine: true, ..Remark::note(reason, message) }
    }

    pub(crate) fn warning(reason: Reason, message: impl Into<String>) -> Remark {
        Remark { is_warning: true, ..Remark::note(reason, message) }
    }

    pub(crate) fn in_short(self, summary: impl Into<String>) -> Remark {
        Remark { summary: summary.into(), ..self }
    }

    pub(crate) fn with_command(self, command: Command) -> Remark {
        Remark { message: format!("{}: {command}", self.message), command: Some(command), ..self }
    }

    pub(crate) fn reworded(self, reword: impl Fn(&str) -> String) -> Remark {
        Remark { message: reword(&self.message), summary: reword(&self.summary), ..self }
    }
}
