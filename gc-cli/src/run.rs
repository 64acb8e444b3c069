//! Parses the command line, and runs its command.

use std::ffi::OsString;
use std::io::{BufRead, Write};
use std::path::Path;

use clap::FromArgMatches;
use gc_print::{Layout, Renderer};

use crate::args::{Format, Preview, advice};
use crate::cluster::{Cluster, ClusterView};
use crate::commands::change::plan::Edit;
use crate::commands::preview::Deletion;
use crate::commands::{
    Args, Command, change, complete, delete, deleted, held, help, jobs, lint, orphans, preview, restore,
    tree, ui, undo, wait, why,
};
use crate::driver::Driver;
use crate::output::failure::Failure;
use crate::output::progress::{Indicator, Progress};
use crate::output::report;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::select::selector;

/// The interactive features of the user's terminal.
#[derive(Default)]
pub struct Terminal<'a> {
    /// The input for confirmation prompts. If it is `None`, changes need `--yes`.
    pub input: Option<&'a mut dyn BufRead>,
    /// The line that shows the progress of a slow command.
    pub progress: Option<Progress>,
    /// Whether the output may have colors.
    pub has_color: bool,
    /// The width at which prose is broken into lines. Commands stay whole.
    pub columns: Option<usize>,
}

/// Runs one command and returns the exit status: 0 if there is nothing to do, 1 after an error or if the answer is
/// incomplete, 2 if something needs attention, 3 if a change was refused or a plan has changed. The first item of `args`
/// is the program's name.
pub fn run(
    args: impl IntoIterator<Item = OsString>,
    terminal: Terminal<'_>,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> u8 {
    let mut args = args.into_iter().peekable();
    let program =
        args.peek().and_then(|path| plugin_name(path.as_ref())).unwrap_or_else(|| "kubectl gc".into());
    let matches = help::command(&program).try_get_matches_from(args);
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
    let wraps = matches!(args.output, Format::Text | Format::Wide);
    let style = Style {
        is_wide: args.output == Format::Wide,
        is_verbose: args.output == Format::Wide || Some(0) < args.connection.verbosity,
        has_color: terminal.has_color,
        layout: Layout { columns: terminal.columns.filter(|_| wraps) },
        renderer: args.connection.select_cluster(Renderer::new(&program)),
    };
    let indicator = Indicator::new(terminal.progress);
    indicator
        .during(|| {
            execute(
                &args,
                &style,
                terminal,
                &indicator,
                &mut indicator.around(out),
                &mut indicator.around(err),
            )
        })
        .unwrap_or_else(|failure| report::print_failure(&failure, &style, err))
}

/// Derives the kubectl command from the executable's name, for example `kubectl cascade` from `kubectl-cascade.exe`
/// (X7).
fn plugin_name(path: &Path) -> Option<String> {
    let name = path.file_stem()?.to_str()?.strip_prefix("kubectl-")?;
    Some(format!("kubectl {}", name.replace('-', " ").replace('_', "-")))
}

/// Returns the exit status.
fn execute(
    args: &Args,
    style: &Style,
    terminal: Terminal<'_>,
    indicator: &Indicator,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, Failure> {
    let command = &args.command;
    let program = style.program();
    let format = if args.output == Format::Wide { Format::Text } else { args.output };
    if matches!(format, Format::Dot | Format::Mermaid) && !matches!(command, Command::Tree { .. }) {
        return Err(Failure::new(format!("only {program} tree can draw a graph"))
            .hint("use -o text, json, yaml or name"));
    }
    if let Command::Complete { words } = command {
        return complete::complete(&args.connection, words, out).map(|()| 0);
    }
    if let Command::Why(why::Flags { from: Some(path), .. }) = command {
        return why::snapshot::replay(path, Report::new(format, style, out, err));
    }
    let mut cluster = ClusterView::new(Cluster::connect(&args.connection, indicator.clone())?);

    let mut report = Report::new(format, style, out, err);
    let driver = Driver {
        input: terminal.input,
        // The progress indicator exists only if the standard error is a terminal, so a script never waits for an answer.
        needs_terminal: command.reads_standard_input() && terminal.progress.is_some(),
        warnings_are_errors: args.connection.warnings_as_errors,
    };
    let result = answer(args, &mut cluster, driver, &mut report);
    Ok(report.finish(&cluster, result))
}

/// Returns whether the command found something that needs attention.
fn answer(
    args: &Args,
    cluster: &mut ClusterView,
    driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let program = out.style.program();
    match &args.command {
        Command::Why(flags) => why::why(cluster, flags, &args.connection, out),
        Command::Tree { objects } => tree::tree(cluster, objects, out).map(|()| false),
        Command::Preview { command: Preview::Delete { objects, helm, cascade, expect, .. } } => {
            let deletion = Deletion {
                objects,
                release: helm.release.as_deref(),
                cascade: *cascade,
                expected: expect.as_deref(),
            };
            preview::preview(cluster, &args.connection, &deletion, out)
        }
        Command::Stuck => why::stuck(cluster, &args.connection, out),
        Command::Orphans => orphans::orphans(cluster, out),
        Command::Lint { words, flags } => lint::lint(cluster, words, flags, out),
        Command::Wait { objects, timeout, .. } => {
            wait::wait(cluster, program, objects, *timeout, out).map(|()| false)
        }
        Command::Jobs => jobs::jobs(cluster, out),
        Command::Release { objects, owner, finalizer, confirmation } => {
            let edit = match (owner, finalizer) {
                (Some(owner), _) => Edit::RemoveOwner(owner),
                (None, finalizer) => Edit::RemoveFinalizer(finalizer.as_deref().unwrap_or_default()),
            };
            change::change(cluster, objects, &edit, confirmation, driver, out).map(|()| false)
        }
        Command::Adopt { objects, owner, controller, confirmation } => {
            let owner = selector::one_target(cluster, owner, out)?;
            let edit = Edit::AddOwner { owner: &owner, is_controller: *controller };
            change::change(cluster, objects, &edit, confirmation, driver, out).map(|()| false)
        }
        Command::Delete(flags) => delete::run(cluster, flags, &args.connection, driver, out),
        Command::Restore(flags) => restore::run(cluster, flags, driver, out),
        Command::Undo(flags) => undo::run(cluster, flags, &args.connection, driver, out),
        Command::Deleted(flags) => deleted::run(cluster, flags, &args.connection, out),
        Command::Held(flags) => held::run(cluster, flags, &args.connection, driver, out),
        Command::Ui(flags) => ui::ui(cluster, &args.connection, flags, out).map(|()| false),
        Command::Complete { .. } => Ok(false),
    }
}
