//! An answer as JSON.

use gc_api::ObjectId;
use gc_api::json::format_time;
use serde_json::{Value, json};

use super::command::Style;
use super::names::reference_json;
use super::row::{Label, Row};
use super::section::Section;
use super::{causes, data, evidence};
use crate::diagnosis::{Diagnosis, Verdict};
use crate::facts::OwnerClass;
use crate::finding::{Cause, Evidence, Finding};
use crate::price::Cost;

impl Diagnosis {
    /// The fields that gc-cli/JSON.md describes.
    pub fn to_json(&self, style: Style<'_>) -> Value {
        let mut fields = match &self.verdict {
            Verdict::Terminating { since_s, outlook } => {
                json!({"isTerminating": true, "since": format_time(*since_s), "outlook": format!("{outlook:?}")})
            }
            Verdict::Living { should_be_deleted, owners, ancestor, .. } => {
                let owner = |(id, class, state): &(ObjectId, OwnerClass, String)| {
                    let exists = (*class != OwnerClass::Unknown).then_some(*class != OwnerClass::Gone);
                    json!({"apiVersion": id.api_version, "kind": id.kind, "name": id.name, "uid": id.uid, "exists": exists, "state": state})
                };
                let mut fields = json!({"isTerminating": false, "shouldBeDeleted": should_be_deleted, "owners": owners.owners.iter().map(owner).collect::<Value>()});
                if let Some(ancestor) = ancestor {
                    fields["goesAfter"] = json!(ancestor.id);
                }
                fields
            }
            Verdict::Gone | Verdict::Unread { is_gone: true } => json!({"isGone": true}),
            Verdict::Unconvertible | Verdict::Unread { .. } => json!({}),
            Verdict::Everything { count, .. } => json!({"count": count}),
        };
        let is_everything = matches!(self.verdict, Verdict::Everything { .. });
        let cause = |finding: &Finding| {
            let mut cause = self.finding_as_json(finding, style);
            cause["outlook"] = format!("{:?}", finding.outlook).into();
            if is_everything {
                cause["since"] = finding.since_s.map(format_time).into();
            }
            cause
        };
        if !is_everything {
            fields["object"] = reference_json(&self.object);
        }
        if is_everything || self.outlook().is_some() || self.has_cause() {
            fields["causes"] = self.causes.iter().map(cause).collect();
        }
        if let Some(data) = &self.data {
            fields["destroyed"] = data::as_json(&data.losses, style);
        }
        if !self.notes.is_empty() {
            fields["notes"] = self.notes.iter().map(|it| self.finding_as_json(it, style)).collect();
        }
        fields
    }

    pub(super) fn finding_as_json(&self, finding: &Finding, style: Style<'_>) -> Value {
        let mut objects: Vec<&ObjectId> = finding.objects.iter().collect();
        objects.sort_unstable();
        let objects: Value = objects.into_iter().map(reference_json).collect();
        let mut fields = json!({"cause": causes::name(&finding.cause), "objects": objects, "status": []});
        let rows = Section::new(&self.view, &self.name, finding).rows;
        for rows in rows.chunk_by(|a, b| a.label == b.label) {
            let Some(Row { label, .. }) = rows.first() else { continue };
            let texts = rows.iter().map(|row| match &row.command {
                Some(command) => format!("{}: {}", row.text, style.line(command)),
                None => row.text.clone(),
            });
            fields[label.names().1] = match label {
                Label::Status | Label::Event | Label::Log => texts.collect(),
                _ => texts.collect::<Vec<_>>().join("\n").into(),
            };
        }
        let commands: Vec<String> =
            rows.iter().filter_map(|it| Some(style.line(it.command.as_ref()?))).collect();
        if !commands.is_empty() {
            fields["commands"] = commands.into();
        }
        match &finding.cause {
            Cause::Finalizer(name)
            | Cause::SpecFinalizer(name)
            | Cause::NextFinalizer(name)
            | Cause::Hidden { finalizer: Some(name), .. } => {
                fields["finalizer"] = name.as_str().into();
            }
            Cause::Held(cascade) => fields["key"] = cascade.key.as_str().into(),
            _ => {}
        }
        for evidence in &finding.evidence {
            match evidence {
                Evidence::Controller(it) => {
                    fields["controllerState"] = format!("{:?}", it.standing.state).into();
                }
                Evidence::LastWarning(it) => fields["event"] = evidence::quote(&self.view, it).into(),
                _ => {}
            }
        }
        fields
    }
}

impl Cost {
    /// The value of the field `destroyed`.
    pub fn to_json(&self, style: Style<'_>) -> Value {
        data::as_json(&self.losses.losses, style)
    }
}
