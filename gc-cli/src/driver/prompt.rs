//! Asks the user a question.

use std::fs::File;
use std::io::{self, BufRead, BufReader};

use gc_print::Block;

use crate::args::Format;
use crate::cluster::Cluster;
use crate::output::report::Report;

/// The terminal of this process, whatever the standard input is.
const TERMINAL: &str = if cfg!(windows) { "CONIN$" } else { "/dev/tty" };

/// Returns the answer, or `None` if nobody can be asked. With `needs_terminal`, the answer
/// comes from the terminal, as with sudo and ssh.
pub(super) fn ask(
    cluster: &Cluster,
    question: &str,
    input: Option<&mut dyn BufRead>,
    needs_terminal: bool,
    out: &mut Report<'_>,
) -> io::Result<Option<String>> {
    let mut terminal = needs_terminal.then(|| File::open(TERMINAL).ok().map(BufReader::new)).flatten();
    let input = match input {
        Some(input) => Some(input as &mut dyn BufRead),
        None => terminal.as_mut().map(|it| it as &mut dyn BufRead),
    };
    let Some(input) = input.filter(|_| out.format == Format::Text) else { return Ok(None) };
    // These lines normally follow the output, but the user needs them for the answer.
    for line in &out.new_footer(cluster) {
        out.paragraph(line);
    }
    out.blank();
    out.push(Block::Question(question.into()));
    out.print(cluster)?;
    let mut answer = String::new();
    // A read error counts as "no".
    let _ = input.read_line(&mut answer);
    Ok(Some(answer.trim().into()))
}
