//! An answer for a program that lays the text out itself, as the live page does.

use gc_api::json::format_time;
use gc_print::Block;
use serde_json::{Value, json};

use super::command::Style;
use super::names::{only, reference_json};
use super::row::{Label, Row};
use super::section::Section;
use super::{data, standing, steps};
use crate::diagnosis::Diagnosis;
use crate::finding::{Destruction, Evidence, Finding, Kubelet, State, When};

impl Diagnosis {
    /// For a program that lays the text out itself. `headline` is the first line, and `data` has the rows about lost
    /// data. `causes` and `notes` have the `title` and the `rows` of each finding, with its `cause`, `outlook`,
    /// `objects`, `count`, `holds`, `finalizer`, `controller` and `since`.
    ///
    /// A row has `isRisky` if its step deletes something, or removes a finalizer or another safeguard.
    pub fn to_sections(&self, style: Style<'_>) -> Value {
        let headline = match self.first_line(style) {
            Block::Heading(text, _) => Some(text),
            _ => None,
        };
        let causes: Value = self.causes.iter().map(|it| self.section_as_json(it, style)).collect();
        let notes: Value = self.notes.iter().map(|it| self.section_as_json(it, style)).collect();
        let mut lost =
            self.data.as_ref().map(|losses| data::of_deletion(&self.view, losses)).unwrap_or_default();
        lost.sort_by_key(|row| row.label);
        json!({"headline": headline, "causes": causes, "notes": notes, "data": rows_json(&lost, &[], style)})
    }

    fn section_as_json(&self, finding: &Finding, style: Style<'_>) -> Value {
        let Section { title, rows } = Section::new(&self.view, &self.name, &without_other_deletions(finding));
        let risky_steps = finding.steps.iter().filter(|step| !finding.gentle_steps.contains(step));
        let risky: Vec<Row> = risky_steps.flat_map(|step| steps::rows(&self.view, step)).collect();
        let fields = self.finding_as_json(finding, style);
        json!({
            "title": title,
            "rows": rows_json(&rows, &risky, style),
            "cause": fields["cause"],
            "outlook": format!("{:?}", finding.outlook),
            "objects": fields["objects"],
            "count": finding.count.max(finding.objects.len()),
            "holds": finding.holds.first().map(reference_json),
            "finalizer": fields["finalizer"],
            "controller": finding.evidence.iter().find_map(controller_json),
            "since": finding.since_s.map(format_time),
        })
    }
}

/// Keeps the warning that a controller finishes its other deletions too, but not their objects and commands. Those
/// can belong to another team.
fn without_other_deletions(finding: &Finding) -> Finding {
    let mut finding = finding.clone();
    for evidence in &mut finding.evidence {
        if let Evidence::Destroys(When::ControllerFinishesOthers, destruction @ Destruction::Losses(_)) =
            evidence
        {
            *destruction = Destruction::OtherDeletions;
        }
    }
    finding
}

/// The name of a controller and its state, without the proof.
fn controller_json(evidence: &Evidence) -> Option<Value> {
    let (name, state, is_certain) = match evidence {
        Evidence::Controller(it) => {
            let name = it.name.as_ref().map(|name| format!("{}{name}", only(it.is_guess, "probably ")));
            (name, it.standing.state, it.is_certain)
        }
        Evidence::Kubelet { state, .. } => {
            let state = match state {
                Kubelet::Ready => State::Healthy,
                Kubelet::Lost(_) => State::NotRunning,
                Kubelet::Silent | Kubelet::Restarting | Kubelet::NoNode | Kubelet::Unread(_) => {
                    State::Unknown
                }
            };
            (Some("the kubelet".into()), state, true)
        }
        _ => return None,
    };
    let words = (state != State::Unknown).then(|| standing::hedged_state(state, is_certain));
    Some(json!({"name": name, "state": words, "isDown": state.is_down()}))
}

fn rows_json(rows: &[Row], risky: &[Row], style: Style<'_>) -> Value {
    let rows = rows.iter().map(|Row { label, text, command }| {
        // The text of a step that the user may not take has a prefix.
        let is_risky =
            *label == Label::Fix && risky.iter().any(|it| it.command == *command && text.ends_with(&it.text));
        let command = command.as_ref().map(|it| style.line(it));
        json!({"label": label.names().0, "text": text, "command": command, "isRisky": is_risky})
    });
    rows.collect()
}
