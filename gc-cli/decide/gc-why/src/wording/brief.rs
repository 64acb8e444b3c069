//! The short form of a cause, for the list of all deletions.

use super::row::Label;
use super::section::Section;
use crate::diagnosis::View;
use crate::finding::{Cause, Evidence, Finding};

/// Ends an answer that has a short form.
pub(super) const HINT: &str = "For the fixes, ask why about a terminating object, or add -o wide.";

/// Whether `why` prints this cause for a terminating object that the short form names.
pub(super) fn applies_to(finding: &Finding) -> bool {
    match finding.cause {
        // The steps for a hold, or for a volume in the trash, are what saves the data.
        Cause::Held(_) => false,
        _ if finding.objects.iter().any(|id| id.is("", "PersistentVolume")) => false,
        Cause::Finalizer(_)
        | Cause::SpecFinalizer(_)
        | Cause::Containers { .. }
        | Cause::Deadlock(_)
        | Cause::Recreated(_)
        | Cause::Late(_) => true,
        _ => !finding.holds.is_empty(),
    }
}

/// Keeps the diagnosis, its best quote and the data at stake. A step is not safe without its conditions, so both go.
pub(super) fn section(view: &View, finding: &Finding) -> Section {
    let best = finding.messages().max_by_key(|message| (message.weight, message.is_current));
    let mut short = finding.clone();
    short.evidence.retain(|it| !matches!(it, Evidence::Message { message, .. } if Some(message) != best));
    let mut section = Section::new(view, "", &short);
    section.rows.retain(|row| match row.label {
        Label::Destroys | Label::Keep => true,
        Label::Candidate
        | Label::ComesBack
        | Label::Stays
        | Label::Fix
        | Label::IfRemoved
        | Label::IfForced
        | Label::Then => false,
        _ => row.command.is_none(),
    });
    section
}
