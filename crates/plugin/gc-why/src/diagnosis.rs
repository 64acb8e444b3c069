//! The answer to one question, as text and as JSON.

use gc_core::explain::Outlook;
use gc_graph::printable;
use serde_json::{Value, json};

use crate::command::Command;
use crate::facts::{Loss, OwnerClass};
use crate::finding::{Finding, Label, Row};
use crate::json::format_time;
use crate::object::ObjectId;

/// The result of [`diagnose`](crate::diagnose).
#[derive(Clone, Debug)]
pub struct Diagnosis {
    pub(crate) object: ObjectId,
    pub(crate) name: String,
    pub(crate) verdict: Verdict,
    pub(crate) causes: Vec<Finding>,
    /// What is worth knowing, but is no cause. A note without rows is not shown.
    pub(crate) notes: Vec<Finding>,
    /// The data that the deletion destroys: as a section before the causes, and as JSON.
    pub(crate) data: Option<(Finding, Vec<Loss>)>,
}

#[derive(Clone, Debug)]
pub(crate) enum Verdict {
    Terminating {
        since_s: i64,
        age: String,
        outlook: Outlook,
    },
    Living {
        state: String,
        should_be_deleted: bool,
        owners: Vec<(ObjectId, OwnerClass, String)>,
    },
    Gone,
    Unconvertible,
    /// The object was in a list, but could not be read afterwards.
    Unread {
        is_gone: bool,
    },
    Everything {
        count: usize,
    },
}

/// How to print a diagnosis.
#[derive(Clone, Copy, Debug, Default)]
pub struct Style<'a> {
    /// Whether text may have colors.
    pub has_color: bool,
    /// The end of each command, such as ` --context=prod`, so that it goes to the same cluster.
    pub cluster_flags: &'a str,
}

impl Diagnosis {
    pub(crate) fn new(object: &ObjectId, name: &str, verdict: Verdict) -> Diagnosis {
        Diagnosis {
            object: object.clone(),
            name: name.into(),
            verdict,
            causes: Vec::new(),
            notes: Vec::new(),
            data: None,
        }
    }

    /// The outlook, if the object is terminating.
    pub fn outlook(&self) -> Option<Outlook> {
        if let Verdict::Terminating { outlook, .. } = self.verdict { Some(outlook) } else { None }
    }

    /// Whether something is terminating, should be deleted, or cannot be deleted.
    pub fn needs_attention(&self) -> bool {
        match self.verdict {
            Verdict::Terminating { .. } | Verdict::Unconvertible => true,
            Verdict::Living { should_be_deleted, .. } => should_be_deleted || !self.causes.is_empty(),
            Verdict::Everything { count } => 0 < count || !self.causes.is_empty(),
            Verdict::Gone | Verdict::Unread { .. } => false,
        }
    }

    /// Whether a cause was found.
    pub fn has_cause(&self) -> bool {
        !self.causes.is_empty()
    }

    /// Whether there is nothing to say, because the object is gone and has left no events.
    pub fn is_empty(&self) -> bool {
        let is_gone = matches!(self.verdict, Verdict::Gone | Verdict::Unread { is_gone: true });
        is_gone && self.causes.is_empty() && self.shown_notes().next().is_none()
    }

    /// Whether more is lost than Secrets, which nearly every namespace has.
    fn destroys_data(&self) -> bool {
        let mut losses = self.data.iter().flat_map(|(_, losses)| losses);
        losses.any(|loss| !loss.is_protected && !loss.object.is("", "Secret"))
    }

    fn shown_notes(&self) -> impl Iterator<Item = &Finding> {
        self.notes.iter().filter(|it| !it.rows.is_empty())
    }

    /// The text for a terminal. Characters that are not printable are escaped.
    pub fn to_text(&self, style: Style<'_>) -> String {
        let name = &self.name;
        let mut text = match &self.verdict {
            Verdict::Terminating { age, outlook, .. } => highlight(
                &format!("{name} has been terminating for {age}{}", words(*outlook, self.destroys_data())),
                *outlook,
                style,
            ),
            Verdict::Living { state, .. } => printable(&format!("{name} {state}")),
            Verdict::Gone | Verdict::Unread { is_gone: true } => {
                printable(&format!("{name} does not exist."))
            }
            Verdict::Unconvertible | Verdict::Unread { .. } => printable(&format!("{name} cannot be read.")),
            Verdict::Everything { count } => format!("Objects that are being deleted: {count}"),
        } + "\n";
        if let Verdict::Living { owners, .. } = &self.verdict
            && !owners.is_empty()
        {
            let rows = owners.iter().map(|(id, _, state)| (id.shown(""), state.clone()));
            text += &format!("\n{}", table("", [("OWNER".into(), "STATE".into())].into_iter().chain(rows)));
        }
        if let Some((data, _)) = &self.data {
            text += &format!("\n{}", data_as_text(data, style));
        }
        for cause in &self.causes {
            text += &format!(
                "\n{}\n{}",
                highlight(&cause.title, cause.outlook, style),
                rows_as_text(cause, style)
            );
        }
        for note in self.shown_notes() {
            text += &format!("\n{}\n{}", printable(&note.title), rows_as_text(note, style));
        }
        text
    }

    /// The fields that docs/kubectl-gc.md describes.
    pub fn to_json(&self, style: Style<'_>) -> Value {
        let mut fields = match &self.verdict {
            Verdict::Terminating { since_s, outlook, .. } => {
                json!({"isTerminating": true, "since": format_time(*since_s), "outlook": format!("{outlook:?}")})
            }
            Verdict::Living { should_be_deleted, owners, .. } => {
                let owner = |(id, class, state): &(ObjectId, OwnerClass, String)| {
                    let exists = (*class != OwnerClass::Unknown).then_some(*class != OwnerClass::Gone);
                    json!({"apiVersion": id.api_version, "kind": id.kind, "name": id.name, "uid": id.uid, "exists": exists, "state": state})
                };
                json!({"isTerminating": false, "shouldBeDeleted": should_be_deleted, "owners": owners.iter().map(owner).collect::<Value>()})
            }
            Verdict::Gone | Verdict::Unread { is_gone: true } => json!({"isGone": true}),
            Verdict::Unconvertible | Verdict::Unread { .. } => json!({}),
            Verdict::Everything { count } => json!({"count": count}),
        };
        let is_everything = matches!(self.verdict, Verdict::Everything { .. });
        let cause = |finding: &Finding| {
            let mut cause = finding_as_json(finding, style);
            cause["outlook"] = format!("{:?}", finding.outlook).into();
            if is_everything {
                cause["since"] = finding.since_s.map(format_time).into();
            }
            cause
        };
        if !is_everything {
            fields["object"] = self.object.to_json();
        }
        if is_everything || self.outlook().is_some() || self.has_cause() {
            fields["causes"] = self.causes.iter().map(cause).collect();
        }
        if let Some((_, losses)) = &self.data {
            fields["destroyed"] = losses_as_json(losses, style);
        }
        if self.shown_notes().next().is_some() {
            fields["notes"] = self.shown_notes().map(|it| finding_as_json(it, style)).collect();
        }
        fields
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

pub(crate) fn data_as_text(data: &Finding, style: Style<'_>) -> String {
    format!("{}\n{}", highlight(&data.title, Outlook::Stuck, style), rows_as_text(data, style))
}

fn sorted(finding: &Finding) -> Vec<&Row> {
    let mut rows: Vec<&Row> = finding.rows.iter().collect();
    rows.sort_by_key(|it| it.label);
    rows
}

/// A command has a line of its own, so that it can be pasted. The title names the finalizer already.
fn rows_as_text(finding: &Finding, style: Style<'_>) -> String {
    let mut lines: Vec<(String, String)> = Vec::new();
    let (mut last, mut last_text) = (None, None);
    for Row { label, text, command } in sorted(finding).into_iter().filter(|it| it.label != Label::Finalizer)
    {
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

fn finding_as_json(finding: &Finding, style: Style<'_>) -> Value {
    let mut objects: Vec<&ObjectId> = finding.objects.iter().collect();
    objects.sort_unstable();
    let objects: Value = objects.into_iter().map(ObjectId::to_json).collect();
    let mut fields = json!({"cause": finding.cause, "objects": objects, "status": []});
    let rows = sorted(finding);
    for rows in rows.chunk_by(|a, b| a.label == b.label) {
        let Some(Row { label, .. }) = rows.first() else { continue };
        let texts = rows.iter().map(|row| match &row.command {
            Some(command) => format!("{}: {}", row.text, command.line(style.cluster_flags)),
            None => row.text.clone(),
        });
        fields[label.names().1] = match label {
            Label::Status | Label::Event | Label::Log => texts.collect(),
            _ => texts.collect::<Vec<_>>().join("\n").into(),
        };
    }
    let commands: Vec<String> =
        rows.iter().filter_map(|it| Some(it.command.as_ref()?.line(style.cluster_flags))).collect();
    if !commands.is_empty() {
        fields["commands"] = commands.into();
    }
    finding.fields.iter().for_each(|(name, text)| fields[name] = text.as_str().into());
    fields
}

/// The same fields as in `kubectl gc preview delete`.
pub(crate) fn losses_as_json(losses: &[Loss], style: Style<'_>) -> Value {
    let claim = |(claim, volume): &(ObjectId, String)| json!({"namespace": claim.namespace, "name": claim.name, "volume": volume});
    let keep = |loss: &Loss| Command::patch(&[&loss.object], &loss.keep).line(style.cluster_flags);
    let fields = |loss: &Loss| {
        json!({
            "object": loss.object.to_json(),
            "class": loss.class,
            "destroys": loss.destroys,
            "claims": loss.claims.iter().map(claim).collect::<Value>(),
            "doubt": loss.doubt,
            "isProtected": loss.is_protected,
            "keep": Vec::from_iter((!loss.keep.is_empty()).then(|| keep(loss))),
        })
    };
    losses.iter().map(fields).collect()
}
