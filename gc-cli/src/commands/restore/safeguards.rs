//! Explains why objects are held back that could finish a deletion.

use std::collections::BTreeSet;

use gc_api::Reference;
use gc_print::Command;
use gc_restore::{Hold, Key};

use super::again::Arguments;
use crate::output::report::Report;

/// Without `-o wide`, this many terminating objects get a command.
const HOLDS_MAX: usize = 5;

/// The deletions that a returning object may finish.
pub(super) struct Holds {
    pub(super) holds: Vec<Hold>,
    /// The resources that can have such a deletion, and that could not be listed.
    pub(super) unchecked: BTreeSet<String>,
}

impl Holds {
    pub(super) fn has(&self, object: &Reference) -> bool {
        self.holds.iter().any(|hold| hold.object.reference() == *object)
    }

    pub(super) fn explain(&self, arguments: &Arguments, out: &mut Report<'_>) {
        let style = out.style;
        if !self.unchecked.is_empty() {
            out.tell(&format!(
                "These could not be checked for deletions that a returning object would finish: {}.",
                style.list(&self.unchecked)
            ));
        }
        for hold in self.holds.iter().filter(|hold| !hold.started.is_empty()) {
            out.tell(&format!(
                "Warning: {} You have named {}, which may do that.",
                danger(hold),
                names(&hold.started)
            ));
        }
        let held: Vec<&Hold> =
            self.holds.iter().filter(|hold| !hold.held.is_empty() || hold.obstacle.is_some()).collect();
        let controllers: BTreeSet<Key> = held.iter().flat_map(|hold| &hold.held).cloned().collect();
        if held.is_empty() {
            return;
        }
        if !controllers.is_empty() {
            let has_begun = held.iter().any(|hold| hold.cleanup.is_some());
            out.tell(&format!(
                "Held back: {}. A deletion that is under way may only be waiting for it, {}.",
                names(&controllers),
                if has_begun { "but may already have done damage" } else { "and can still be stopped" }
            ));
        }
        let shown = held.len().min(style.shown_max().max(HOLDS_MAX));
        for hold in &held[..shown] {
            explain_hold(hold, out);
        }
        if shown < held.len() {
            out.tell(&format!("{} more objects are terminating; -o wide shows all.", held.len() - shown));
        }
        out.advise("Then restore the rest:", arguments.command_for_all());
        let unsaved = held[..shown].iter().filter(|hold| !hold.is_saved);
        let more_files = Vec::from_iter(unsaved.flat_map(|hold| ["-f".into(), file_for(hold)]));
        if !more_files.is_empty() {
            out.advise("Or, with what you have let go:", arguments.files_only().words(more_files));
        }
        if held.iter().all(|hold| hold.obstacle.is_some()) {
            return;
        }
        let words = controllers.iter().map(|key| key.reference().type_and_name());
        out.advise(
            "Or, if these deletions are meant to finish, restore what is held back by naming it:",
            arguments.files_only().words(words),
        );
    }
}

fn explain_hold(hold: &Hold, out: &mut Report<'_>) {
    let object = hold.object.reference();
    out.tell(&danger(hold));
    if let Some(report) = &hold.cleanup {
        out.tell(&format!(
            "Since the deletion began, its controller has reported {report:?}. If it has deleted data, a restore \
             does not bring that back."
        ));
    }
    if let Some(obstacle) = &hold.obstacle {
        out.tell(&format!("The restore does not wait for it, because {obstacle}."));
    }
    if !hold.is_saved {
        out.advise(
            "It is no part of this restore, and goes without its finalizers. To save it:",
            Command::kubectl("get")
                .object(&object)
                .select_cluster()
                .words(["-o", "yaml"])
                .writing_to(&file_for(hold)),
        );
    }
    for finalizer in &hold.finalizers {
        let command = Command::plugin("release --finalizer").word(finalizer).object(&object);
        let skipped = if hold.cleanup.is_some() { "the rest of that" } else { "that" };
        let text =
            format!("To let it go without {skipped} clean-up, after seeing which dependents go with it:");
        out.advise(&text, command);
    }
}

/// Where the user saves an object that the files lack. `kubectl delete -f .` would read a file that ends in `.yaml`.
fn file_for(Hold { object, .. }: &Hold) -> String {
    format!("{}-{}-{}.saved", object.kind.to_lowercase(), object.namespace, object.name)
}

fn danger(hold: &Hold) -> String {
    let stake = match &hold.stake {
        Some(stake) => format!("Its controller would delete {stake}."),
        None => "Its controller would clean up after it, which can delete other objects or data.".into(),
    };
    format!(
        "{} is terminating, with the finalizer {}. {stake}",
        hold.object.with_namespace(),
        hold.finalizers.join(", ")
    )
}

fn names(keys: &BTreeSet<Key>) -> String {
    Vec::from_iter(keys.iter().map(Key::with_namespace)).join(", ")
}
