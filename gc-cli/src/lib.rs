#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod advice;
mod args;
mod change;
mod cluster;
mod complete;
mod connection;
mod daemon;
mod evidence;
mod failure;
mod graph;
mod holders;
mod jobs;
mod journal;
mod json;
mod lint;
mod orphans;
mod owners;
mod preview;
mod progress;
mod section;
mod services;
mod text;
mod tree;
mod ui;
mod users;
mod wait;
mod why;

use std::ffi::OsString;
use std::io::{BufRead, ErrorKind, Write};
use std::path::Path;

use clap::{CommandFactory, FromArgMatches};

use args::{Args, Command, Format, Preview};
use change::Edit;
use cluster::Cluster;
use daemon::Daemon;
use failure::Failure;
use preview::Deletion;

pub use progress::Progress;

/// The interactive features of the user's terminal.
#[derive(Default)]
pub struct Terminal<'a> {
    /// The input for confirmation prompts. If it is `None`, changes need `--yes`.
    pub input: Option<&'a mut dyn BufRead>,
    /// The progress indicator for long scans.
    pub progress: Option<Progress>,
    /// Whether the output may have colors.
    pub has_color: bool,
}

/// Runs one command and returns the exit status: 0 if there is nothing to do, 1 after an error, 2 if something needs
/// attention, 3 if a change was refused or a plan has changed. The first item of `args` is the program's name.
pub fn run(
    args: impl IntoIterator<Item = OsString>,
    terminal: Terminal<'_>,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> u8 {
    let mut args = args.into_iter().peekable();
    let program =
        args.peek().and_then(|path| plugin_name(path.as_ref())).unwrap_or_else(|| "kubectl gc".into());
    let matches = Args::command().bin_name(&program).try_get_matches_from(args);
    let mut args = match matches.and_then(|matches| Args::from_arg_matches(&matches)) {
        Ok(args) => args,
        Err(error) => {
            let error = advice::with_advice(error, &program);
            // Ignore write errors, because there is nowhere left to report them.
            let _ = if error.use_stderr() { write!(err, "{error}") } else { write!(out, "{error}") };
            return u8::from(error.use_stderr());
        }
    };
    args.connection.drop_unused_namespace();
    args.connection.start_log();
    match execute(&program, &args, terminal, out, err) {
        Ok(needs_attention) => 2 * u8::from(needs_attention),
        // Not a failure: the reader of the pipe has exited, as in `kubectl gc stuck | head`.
        Err(Failure::Output(error)) if error.kind() == ErrorKind::BrokenPipe => 0,
        Err(failure) => {
            let _ = writeln!(err, "{}", text::printable(&failure.to_string()));
            if matches!(failure, Failure::Refused(_)) { 3 } else { 1 }
        }
    }
}

/// Derives the kubectl command from the executable's name, for example `kubectl cascade` from `kubectl-cascade.exe`
/// (X7).
fn plugin_name(path: &Path) -> Option<String> {
    let name = path.file_stem()?.to_str()?.strip_prefix("kubectl-")?;
    Some(format!("kubectl {}", name.replace('-', " ").replace('_', "-")))
}

/// Returns whether the command found something that needs attention.
fn execute(
    program: &str,
    args: &Args,
    terminal: Terminal<'_>,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<bool, Failure> {
    let command = &args.command;
    let format = if args.output == Format::Wide { Format::Text } else { args.output };
    if matches!(format, Format::Dot | Format::Mermaid) && !matches!(command, Command::Tree { .. }) {
        return Err(Failure::Other(format!(
            "only {program} tree can draw a graph; use -o text, json, yaml or name"
        )));
    }
    if let Command::Complete { words } = command {
        return complete::complete(&args.connection, words, out).map(|()| false);
    }
    let mut cluster = Cluster::connect(&args.connection)?;
    cluster.is_wide = args.output == Format::Wide;
    cluster.progress = terminal.progress;
    cluster.has_color = terminal.has_color;
    let needs_attention = match command {
        Command::Why { object, daemon } => {
            cluster.daemon = daemon.as_deref().map(Daemon::new).transpose()?;
            why::why(&mut cluster, object, format, out).or_else(|failure| {
                journal::why_it_was_deleted(&mut cluster, object, &args.connection, failure, format, out)
            })
        }
        Command::Tree { object } => tree::tree(&mut cluster, object, format, out).map(|()| false),
        Command::Preview { command: Preview::Delete { objects, cascade, expect } } => {
            let deletion = Deletion { objects, cascade: *cascade, expected: expect.as_deref() };
            preview::preview(&mut cluster, &deletion, format, out)
        }
        Command::Stuck => why::stuck(&mut cluster, format, out),
        Command::Orphans => orphans::orphans(&mut cluster, format, out),
        Command::Lint { files, filename } => {
            lint::lint(&mut cluster, &[files.as_slice(), filename].concat(), format, out)
        }
        Command::Wait { object, timeout } => {
            wait::wait(&mut cluster, program, object, *timeout, format, out).map(|()| false)
        }
        Command::Jobs => jobs::jobs(&mut cluster, format, out),
        Command::Release { object, owner, finalizer, confirmation } => {
            let edit = match (owner, finalizer) {
                (Some(owner), _) => Edit::RemoveOwner(owner),
                (None, finalizer) => Edit::RemoveFinalizer(finalizer.as_deref().unwrap_or_default()),
            };
            change::change(&mut cluster, (object, &edit, confirmation), terminal.input, format, out)
                .map(|()| false)
        }
        Command::Adopt { object, owner, controller, confirmation } => {
            let edit = Edit::AddOwner { owner, is_controller: *controller };
            change::change(&mut cluster, (object, &edit, confirmation), terminal.input, format, out)
                .map(|()| false)
        }
        Command::Ui(flags) => ui::ui(&cluster, &args.connection, flags, out).map(|()| false),
        Command::Complete { .. } => Ok(false),
    }?;
    if !matches!(format, Format::Json | Format::Yaml) {
        cluster.footer().iter().try_for_each(|line| writeln!(err, "\n{}", text::printable(line)))?;
    }
    Ok(needs_attention)
}
