//! The `kubectl-gc` executable, which kubectl runs as `kubectl gc`. See the crate's README for the commands.
#![forbid(unsafe_code)]

use std::io::{self, BufRead, BufReader, IsTerminal};
use std::process::ExitCode;
use std::time::Duration;

use gc_cli::{Progress, Terminal};

fn main() -> ExitCode {
    let mut input = BufReader::new(io::stdin());
    let progress = Progress { after: Duration::from_secs(1), write: |text| eprint!("{text}") };
    let terminal = Terminal {
        input: io::stdin().is_terminal().then_some(&mut input as &mut dyn BufRead),
        progress: io::stderr().is_terminal().then_some(progress),
        has_color: io::stdout().is_terminal() && allows_color(),
        columns: columns(),
    };
    let (out, err) = (&mut io::stdout().lock(), &mut io::stderr());
    ExitCode::from(gc_cli::run(std::env::args_os(), terminal, out, err))
}

/// The width of the terminal, if the output goes to one.
fn columns() -> Option<usize> {
    terminal_size::terminal_size_of(io::stdout()).map(|(width, _)| width.0.into())
}

/// Whether the environment allows colored output. Returns false if `NO_COLOR` is set or `TERM` is `dumb`. Also returns
/// false if neither `TERM` nor `WT_SESSION` is set, as in the legacy Windows console, which prints escape sequences
/// literally.
fn allows_color() -> bool {
    let variable = |name| std::env::var_os(name).filter(|value| !value.is_empty());
    variable("NO_COLOR").is_none()
        && variable("TERM").or_else(|| variable("WT_SESSION")).is_some_and(|it| it != "dumb")
}
