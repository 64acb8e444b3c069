//! Adds a diagnosis to the output.

use std::io::Write;

use gc_why::{Diagnosis, Style};

use crate::args::Format;
use crate::output::failure::Failure;
use crate::output::report::Report;

pub(crate) fn print(diagnosis: &Diagnosis, style: Style<'_>, out: &mut Report<'_>) -> Result<(), Failure> {
    if diagnosis.is_empty() {
        return Ok(());
    }
    if out.format == Format::Text {
        out.separate();
        write!(out, "{}", diagnosis.to_text(style))?;
    } else {
        out.add(diagnosis.to_json(style));
    }
    Ok(())
}
