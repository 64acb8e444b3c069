//! A section of the output, in text or JSON. Each section describes one reason why objects still exist.

use std::io::Write;

use gc_core::explain::{Inventory, Outlook};
use gc_graph::Uid;
use serde_json::{Map, Value};

use crate::failure::Failure;
use crate::json;
use crate::text::{highlight, write_table};

pub(crate) struct Section {
    /// The machine-readable name of the cause, such as `UpdateRefused`.
    pub(crate) cause: &'static str,
    pub(crate) title: String,
    pub(crate) rows: Vec<(Label, String)>,
    /// The objects that the title names.
    pub(crate) objects: Vec<Uid>,
    pub(crate) outlook: Outlook,
}

/// The label of a row: its heading in text output, and its field name in `-o json`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Label(&'static str, &'static str);

impl Label {
    pub(crate) const FINALIZER: Label = Label("Finalizer", "finalizer");
    pub(crate) const HOLDS: Label = Label("Holds", "holds");
    pub(crate) const REASON: Label = Label("Reason", "reason");
    pub(crate) const SERVED_BY: Label = Label("Served by", "servedBy");
    pub(crate) const CONTROLLER: Label = Label("Controller", "controller");
    pub(crate) const FIX: Label = Label("Fix", "fix");
    pub(crate) const IF_REMOVED: Label = Label("If removed", "ifRemoved");
    pub(crate) const IF_FORCED: Label = Label("If forced", "ifForced");
    pub(crate) const EFFECT: Label = Label("Effect", "effect");
    pub(crate) const STATUS: Label = Label("Status", "status");
    pub(crate) const EVENT: Label = Label("Event", "event");
}

/// Prints the rows as an indented table. The finalizer row is omitted, because the title that the caller prints above
/// the table already names the finalizer.
pub(crate) fn write_rows(rows: &[(Label, String)], out: &mut dyn Write) -> Result<(), Failure> {
    let shown = rows.iter().filter(|(label, _)| *label != Label::FINALIZER);
    let rows: Vec<Vec<String>> = shown.map(|(label, text)| vec![label.0.to_owned(), text.clone()]).collect();
    write_table(out, "  ", &rows)?;
    Ok(())
}

impl Section {
    pub(crate) fn write(&self, has_color: bool, out: &mut dyn Write) -> Result<(), Failure> {
        writeln!(out, "\n{}", highlight(&self.title, self.outlook, has_color))?;
        write_rows(&self.rows, out)
    }

    pub(crate) fn to_json(&self, inventory: &Inventory) -> Value {
        let mut fields = Map::new();
        fields.insert("cause".into(), self.cause.into());
        fields.insert("outlook".into(), json::outlook(self.outlook).into());
        fields.insert("objects".into(), json::objects(inventory, &self.objects));
        for (label, text) in self.rows.iter().filter(|(label, _)| *label != Label::STATUS) {
            fields.insert(label.1.into(), text.as_str().into());
        }
        let messages = self.rows.iter().filter(|(label, _)| *label == Label::STATUS);
        fields.insert("status".into(), messages.map(|(_, text)| text.as_str()).collect());
        Value::Object(fields)
    }
}
