//! The rows that describe a planned change.

use crate::output::report::Report;

/// The heading of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Label(&'static str);

impl Label {
    pub(crate) const CONTROLLER: Label = Label("Controller");
    pub(crate) const FIX: Label = Label("Fix");
    pub(crate) const IF_REMOVED: Label = Label("If removed");
    pub(crate) const EFFECT: Label = Label("Effect");
    pub(crate) const THEN: Label = Label("Then");
}

/// Prints the rows as an indented table.
pub(crate) fn write_rows(rows: &[(Label, String)], out: &mut Report<'_>) {
    let rows: Vec<Vec<String>> =
        rows.iter().map(|(label, text)| vec![label.0.to_owned(), text.clone()]).collect();
    out.table("  ", &rows);
}
