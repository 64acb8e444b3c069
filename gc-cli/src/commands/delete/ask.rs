//! Asks for confirmation.

use std::fs::File;
use std::io::{BufRead, BufReader, Write};

use super::Flags;
use super::object::count;
use crate::args::Format;
use crate::cluster::Cluster;
use crate::commands::preview::Survey;
use crate::output::failure::Failure;
use crate::output::report::Report;

/// The terminal of this process, whatever the standard input is.
const TERMINAL: &str = if cfg!(windows) { "CONIN$" } else { "/dev/tty" };

/// Fails unless the user answers yes. `input` is the standard input, if that is a terminal.
pub(super) fn confirm(
    cluster: &Cluster,
    survey: &Survey,
    flags: &Flags,
    input: Option<&mut dyn BufRead>,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let mut terminal = open_terminal(cluster, flags);
    let input = match input {
        Some(input) => Some(input as &mut dyn BufRead),
        None => terminal.as_mut().map(|it| it as &mut dyn BufRead),
    };
    let Some(input) = input.filter(|_| out.format == Format::Text) else {
        return Err(Failure::Refused("nothing was deleted; to delete without a question, add --yes".into()));
    };
    // These lines normally follow the output, but the user needs them for the answer.
    for line in cluster.footer() {
        cluster.layout.paragraph(out, &line)?;
    }
    let objects = count(survey.plan.preview.deleted.len());
    // The names are at the top, and may have left the screen.
    let data = match survey.consequences.destructive().len() {
        0 => String::new(),
        destructive => format!(", and destroy the data of {} for good,", count(destructive)),
    };
    let question = format!("Do you want to delete {objects}{data} in {}? [y/N]", cluster.server);
    write!(out, "\n{} ", cluster.layout.fill("", "", &question))?;
    out.print(cluster)?;
    let mut answer = String::new();
    // A read error counts as "no".
    let _ = input.read_line(&mut answer);
    if matches!(answer.trim(), "y" | "Y" | "yes") {
        return Ok(());
    }
    Err(Failure::Refused("nothing was deleted".into()))
}

/// With `-f -`, the standard input has the manifests, so the answer comes from the terminal, as with sudo and ssh. The
/// progress indicator exists only if the standard error is a terminal, so a script never waits for an answer.
fn open_terminal(cluster: &Cluster, flags: &Flags) -> Option<BufReader<File>> {
    let is_input = |argument: &std::ffi::OsString| argument.to_string_lossy().split(',').any(|it| it == "-");
    let is_wanted = flags.objects.flags.filename.iter().any(is_input) && cluster.progress.is_some();
    is_wanted.then(|| File::open(TERMINAL).ok().map(BufReader::new))?
}
