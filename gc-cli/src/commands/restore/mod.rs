//! `kubectl gc restore`: reads the files, shows the plan, asks, and steps [`gc_restore::Restore`].

mod choose;
mod print;
mod send;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io::{BufRead, Write};
use std::path::Path;
use std::time::{Duration, Instant};

use gc_client::Error;
use gc_core::Target;
use gc_restore::{Action, Entry, Options, RequestError, Restore, Step};

use crate::args::values::{OptionalValue, parse_boolean, parse_timeout};
use crate::args::{Confirmation, DryRun, Format};
use crate::cluster::Cluster;
use crate::commands::shared::save::read_objects;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::text::{digest, printable};
use crate::select::manifests::{self, Manifest};

/// The user is told what the restore waits for once the pauses are this long.
const LONG_PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
pub(crate) struct Flags {
    /// Restore only these objects of the files, with their dependents.
    #[arg(value_name = "TYPE/NAME")]
    words: Vec<String>,
    /// Files that kubectl gc delete has saved, or the output of kubectl get -o yaml or json. Also directories; - is the
    /// standard input.
    #[arg(short, long, value_name = "FILE", required = true, num_args = 1..)]
    filename: Vec<OsString>,
    /// Also read the subdirectories of the directories in -f.
    #[arg(short = 'R', long, value_name = "BOOL", value_parser = parse_boolean, optional_value = "true")]
    recursive: bool,
    /// Restore only the objects with these labels, for example app=web, with their dependents.
    #[arg(short = 'l', long, value_name = "LABELS", default_value = "", hide_default_value = true)]
    selector: String,
    /// Also create the ReplicaSets, ControllerRevisions, Pods and Jobs that a built-in controller would replace. This
    /// keeps the history for kubectl rollout undo.
    #[arg(long)]
    include_controlled: bool,
    /// Also create finished Jobs and Pods. They run again.
    #[arg(long)]
    include_finished: bool,
    /// Also write the saved status of custom resources, and keep the annotations in which operators record their work.
    #[arg(long)]
    include_status: bool,
    /// Give up if no object can be restored for this long, for example because an old one is still terminating. 0
    /// does not wait.
    #[arg(long, value_name = "TIME", default_value = "2m", value_parser = parse_timeout, allow_hyphen_values = true)]
    timeout: Duration,
    #[command(flatten)]
    confirmation: Confirmation,
}

/// Returns whether something is not restored as it was saved.
pub(crate) fn run(
    cluster: &mut Cluster,
    (_, flags): (&str, &Flags),
    input: Option<&mut dyn BufRead>,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let (files, words) = choose::separate(&flags.filename, &flags.words);
    let (manifests, mut options) = (read_files(&files, flags.recursive, out)?, options(cluster, flags));
    options.selected = choose::choose(cluster, &manifests, &words, &flags.selector)?;
    let objects = manifests.into_iter().map(|manifest| manifest.object).collect();
    let discovery = (&cluster.discovery.resources[..], &cluster.discovery.failed[..]);
    let (started, mut restore) = (Instant::now(), Restore::new(objects, discovery, options));
    read_all(cluster, &mut restore);
    let (Confirmation { yes, dry_run, expect }, digest) =
        (&flags.confirmation, digest(&restore.fingerprint()));
    if *dry_run == DryRun::Server {
        try_out(cluster, &mut restore);
    }
    let plan = restore.plan();
    if out.format == Format::Text {
        print::plan(cluster, &plan, out)?;
    }
    out.print(cluster)?;
    if expect.as_ref().is_some_and(|expected| *expected != digest) {
        return Err(Failure::Refused(
            "the plan has changed; run the command with --dry-run instead of --expect to see it".into(),
        ));
    }
    let changes = plan.iter().filter(|it| matches!(it.action, Action::Create | Action::Update)).count();
    let result = if changes == 0 || *dry_run != DryRun::None {
        match changes {
            _ if out.format != Format::Text => {}
            0 => writeln!(out, "Nothing to do.")?,
            _ => writeln!(out, "To make exactly this change, replace --dry-run with --expect {digest}")?,
        }
        plan
    } else {
        if !yes {
            ask(cluster, changes, input, out)?;
        }
        let result = execute(cluster, &mut restore, started, out);
        if out.format == Format::Text {
            print::result(cluster, &plan, &result, out)?;
        }
        result
    };
    Ok(conclude(cluster, &result, &digest, out))
}

fn options(cluster: &Cluster, flags: &Flags) -> Options {
    let mut options = Options::default();
    options.namespace.clone_from(&cluster.namespace);
    options.include_controlled = flags.include_controlled;
    options.include_finished = flags.include_finished;
    options.include_status = flags.include_status;
    options.timeout = flags.timeout;
    options
}

fn read_files(
    files: &[OsString],
    is_recursive: bool,
    out: &mut Report<'_>,
) -> Result<Vec<Manifest>, Failure> {
    let manifests = manifests::read_saved(files, is_recursive)?;
    if manifests.is_empty() {
        return Err(Failure::Other("there are no objects in the files of -f".into()));
    }
    // A failed `kubectl get > FILE` leaves an empty file.
    for file in files.iter().map(Path::new).filter(|it| it.is_file()) {
        let file = file.display().to_string();
        if !manifests.iter().any(|it| it.source == file) {
            out.warn(format!("{file} has no objects"));
        }
    }
    match manifests.iter().find(|it| it.name().is_empty()) {
        Some(unnamed) => Err(unnamed.error(&format!("a {} has no metadata.name", unnamed.kind()))),
        None => Ok(manifests),
    }
}

fn read_all(cluster: &Cluster, restore: &mut Restore) {
    loop {
        let targets = restore.unread();
        if targets.is_empty() {
            return;
        }
        read(cluster, restore, &targets);
    }
}

fn read(cluster: &Cluster, restore: &mut Restore, targets: &[Target]) {
    for (target, read) in targets.iter().zip(read_objects(&cluster.client, targets, |_, object| Some(object)))
    {
        restore.observe(target, read.map_err(request_error));
    }
}

fn request_error(error: Error) -> RequestError {
    match error {
        Error::Status(status) if status.message.is_empty() => {
            RequestError::status(status.code, status.to_string())
        }
        Error::Status(status) => RequestError::status(status.code, status.message),
        // The request was not sent, and never will be.
        Error::Invalid { cause, .. } => RequestError::status(400, cause),
        other => RequestError::unanswered(other.to_string()),
    }
}

/// Lets the server check the writes. Its errors become a part of the plan.
fn try_out(cluster: &Cluster, restore: &mut Restore) {
    for (write, reply) in send::send_all(cluster, restore.trial(), true) {
        if let Err(error) = reply {
            restore.written(&write, Err(request_error(error)));
        }
    }
    read_all(cluster, restore);
}

fn ask(
    cluster: &Cluster,
    changes: usize,
    input: Option<&mut dyn BufRead>,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let Some(input) = input.filter(|_| out.format == Format::Text) else {
        return Err(Failure::Refused(
            "nothing was restored; to restore without a question, add --yes".into(),
        ));
    };
    write!(
        out,
        "Do you want to restore {} in {}? [y/N] ",
        print::count(changes),
        printable(&cluster.server)
    )?;
    out.print(cluster)?;
    let mut answer = String::new();
    // A read error counts as "no".
    let _ = input.read_line(&mut answer);
    match answer.trim() {
        "y" | "Y" | "yes" => Ok(()),
        _ => Err(Failure::Refused("nothing was restored".into())),
    }
}

fn execute(cluster: &Cluster, restore: &mut Restore, started: Instant, out: &mut Report<'_>) -> Vec<Entry> {
    let mut told = BTreeSet::new();
    loop {
        match restore.step(started.elapsed()) {
            Step::Read(targets) => read(cluster, restore, &targets),
            Step::Write(writes) => {
                for (write, reply) in send::send_all(cluster, writes, false) {
                    restore.written(&write, reply.map_err(request_error));
                }
            }
            Step::Pause(pause, mut waits) => {
                if LONG_PAUSE <= pause && out.format == Format::Text {
                    waits.retain(|entry| told.insert((entry.key.clone(), entry.remarks.clone())));
                    // Ignore write errors: the user has confirmed the restore, whether or not anybody reads on.
                    let _ = print::waits(cluster, &waits, out).and_then(|()| out.print(cluster));
                }
                std::thread::sleep(pause);
                // If discovery fails, the restore goes on with the previous one.
                if let Ok(discovery) = gc_client::discover(&cluster.client) {
                    restore.set_resources(&discovery.resources, &discovery.failed);
                }
            }
            Step::Done(result) => return result,
        }
    }
}

/// Adds the result for scripts and the errors. Returns whether there is a warning.
fn conclude(cluster: &Cluster, entries: &[Entry], digest: &str, out: &mut Report<'_>) -> bool {
    if out.format != Format::Text {
        out.add(print::json(entries, digest));
    }
    let warnings = cluster.client.take_warnings();
    if cluster.warnings_are_errors && !warnings.is_empty() {
        out.fail(Failure::Other("the server has sent warnings, and --warnings-as-errors is set".into()));
    }
    warnings.into_iter().for_each(|warning| out.warn(warning));
    let failed = entries.iter().filter(|it| it.action == Action::Fail).count();
    if 0 < failed {
        let failed = print::count(failed);
        out.fail(Failure::Other(format!(
            "cannot restore {failed}; remove the cause, and run the command again"
        )));
    }
    entries.iter().flat_map(|it| &it.remarks).any(|it| it.is_warning)
}
