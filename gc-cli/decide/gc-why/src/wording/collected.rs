//! The sentence about the objects that the garbage collector deletes next.

use std::collections::BTreeMap;

use gc_api::ObjectId;
use gc_api::list_names;
use gc_print::Command;

use super::command;
use super::row::{Label, Row};
use crate::diagnosis::View;
use crate::facts::{Collected, Ownership, WaitingOwner};

/// The number of objects of one kind that are named.
const NAMED_MAX: usize = 3;

impl Collected {
    /// One sentence. Names omit `namespace`. Unless `is_wide`, many objects of one kind are only counted, so that they
    /// hide no other kind.
    pub fn describe(&self, namespace: &str, is_wide: bool) -> String {
        let mut text = String::new();
        if !self.waiting.is_empty() {
            let owners = self.waiting.iter().map(|owner| describe_wait(owner, namespace));
            let shown_max = if is_wide { usize::MAX } else { NAMED_MAX };
            text +=
                &format!("{}; once their owner is gone, ", list_names(owners, self.waiting.len(), shown_max));
        }
        let unlisted = list_names(&self.unlisted, self.unlisted.len(), NAMED_MAX);
        if self.objects.is_empty() {
            return format!(
                "{text}the garbage collector deletes any dependents among what cannot be listed: {unlisted}"
            );
        }
        let mut contents: Vec<&ObjectId> = self.contents.iter().collect();
        contents.sort_unstable();
        let dependents: Vec<&ObjectId> =
            self.objects.iter().filter(|it| contents.binary_search(it).is_err()).collect();
        text += &format!(
            "the garbage collector deletes the dependents: {}",
            names(&dependents, namespace, is_wide)
        );
        if !self.unlisted.is_empty() {
            text += &format!(", and perhaps more among what cannot be listed ({unlisted})");
        }
        if !contents.is_empty() {
            text += &format!("; their contents go with them: {}", names(&contents, namespace, is_wide));
        }
        text
    }

    /// The command that keeps one of the dependents, if one can be kept.
    pub fn command_to_keep(&self) -> Option<Command> {
        self.keepable.as_deref().map(release)
    }
}

/// The command is under `Keep`, because it has to run before the `Fix`.
pub(super) fn rows(view: &View, collected: &Collected) -> Vec<Row> {
    let mut rows = vec![Label::Then.says(collected.describe(&view.namespace, view.is_wide))];
    if let Some(ownership) = &collected.keepable {
        let text =
            "to keep a dependent that is named under Then, first remove its owner reference, for example";
        rows.push(Label::Keep.runs(text, release(ownership)));
    }
    rows
}

fn release(Ownership { dependent, owner }: &Ownership) -> Command {
    command::on("gc release", dependent).word("--owner").word(&owner.reference().type_and_name())
}

fn describe_wait(WaitingOwner { object, finalizers }: &WaitingOwner, namespace: &str) -> String {
    let noun = if finalizers.len() == 1 { "finalizer" } else { "finalizers" };
    format!("{} still waits for the {noun} {}", object.shown(namespace), finalizers.join(" and "))
}

fn names(objects: &[&ObjectId], namespace: &str, is_wide: bool) -> String {
    let mut by_kind: BTreeMap<&str, Vec<&ObjectId>> = BTreeMap::new();
    for object in objects {
        by_kind.entry(&object.kind).or_default().push(object);
    }
    let mut names = Vec::new();
    for (kind, objects) in by_kind {
        if is_wide || objects.len() <= NAMED_MAX {
            names.extend(objects.iter().map(|object| object.shown(namespace)));
        } else {
            names.push(format!("{} objects of the kind {kind}", objects.len()));
        }
    }
    names.join(", ")
}
