//! What the user is told about an application that would get both empty and rescued disks.

use gc_restore::{Action, Entry, Key, MixedDisks, Reason, Restore};

use super::again::Arguments;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::output::style::Style;

fn risk(mixed: &MixedDisks, style: &Style) -> String {
    format!(
        "{} can copy an empty disk ({}) over the rescued ones ({}), which erases their data.",
        mixed.name(),
        style.list(mixed.empty.iter().map(|claim| &claim.name)),
        style.list(mixed.rescued.iter().map(|claim| &claim.name))
    )
}

/// Before the question.
pub(super) fn warn_about_named(restore: &Restore, out: &mut Report<'_>) {
    for mixed in restore.mixed().filter(|mixed| mixed.is_named) {
        out.empty_line();
        out.show("", &Finding::new(Topic::Warning, risk(mixed, out.style)));
    }
}

/// At the end. Returns whether an application is held back.
pub(super) fn advise(restore: &Restore, arguments: &Arguments, out: &mut Report<'_>) -> bool {
    let held: Vec<&MixedDisks> = restore.mixed().filter(|mixed| !mixed.is_named).collect();
    for mixed in &held {
        let application = &mixed.application;
        let is_saved = |key: &&Key| restore.is_in_files(key);
        let rescued: Vec<&Key> = mixed.rescued.iter().filter(is_saved).collect();
        // Otherwise the application is there already, or somebody else starts it.
        let is_created = restore.is_missing(application);
        if is_created && !rescued.is_empty() {
            let text = format!(
                "To get only the rescued claims, and copy their data before anybody deploys {application}:"
            );
            out.todo(&text, arguments.command_with(&selection(&rescued)));
        }
        // An application does not bring the claims along that only have its label.
        let parts = [application].into_iter().chain(&mixed.others).filter(|_| is_created);
        let all: Vec<&Key> = parts.chain(rescued).chain(mixed.empty.iter().filter(is_saved)).collect();
        let text = format!(
            "{} To take that risk, or once you have filled the empty disks, name it:",
            risk(mixed, out.style)
        );
        out.todo(&text, arguments.command_with(&selection(&all)));
    }
    !held.is_empty()
}

/// The same for a claim without its volume that may have another copy.
pub(super) fn advise_last_copies(restore: &Restore, arguments: &Arguments, out: &mut Report<'_>) -> bool {
    let held = Vec::from_iter(restore.held_for_copies());
    if held.is_empty() {
        return false;
    }
    if restore.can_go_back() {
        out.todo("To make the claim from your snapshot:", arguments.going_back());
    }
    // Naming a part of such an application would also take the risk of mixed disks, which has its own words.
    if restore.mixed().next().is_none() {
        let named = Vec::from_iter(held.into_iter().filter(|key| restore.is_in_files(key)));
        out.todo("Or, to start without that data:", arguments.command_with(&selection(&named)));
    }
    true
}

/// Whether all that is not restored waits for the choice between a snapshot and an empty disk.
pub(super) fn awaits_only_snapshots(restore: &Restore, entries: &[Entry]) -> bool {
    let held = restore.held_for_copies();
    let is_waiting = |entry: &Entry| {
        held.contains(&entry.key) || entry.remarks.iter().any(|remark| remark.kind == Reason::NeedsOther)
    };
    restore.can_go_back() && entries.iter().filter(|entry| entry.action == Action::Fail).all(is_waiting)
}

pub(super) fn selection(keys: &[&Key]) -> Vec<String> {
    let mut words = Vec::from_iter(keys.iter().map(|key| key.reference().type_and_name()));
    // `-n` would exclude the objects of other namespaces.
    if let Some(first) = keys.first()
        && !first.namespace.is_empty()
        && keys.iter().all(|key| key.namespace == first.namespace)
    {
        words.extend(["-n".into(), first.namespace.clone()]);
    }
    words
}
