//! Adds a diagnosis to the output.

use gc_why::{Diagnosis, Style};

use crate::args::Format;
use crate::output::report::Report;

pub(crate) fn print(diagnosis: &Diagnosis, style: Style<'_>, out: &mut Report<'_>) {
    if diagnosis.is_empty() {
        return;
    }
    if out.format == Format::Text {
        out.separate();
        out.append(diagnosis.to_document(style));
    } else {
        out.add(diagnosis.to_json(style));
    }
}
