//! A finding in words.

use super::row::{Label, Row};
use super::{causes, evidence, steps};
use crate::diagnosis::View;
use crate::finding::{Cause, Evidence, Finding};

pub(super) struct Section {
    pub(super) title: String,
    /// In the order of their labels.
    pub(super) rows: Vec<Row>,
}

impl Section {
    /// `subject` is the name of the object that the user asks about.
    pub(super) fn new(view: &View, subject: &str, finding: &Finding) -> Section {
        let title = match finding.cause {
            Cause::LastEvents => format!("The last events about {subject}"),
            _ => causes::title(view, &finding.cause, &view.names(&finding.objects, finding.count)),
        };
        let holds: Vec<String> = finding.holds.iter().map(|it| view.name(it)).collect();
        // The command that prints a log follows the lines that are quoted from it.
        let (logs, others): (Vec<&Evidence>, _) =
            finding.evidence.iter().partition(|it| matches!(it, Evidence::Log { .. }));
        let evidence = others.into_iter().chain(logs).flat_map(|it| evidence::rows(view, finding, it));
        let steps = finding.steps.iter().flat_map(|step| {
            let denied = finding.denied.iter().find(|(it, _)| it == step).map(|(_, request)| request);
            steps::rows(view, step).into_iter().map(move |row| row.unless_denied(denied))
        });
        let wait =
            "if you need the data, change nothing until an administrator has run the command under Keep";
        let steps = finding.must_wait.then(|| Label::Fix.says(wait)).into_iter().chain(steps);
        let mut rows: Vec<Row> = Vec::new();
        for row in [Label::Holds.says(holds.join(", which holds "))].into_iter().chain(evidence).chain(steps)
        {
            // Two steps can destroy the same data, and each has to name it.
            if !row.text.is_empty() && (row.label == Label::Destroys || !rows.contains(&row)) {
                rows.push(row);
            }
        }
        rows.sort_by_key(|it| it.label);
        Section { title, rows }
    }
}
