//! What a restore says about an object.

use gc_print::{Command, Renderer};

use super::reason::Reason;
use crate::options::Options;

/// Something that the user should know about an object.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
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
    pub(super) fn note(reason: Reason, message: impl Into<String>) -> Remark {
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

    pub(super) fn routine(reason: Reason, message: impl Into<String>) -> Remark {
        Remark { is_routine: true, ..Remark::note(reason, message) }
    }

    pub(super) fn warning(reason: Reason, message: impl Into<String>) -> Remark {
        Remark { is_warning: true, ..Remark::note(reason, message) }
    }

    /// Makes a note a warning, if `is_warning`.
    pub(super) fn warning_if(self, is_warning: bool) -> Remark {
        Remark { is_warning, ..self }
    }

    /// The same words for a loss that nothing proves.
    pub(crate) fn unproven(self) -> Remark {
        Remark { reason: Reason::DiskUnknown.as_str(), kind: Reason::DiskUnknown, ..self }
    }

    /// The same remark for a wait that the restore has given up.
    pub(crate) fn in_vain(self) -> Remark {
        Remark { is_warning: true, is_routine: false, ..self }
    }

    /// Like [`Remark::in_vain`], for an object that is therefore not restored.
    pub(crate) fn timed_out(self) -> Remark {
        self.in_vain().reworded(|text| format!("timed out: {text}"))
    }

    pub(super) fn in_short(self, summary: impl Into<String>) -> Remark {
        Remark { summary: summary.into(), ..self }
    }

    /// The message ends with the command, so the command gets its cluster here, before it is printed.
    pub(super) fn with_command(self, command: Command, options: &Options) -> Remark {
        let command =
            command.pinned_to(&Renderer::new(&options.program).with_quoted_flags(&options.cluster_flags));
        Remark { message: format!("{}: {command}", self.message), command: Some(command), ..self }
    }

    pub(super) fn reworded(self, reword: impl Fn(&str) -> String) -> Remark {
        Remark { message: reword(&self.message), summary: reword(&self.summary), ..self }
    }
}
