//! An answer as text for a terminal.

use gc_core::explain::Outlook;
use gc_graph::printable;

use super::command::Style;
use super::row::{Label, Row};
use super::section::Section;
use super::{brief, data};
use crate::diagnosis::{Diagnosis, Fate, Verdict, View};
use crate::facts::{Losses, Owners};
use crate::finding::{Cause, Finding, TrashState};
use crate::price::Cost;

impl Diagnosis {
    /// The text for a terminal. Characters that are not printable are escaped.
    pub fn to_text(&self, style: Style<'_>) -> String {
        let (view, is_everything) = (&self.view, matches!(self.verdict, Verdict::Everything { .. }));
        let mut text = self.first_line(style) + "\n";
        if let Verdict::Living { owners: Owners { owners, .. }, .. } = &self.verdict
            && !owners.is_empty()
        {
            let rows = owners.iter().map(|(id, _, state)| (id.shown(""), state.clone()));
            text += &format!("\n{}", table("", [("OWNER".into(), "STATE".into())].into_iter().chain(rows)));
        }
        if let Some(losses) = &self.data {
            let when = if is_everything { "if these deletions finish" } else { "if this deletion finishes" };
            text += &format!("\n{}", data_as_text(view, when, losses, style));
        }
        let mut above: Option<(&Finding, Vec<Row>)> = None;
        for cause in &self.causes {
            let Section { mut title, mut rows } = if self.is_brief(cause) {
                brief::section(view, cause)
            } else {
                Section::new(view, &self.name, cause)
            };
            if let Some((_, earlier)) =
                above.replace((cause, rows.clone())).filter(|(it, _)| are_twins(it, cause))
            {
                drop_repeated(&mut rows, &earlier);
            }
            if is_everything {
                let age = cause.since_s.map(|it| format!(", {}", view.age(it))).unwrap_or_default();
                title = format!("{}{age}: {title}", outlook_in_a_word(cause.outlook));
            }
            text += &format!("\n{}\n{}", highlight(&title, cause.outlook, style), rows_as_text(&rows, style));
        }
        if self.causes.iter().any(|cause| self.is_brief(cause)) {
            text += &format!("\n{}\n", brief::HINT);
        }
        text + &self.notes_to_text(style)
    }

    /// Only the end of [`Diagnosis::to_text`], with what is no cause, such as the last events about a deleted object.
    pub fn notes_to_text(&self, style: Style<'_>) -> String {
        let mut text = String::new();
        for Section { title, rows } in self.notes.iter().map(|it| Section::new(&self.view, &self.name, it)) {
            text += &format!("\n{}\n{}", printable(&title), rows_as_text(&rows, style));
        }
        text
    }

    fn first_line(&self, style: Style<'_>) -> String {
        let name = &self.name;
        printable(&match &self.verdict {
            Verdict::Terminating { since_s, outlook } => {
                let (age, words) = (self.view.age(*since_s), words(*outlook, self.destroys_data()));
                return highlight(&format!("{name} has been terminating for {age}{words}"), *outlook, style);
            }
            Verdict::Living { fate, owners, .. } => {
                format!("{name} {}", self.fate(*fate, &owners.stays_until))
            }
            Verdict::Gone | Verdict::Unread { is_gone: true } => format!("{name} does not exist."),
            Verdict::Unconvertible => format!("The {} cannot be read.", self.object.kind),
            Verdict::Unread { .. } => format!("{name} cannot be read."),
            Verdict::Everything { count } => format!("Objects that are being deleted: {count}"),
        })
    }

    fn fate(&self, fate: Fate, stays_until: &str) -> String {
        let until = if stays_until.is_empty() { "it is deleted" } else { stays_until };
        match fate {
            Fate::Doomed => format!("is not deleted yet, but will be, because namespace/{} is being deleted.", self.object.namespace),
            Fate::Reclaimed { is_stuck: true } => "is released and has the reclaim policy Delete, but its deletion is stuck. It needs manual action.".into(),
            Fate::Reclaimed { is_stuck: false } => "should be deleted with its disk, because it is released and has the reclaim policy Delete.".into(),
            Fate::Trash(_) if self.object.is("", "PersistentVolumeClaim") => "cannot be bound, because its volume is in the trash. It needs manual action.".into(),
            Fate::Trash(TrashState::Kept(fate)) => format!("is in the trash. Its data is {}.", fate.describe(self.view.now_s)),
            Fate::Trash(TrashState::WithoutDisk) => "has lost its claim and its disk.".into(),
            Fate::Trash(TrashState::Blocked) => "is in the trash, and is not freed. It needs manual action.".into(),
            Fate::Trash(_) => "has lost its claim, but is not released.".into(),
            Fate::AfterHook => "is not deleted yet, because Helm waits for a hook.".into(),
            Fate::MissesPods => "is not being deleted, but pods are missing.".into(),
            Fate::Ownerless => format!("is not being deleted. It has no owners, so it stays until {until}."),
            Fate::Owned => "is not being deleted, because it has an owner that exists.".into(),
            Fate::Orphaned => format!("is not being deleted. Its owners are orphaning it, so it stays until {until}."),
            Fate::PartlyOrphaned => "is not being deleted, but may be deleted later, because only some of its owners are orphaning it.".into(),
            Fate::Recorded => "stays. An owner was deleted with Orphan, so gc-daemon keeps it, and tries to remove the reference until that works. The built-in garbage collector would delete it.".into(),
            Fate::PerhapsRecorded => "has only deleted owners, and every change of it is refused. If gc-daemon collects and an owner was deleted with Orphan, it stays; no orphan record could be read. Otherwise it should be deleted.".into(),
            Fate::LateUser => "is not being deleted, although its owner waits for it. It needs manual action.".into(),
            Fate::Garbage => "should be deleted, because all of its owners have been deleted.".into(),
            Fate::Unclear => "is not being deleted. It stays while an owner exists, or the garbage collector cannot look one up.".into(),
        }
    }

    fn is_brief(&self, cause: &Finding) -> bool {
        matches!(self.verdict, Verdict::Everything { .. }) && !self.view.is_wide && brief::applies_to(cause)
    }

    /// Whether more is lost than Secrets, which nearly every namespace has.
    fn destroys_data(&self) -> bool {
        self.data
            .iter()
            .flat_map(|it| &it.losses)
            .any(|loss| !loss.is_protected && !loss.object.is("", "Secret"))
    }
}

impl Cost {
    /// The text for a terminal.
    pub fn to_text(&self, style: Style<'_>) -> String {
        data_as_text(&self.view, "after this change", &self.losses, style)
    }
}

/// Whether two causes are finalizers of the same objects and the same controller.
fn are_twins(first: &Finding, second: &Finding) -> bool {
    let has_same_controller = first.evidence.first() == second.evidence.first();
    matches!((&first.cause, &second.cause), (Cause::Finalizer(_), Cause::Finalizer(_)))
        && first.objects == second.objects
        && has_same_controller
}

/// Replaces the quotes that the cause above has too.
fn drop_repeated(rows: &mut Vec<Row>, above: &[Row]) {
    let is_quote = |row: &&Row| [Label::Status, Label::Event, Label::Log].contains(&row.label);
    if 1 < rows.iter().filter(is_quote).count()
        && rows.iter().filter(is_quote).eq(above.iter().filter(is_quote))
    {
        rows.retain(|row| !is_quote(&row));
        rows.push(Label::Status.says("the same messages as above"));
        rows.sort_by_key(|row| row.label);
    }
}

fn outlook_in_a_word(outlook: Outlook) -> &'static str {
    match outlook {
        Outlook::InProgress => "In progress",
        Outlook::Waiting => "Waiting",
        Outlook::Unknown => "Unclear",
        Outlook::Stuck => "Stuck",
    }
}

fn words(outlook: Outlook, destroys_data: bool) -> &'static str {
    match outlook {
        Outlook::InProgress if destroys_data => " and is in progress. If you need the data below, act now.",
        Outlook::Waiting if destroys_data => {
            " and waits for a controller that works on it. If you need the data below, act now."
        }
        Outlook::Unknown if destroys_data => {
            ". It may still be in progress; nothing proves that it is stuck. If you need the data below, act now."
        }
        Outlook::InProgress => " and is in progress. It needs no action while objects are being deleted.",
        Outlook::Waiting => " and waits for a controller that works on it. It needs no action yet.",
        Outlook::Unknown => ". It may still be in progress; nothing proves that it is stuck.",
        Outlook::Stuck => " and is stuck. It needs manual action.",
    }
}

/// Formats `line` in bold and in the color of `outlook`. Colors can be off, so the words must not rely on them.
fn highlight(line: &str, outlook: Outlook, style: Style<'_>) -> String {
    let color = match outlook {
        Outlook::InProgress | Outlook::Waiting => 32,
        Outlook::Unknown => 33,
        Outlook::Stuck => 31,
    };
    if style.has_color { format!("\x1b[1;{color}m{}\x1b[0m", printable(line)) } else { printable(line) }
}

fn data_as_text(view: &View, when: &str, losses: &Losses, style: Style<'_>) -> String {
    let mut rows = data::of_deletion(view, losses);
    rows.sort_by_key(|it| it.label);
    format!(
        "{}\n{}",
        highlight(&format!("Data that is lost {when}"), Outlook::Stuck, style),
        rows_as_text(&rows, style)
    )
}

/// A command has a line of its own, so that it can be pasted.
fn rows_as_text(rows: &[Row], style: Style<'_>) -> String {
    let mut lines: Vec<(String, String)> = Vec::new();
    let (mut last, mut last_text) = (None, None);
    for Row { label, text, command } in rows {
        let heading = if last.replace(*label) == Some(*label) { "" } else { label.names().0 };
        // Several commands can do what one text says.
        if last_text.replace(text) != Some(text) {
            lines.push((heading.into(), if command.is_some() { format!("{text}:") } else { text.clone() }));
        }
        lines.extend(command.iter().map(|it| (String::new(), format!("  {}", it.line(style.cluster_flags)))));
    }
    table("  ", lines.into_iter())
}

/// Two columns, three spaces apart as in kubectl.
fn table(indent: &str, rows: impl Iterator<Item = (String, String)>) -> String {
    let rows: Vec<(String, String)> =
        rows.map(|(left, right)| (printable(&left), printable(&right))).collect();
    let width = rows.iter().map(|it| it.0.chars().count()).max().unwrap_or_default();
    rows.iter().map(|(left, right)| format!("{indent}{left:width$}   {right}\n")).collect()
}
