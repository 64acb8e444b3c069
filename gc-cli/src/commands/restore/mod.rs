//! `kubectl gc restore`: reads the files, and creates their objects again.

mod administrator;
mod again;
mod applications;
mod change;
mod definitions;
mod deployers;
mod disks;
mod ending;
mod execute;
mod from_volumes;
mod keep;
mod leftovers;
mod mixed;
mod moved_on;
mod namesakes;
mod plan;
mod print;
mod protect;
mod refused;
mod replace;
mod restart;
mod safe_point;
mod safeguards;
mod send;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use gc_api::{ObjectExt, Reference, parse_boolean, shell_word};
use gc_print::Command;
use gc_restore::{Action, Options, Restore};
use serde_json::Value;

pub(crate) use self::administrator::urge_retaining;
use self::again::Arguments;
pub(crate) use self::deployers::advise_stopping;
use self::ending::Ending;
pub(crate) use self::keep::advise_keeping;
use self::plan::Plan;
use crate::args::Confirmation;
use crate::args::values::{OptionalValue, parse_timeout};
use crate::cluster::{Cluster, ClusterView};
use crate::driver::{Driver, show_warnings};
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::save::{Saved, sibling};
use crate::select::manifests::{self, Manifest};
use crate::select::saved::{choose, pairs, separate};
use crate::volumes::RetainOffers;
use crate::volumes::mounts::Unmounting;

#[derive(Debug, clap::Args)]
pub(crate) struct Flags {
    /// Restore only these objects of the files, with their dependents. Without -f, pv/NAME creates the claim that a
    /// retained volume has lost.
    #[arg(value_name = "TYPE/NAME")]
    words: Vec<String>,
    /// Files that kubectl gc delete has saved, or the output of kubectl get -o yaml or json. Also directories; - is the
    /// standard input.
    #[arg(short, long, value_name = "FILE",  num_args = 1..)]
    pub(crate) filename: Vec<OsString>,
    /// Also read the subdirectories of the directories in -f.
    #[arg(short = 'R', long, value_name = "BOOL", value_parser = parse_boolean, optional_value = "true")]
    recursive: bool,
    /// Restore only the objects with these labels, for example app=web, with their dependents.
    #[arg(short = 'l', long, value_name = "LABELS", default_value = "", hide_default_value = true)]
    selector: String,
    /// Create the claims from the snapshots that an earlier restore or delete has taken. Their old volumes stay.
    #[arg(long, conflicts_with = "replace")]
    from_snapshots: bool,
    #[command(flatten)]
    settings: Settings,
    #[command(flatten)]
    confirmation: Confirmation,
}

/// The flags that `restore` and `undo` share.
#[derive(Debug, clap::Args)]
pub(crate) struct Settings {
    /// If a Secret, ConfigMap or claim was created again with other data, save it, retain its volume, and bring the old
    /// data back.
    #[arg(long)]
    replace: bool,
    /// Save objects in this file or directory. The default is ~/.kube/gc. No file is overwritten.
    #[arg(long, value_name = "FILE")]
    pub(crate) save: Option<PathBuf>,
    /// Also create the ReplicaSets, ControllerRevisions, Pods and Jobs that their controller would replace.
    #[arg(long)]
    include_controlled: bool,
    /// Let an operator, or StatefulSets with several replicas, get rescued disks without a snapshot. Without this flag,
    /// --yes stops if a snapshot fails or cannot be taken.
    #[arg(long)]
    no_snapshot: bool,
    /// Also create finished Jobs, Pods and custom resources, such as a Restore. They run again.
    #[arg(long)]
    include_finished: bool,
    /// Whether custom resources get their saved status, and the annotations in which operators record their work. By
    /// default they get the status, unless what it describes is known to be destroyed.
    #[arg(long, value_name = "BOOL", value_parser = parse_boolean, num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true")]
    include_status: Option<bool>,
    /// Give up if no object can be restored for this long, for example because an old one is still terminating. 0
    /// does not wait.
    #[arg(long, value_name = "TIME", default_value = "2m", value_parser = parse_timeout, allow_hyphen_values = true)]
    timeout: Duration,
}

impl Settings {
    fn options(&self, cluster: &Cluster, style: &Style) -> Options {
        let mut options = Options::default();
        options.namespace.clone_from(&cluster.namespace);
        options.cluster_flags = style.renderer.quoted_flags().into();
        options.program = style.program().into();
        options.include_controlled = self.include_controlled;
        options.include_finished = self.include_finished;
        options.include_status = self.include_status == Some(true);
        options.choose_status = self.include_status.is_none();
        options.replaces = self.replace;
        options.declines_snapshots = self.no_snapshot;
        options.timeout = self.timeout;
        options.now_s = cluster.now_s();
        options
    }
}

/// Returns whether something is not restored as it was saved.
pub(crate) fn run(
    cluster: &mut ClusterView,
    flags: &Flags,
    driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let (files, mut words) = separate(&flags.filename, &flags.words);
    let manifests = if flags.filename.is_empty() {
        from_volumes::claims(cluster, &std::mem::take(&mut words))?
    } else {
        read_files(&files, flags.recursive, out)?
    };
    if manifests.is_empty() {
        return Err(without_files(cluster, flags, out.style));
    }
    let mut options = flags.settings.options(cluster, out.style);
    options.exported = exported(&manifests);
    options.intact_at_s = manifests.iter().map(|it| it.intact_at_s.unwrap_or(0)).min().unwrap_or(0);
    options.selected = choose(cluster, &manifests, &words, &flags.selector)?;
    if !words.is_empty() && pairs(&words)?.iter().all(|(_, name)| name.is_some()) {
        options.named = options.selected.clone().unwrap_or_default();
    }
    let arguments = Arguments::of_restore(cluster, &files, &words, flags);
    let empty_definitions = definitions::without_objects(cluster, &manifests);
    let mut objects: Vec<Value> = manifests.into_iter().map(|manifest| manifest.object).collect();
    if flags.from_snapshots {
        disks::go_back(cluster, &mut objects)?;
    }
    let plan = |cluster: &ClusterView| {
        Plan::new(cluster, objects.clone(), options.clone(), &flags.settings, &arguments, &BTreeSet::new())
    };
    let mut offers = RetainOffers::new(&flags.confirmation);
    let ending = carry_out(cluster, plan, &mut offers, driver, out)?;
    name_nearby_files(&files, out);
    definitions::advise_undo(&empty_definitions, out);
    Ok(ending.has_warning)
}

/// Whoever has no file probably means `undo`, and has no time to lose.
fn without_files(cluster: &Cluster, flags: &Flags, style: &Style) -> Failure {
    let command = Command::plugin("undo").words(again::selection(cluster, &flags.words, &flags.selector));
    Failure::new("restore needs saved objects in -f FILE").hint_to_run(
        "to take back a recent deletion without a file, run at once:",
        command,
        style,
    )
}

/// What `undo` has found.
pub(crate) struct Found<'a> {
    pub(crate) objects: Vec<Value>,
    pub(crate) saved: &'a Saved,
    /// The paths of the custom resources that were empty. A restore does not list them a third time.
    pub(crate) unused: BTreeSet<String>,
    pub(crate) unmounting: &'a Unmounting,
    /// See [`Options::named_uids`].
    pub(crate) named_uids: BTreeSet<String>,
    /// See [`Options::intact_at_s`].
    pub(crate) intact_at_s: i64,
}

/// Like [`run`], for the objects that `undo` has just saved.
pub(crate) fn run_saved(
    cluster: &mut ClusterView,
    Found { mut objects, saved, unused, unmounting, named_uids, intact_at_s }: Found<'_>,
    settings: &Settings,
    offers: &mut RetainOffers<'_>,
    driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<Ending, Failure> {
    objects.iter_mut().for_each(gc_restore::file::fill_in_managed_fields);
    let mut options = settings.options(cluster, out.style);
    options.named_uids = named_uids;
    options.intact_at_s = intact_at_s;
    let arguments = Arguments::of_undo(saved, settings);
    let plan = |cluster: &ClusterView| {
        Plan::new(cluster, objects.clone(), options.clone(), settings, &arguments, &unused)
            .map(|plan| plan.of_undo(saved, unmounting.clone()))
    };
    carry_out(cluster, plan, offers, driver, out)
}

/// The objects that a restore would leave out without a loss, because Kubernetes makes them again.
pub(crate) fn needless(
    cluster: &Cluster,
    objects: Vec<Value>,
    settings: &Settings,
    style: &Style,
) -> BTreeSet<Reference> {
    let discovery = (&cluster.discovery.resources[..], &cluster.discovery.failed[..]);
    let mut entries = Restore::new(objects, discovery, settings.options(cluster, style)).plan();
    entries.retain(|entry| entry.action == Action::Skip && entry.remarks.iter().all(|it| !it.is_warning));
    entries.iter().map(|entry| entry.key.reference()).collect()
}

fn carry_out<'a>(
    cluster: &mut ClusterView,
    make_plan: impl Fn(&ClusterView) -> Result<Plan<'a>, Failure>,
    offers: &mut RetainOffers<'_>,
    mut driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<Ending, Failure> {
    let mut plan = protect::run(cluster, make_plan, offers, driver.reborrow(), out)?;
    let run = execute::run(cluster, &mut plan, offers, driver.reborrow(), out);
    let ending = ending::report(cluster, &plan, run, out);
    if show_warnings(cluster, out) && driver.warnings_are_errors {
        out.fail(Failure::new("the server has sent warnings, and --warnings-as-errors is set"));
    }
    ending
}

/// The UIDs of the objects that are in no file of the plugin.
fn exported(manifests: &[Manifest]) -> BTreeSet<String> {
    let mut uids: BTreeSet<String> = manifests.iter().map(|it| it.object.uid().to_owned()).collect();
    for manifest in manifests.iter().filter(|manifest| manifest.is_saved) {
        uids.remove(manifest.object.uid());
    }
    uids
}

/// The objects may need what `undo` has saved in its second file.
fn name_nearby_files(files: &[OsString], out: &mut Report<'_>) {
    for file in files {
        let nearby = sibling(Path::new(file), "nearby", "yaml");
        if nearby.is_file() && !files.iter().any(|other| nearby == *other) {
            let name = shell_word(&nearby.to_string_lossy());
            out.tell(&format!("To also restore what was deleted at about the same time, add -f {name}."));
        }
    }
}

fn read_files(
    files: &[OsString],
    is_recursive: bool,
    out: &mut Report<'_>,
) -> Result<Vec<Manifest>, Failure> {
    let manifests = manifests::read_saved(files, is_recursive)?;
    if manifests.is_empty() {
        return Err(Failure::new("there are no objects in the files of -f"));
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
