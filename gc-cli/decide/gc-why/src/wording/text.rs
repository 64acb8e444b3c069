//! An answer as text for a terminal.

use gc_print::{Block, Cell, Color, Document, Layout};

use super::command::Style;
use super::row::{Label, Row};
use super::section::Section;
use super::{brief, data};
use crate::Outlook;
use crate::ancestors::{Ancestor, Reason};
use crate::diagnosis::{Diagnosis, Fate, Verdict, View};
use crate::facts::{Losses, Owners};
use crate::finding::{Cause, Finding, TrashState};
use crate::price::Cost;
use crate::time::STALLED_S;

impl Diagnosis {
    /// The text for a terminal. Characters that are not printable are escaped.
    pub fn to_text(&self, style: Style<'_>) -> String {
        render(&self.to_document(style), style)
    }

    /// The same before it has a width, and before its commands have the flags for the cluster.
    pub fn to_document(&self, style: Style<'_>) -> Document {
        let view = &self.view;
        let is_everything = matches!(self.verdict, Verdict::Everything { .. });
        let mut document = Document::default();
        document.push(self.first_line(style));
        if let Some(error) = self.absent_disk_error() {
            document.push(Block::EmptyLine);
            document.paragraph(
                "",
                "  ",
                &format!("Its driver has answered NotFound, so the disk may be gone already: {error}"),
            );
        }
        if let Verdict::Living { owners: Owners { owners, .. }, .. } = &self.verdict
            && !owners.is_empty()
        {
            let mut rows = vec![vec!["OWNER".into(), "STATE".into()]];
            rows.extend(owners.iter().map(|(id, _, state)| vec![id.shown("").into(), state.clone().into()]));
            document.push(Block::EmptyLine);
            document.push(Block::Table("", rows));
        }
        if let Some(losses) = &self.data {
            let when = if is_everything { "if these deletions finish" } else { "if this deletion finishes" };
            document.push(Block::EmptyLine);
            document.append(lost_data(view, when, losses, style));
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
            document.push(Block::EmptyLine);
            document.push(highlight(&title, cause.outlook, style));
            document.push(table(&rows));
        }
        if self.causes.iter().any(|cause| self.is_brief(cause)) {
            document.push(Block::EmptyLine);
            document.paragraph("", "", brief::HINT);
        }
        document.append(self.notes_to_document());
        document
    }

    /// The same end of [`Diagnosis::to_document`].
    pub fn notes_to_document(&self) -> Document {
        let mut document = Document::default();
        for Section { title, rows } in self.notes.iter().map(|it| Section::new(&self.view, &self.name, it)) {
            document.push(Block::EmptyLine);
            document.push(Block::Heading(title, None));
            document.push(table(&rows));
        }
        document
    }

    pub(super) fn first_line(&self, style: Style<'_>) -> Block {
        let name = &self.name;
        let line = match &self.verdict {
            Verdict::Terminating { since_s, outlook } => {
                let age = self.view.age(*since_s);
                let is_old = STALLED_S <= self.view.now_s.saturating_sub(*since_s);
                let words = words(*outlook, is_old, self.destroys_data());
                return highlight(&format!("{name} has been terminating for {age}{words}"), *outlook, style);
            }
            Verdict::Living { ancestor: Some(ancestor), .. } => {
                let Ancestor { id, reason } = &**ancestor;
                let state = match reason {
                    Reason::OwnerWaiting(owner) => {
                        format!("should be deleted, because {} is being deleted", owner.shown(&id.namespace))
                    }
                    Reason::OwnerGone(owner) => {
                        format!("should be deleted, because {} has been deleted", owner.shown(&id.namespace))
                    }
                    Reason::Terminating => "is being deleted".into(),
                };
                format!("{name} goes only after {}, which {state}.", id.shown(&self.object.namespace))
            }
            Verdict::Living { fate, owners, .. } => {
                format!("{name} {}", self.fate(*fate, &owners.stays_until))
            }
            Verdict::Gone | Verdict::Unread { is_gone: true } => format!("{name} does not exist."),
            Verdict::Unconvertible => format!("The {} cannot be read.", self.object.kind),
            Verdict::Unread { .. } => format!("{name} cannot be read."),
            Verdict::Everything { count, .. } => format!("Objects that are being deleted: {count}"),
        };
        Block::Heading(line, None)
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
            Fate::Trash(TrashState::Retained) => "has lost its claim, and stays because of its reclaim policy Retain.".into(),
            Fate::Trash(_) => "has lost its claim, but is not released.".into(),
            Fate::AfterHook => "is not deleted yet, because Helm waits for a hook.".into(),
            Fate::MissesPods => "is not being deleted, but pods are missing.".into(),
            Fate::Ownerless => format!("is not being deleted. It has no owners, so it stays until {until}."),
            Fate::Hook => format!("is not being deleted. It is a Helm hook, which helm uninstall leaves behind, so it stays until {until}."),
            Fate::KeptByHelm => format!("is not being deleted. Its helm.sh/resource-policy is keep, so helm uninstall leaves it behind, and it stays until {until}."),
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
        render(&self.to_document(style), style)
    }

    /// The same before it has a width.
    pub fn to_document(&self, style: Style<'_>) -> Document {
        lost_data(&self.view, "after this change", &self.losses, style)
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

fn words(outlook: Outlook, is_old: bool, destroys_data: bool) -> &'static str {
    match outlook {
        Outlook::Unknown if is_old && destroys_data => ". If you need the data below, act now.",
        Outlook::Unknown if is_old => ".",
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
fn highlight(line: &str, outlook: Outlook, style: Style<'_>) -> Block {
    let color = match outlook {
        Outlook::InProgress | Outlook::Waiting => Color::Green,
        Outlook::Unknown => Color::Yellow,
        Outlook::Stuck => Color::Red,
    };
    Block::Heading(line.into(), style.has_color.then_some(color))
}

fn lost_data(view: &View, when: &str, losses: &Losses, style: Style<'_>) -> Document {
    let mut rows = data::of_deletion(view, losses);
    rows.sort_by_key(|it| it.label);
    let mut document = Document::default();
    let is_all_kept =
        losses.unlisted.is_empty() && losses.losses.iter().all(|loss| loss.kept_until.is_some());
    let fate = if is_all_kept { "goes into the trash" } else { "is lost" };
    document.push(highlight(&format!("Data that {fate} {when}"), Outlook::Stuck, style));
    document.push(table(&rows));
    document
}

/// A command has a line of its own, so that it can be pasted.
fn table(rows: &[Row]) -> Block {
    let mut lines: Vec<Vec<Cell>> = Vec::new();
    let mut above: Option<&Row> = None;
    for row @ Row { label, text, command } in rows {
        let heading = if above.is_some_and(|above| above.label == *label) { "" } else { label.names().0 };
        // Several commands can do what one text says.
        if above.is_none_or(|above| above.text != *text) {
            let colon = if command.is_some() { ":" } else { "" };
            lines.push(vec![heading.into(), format!("{text}{colon}").into()]);
        }
        if let Some(command) = command {
            lines.push(vec!["".into(), Cell::IndentedCommand(command.clone())]);
        }
        above = Some(row);
    }
    Block::Table("  ", lines)
}

fn render(document: &Document, style: Style<'_>) -> String {
    Layout::default().render(document, &style.renderer())
}
