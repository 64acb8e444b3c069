//! `kubectl gc restore`: reads the files, and creates their objects again.

mod administrator;
mod again;
mod applications;
mod choose;
mod definitions;
mod deployers;
mod disks;
mod execute;
mod from_volumes;
mod keep;
mod leftovers;
mod mixed;
mod moved_on;
mod namesakes;
mod plan;
mod prepare;
mod print;
mod read;
mod refused;
mod replace;
mod restart;
mod safe_point;
mod safeguards;
mod send;
mod status;
mod syncs;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use gc_api::{ObjectExt, Reference};
use gc_print::Command;
use gc_restore::{Action, Entry, Options, Restore};
use gc_why::shell_word;
use serde_json::Value;

pub(crate) use self::administrator::urge_retaining;
use self::again::Arguments;
pub(crate) use self::choose::pairs;
pub(crate) use self::deployers::advise_stopping;
use self::execute::Start;
pub(crate) use self::keep::advise_keeping;
use self::plan::{Plan, Progress};
use crate::args::values::{OptionalValue, parse_boolean, parse_timeout};
use crate::args::{Confirmation, DryRun, Format};
use crate::cluster::{Cluster, ClusterView};
use crate::commands::shared::driver::{Change, Driver, show_warnings};
use crate::commands::shared::mounts::Unmounting;
use crate::commands::shared::safe_point::State;
use crate::commands::shared::save::{Saved, sibling};
use crate::commands::shared::volumes::RetainOffers;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::select::manifests::{self, Manifest};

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
    /// Save objects in this file or directory. The default is the current directory, or ~/.kube/gc in a Git work
    /// tree, beside manifests or in the home directory. No file is overwritten.
    #[arg(long, value_name = "FILE")]
    pub(crate) save: Option<PathBuf>,
    /// Also create the ReplicaSets, ControllerRevisions, Pods and Jobs that a built-in controller would replace. This
    /// keeps the history for kubectl rollout undo.
    #[arg(long)]
    include_controlled: bool,
    /// Take no snapshot of a rescued disk before an operator or StatefulSets with several replicas get it, even if
    /// they are running.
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
    mut driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let (files, mut words) = choose::separate(&flags.filename, &flags.words);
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
    options.selected = choose::choose(cluster, &manifests, &words, &flags.selector)?;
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
    let has_warning = carry_out(cluster, plan, &mut offers, driver.reborrow(), out)?;
    if flags.from_snapshots && flags.confirmation.dry_run == DryRun::None {
        let timeout = flags.settings.timeout;
        disks::retain_new_volumes(cluster, &objects, timeout, arguments.command(), &mut offers, driver, out)?;
    }
    name_nearby_files(&files, out);
    definitions::advise_undo(&empty_definitions, out);
    Ok(has_warning)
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
}

/// Like [`run`], for the objects that `undo` has just saved.
pub(crate) fn run_saved(
    cluster: &mut ClusterView,
    Found { mut objects, saved, unused, unmounting }: Found<'_>,
    settings: &Settings,
    offers: &mut RetainOffers<'_>,
    driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    objects.iter_mut().for_each(gc_restore::file::fill_in_managed_fields);
    let options = settings.options(cluster, out.style);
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
) -> Result<bool, Failure> {
    let mut plan = make_plan(cluster)?;
    let confirmation = offers.confirmation;
    let missing_namespaces = leftovers::missing_namespaces(cluster, &plan.entries);
    let left = leftovers::volumes_at_risk(cluster, &missing_namespaces, out)?;
    leftovers::warn_if_claims_are_hidden(cluster, &plan.entries, &missing_namespaces, out);
    // A digest stands for the plan without this step.
    if confirmation.expect.is_none() && confirmation.dry_run == DryRun::None {
        let left_uids: BTreeSet<String> = left.iter().map(|volume| volume.uid().to_owned()).collect();
        let mut endangered = plan.endangered(cluster.now_s());
        endangered.retain(|volume| !left_uids.contains(volume.uid()));
        endangered.extend(left);
        let mut volumes = offers.offer(cluster, endangered, driver.reborrow(), out)?;
        if volumes.iter().any(|volume| !plan.released.contains(volume)) {
            plan = make_plan(cluster)?;
        }
        volumes.retain(|volume| left_uids.contains(volume.uid()));
        leftovers::check_retained(volumes, offers, out)?;
    } else if !left.is_empty() {
        leftovers::advise_retaining(&left, out);
        if confirmation.dry_run == DryRun::None {
            return Err(
                leftovers::refusal().hint("retain the volumes and repeat --dry-run, or leave out --expect")
            );
        }
    }
    plan.checked_namespaces = missing_namespaces;
    if plan.unmounting.is_empty() {
        plan.unmounting = Unmounting::plan(cluster, &plan.mounted_claims(cluster));
    }
    let (warnings_are_errors, is_empty) = (driver.warnings_are_errors, plan.question().is_none());
    let result = run_to_end(cluster, &mut plan, confirmation, driver.reborrow(), out);
    let mut syncs = plan.syncs(cluster);
    let has_stopped_at_safe_point =
        result.is_err() && plan.disks.iter().any(|disk| disk.state != State::Planned);
    let has_steps = has_stopped_at_safe_point || moved_on::needs_pause(&plan);
    if !has_steps {
        syncs.keep_paused();
    } else if let Some(pause) = syncs.pause("First", out.style) {
        out.conclude(pause);
    }
    // Deleting the newer application stops its pods too.
    if plan.has_asked_to_stop || plan.newer_objects().is_empty() {
        plan.advise_restart(cluster, result.as_ref().ok().and_then(Option::as_deref), out);
    }
    let result = result?;
    if result.is_some() {
        let left = plan.left_in_trash(cluster);
        offers.offer(cluster, left, driver, out)?;
    }
    namesakes::name(&plan, out);
    deployers::advise_remote(&plan.entries, plan.arguments.files_only(), out);
    let has_new_owner = moved_on::advise(cluster, &plan, out);
    let can_replace = !has_new_owner && plan.offer_replacing(cluster, out);
    let replaced = plan.replaced_data(result.as_deref().unwrap_or_default());
    restart::advise(cluster, &replaced, out);
    let can_delete = has_new_owner || plan.offer_deleting(out);
    let has_failure = plan.entries.iter().any(|entry| entry.action == Action::Fail);
    let is_waiting = !plan.restore.claims_with_hidden_volumes().is_empty();
    let has_loss = is_empty && print::conclude_losses(cluster, &plan.entries, out);
    if is_empty
        && !has_loss
        && !is_waiting
        && !has_failure
        && !can_replace
        && !can_delete
        && out.format == Format::Text
    {
        out.paragraph("Nothing to do.");
    }
    if show_warnings(cluster, out) && warnings_are_errors {
        out.fail(Failure::new("the server has sent warnings, and --warnings-as-errors is set"));
    }
    let entries = result.as_ref().unwrap_or(&plan.entries);
    let has_next_step = refused::advise(&plan, entries, out) || has_new_owner;
    let has_warning = conclude(entries, &plan, has_next_step, out);
    if let Some(resume) = syncs.resume() {
        out.conclude(resume);
    }
    if confirmation.dry_run == DryRun::None && !has_steps {
        safe_point::advise_finishing(
            &plan.restore,
            &plan.disks,
            &plan.handovers,
            plan.arguments,
            entries,
            out,
        );
    }
    Ok(has_warning)
}

/// Returns what has become of each object. `None` after a dry run, or if there was nothing to do.
fn run_to_end(
    cluster: &mut ClusterView,
    plan: &mut Plan<'_>,
    confirmation: &Confirmation,
    mut driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<Option<Vec<Entry>>, Failure> {
    let mut progress = driver.reborrow().run(plan, confirmation, cluster, out)?;
    while let Some(Progress::AtSafePoint) = progress {
        progress = driver.reborrow().run(&mut Start(plan), confirmation, cluster, out).inspect_err(|_| {
            let users = safe_point::users(cluster, plan.disks.iter(), out.style);
            let users = users.unwrap_or_else(|| "No pod runs on them at the moment.".into());
            let text = format!("The claims are back. {users} When you have copied the data, continue");
            match plan.source {
                Some(_) => out.advise(&format!("{text}:"), plan.arguments.command()),
                None => out.tell(&format!("{text} with the same command.")),
            }
        })?;
    }
    let Some(Progress::Done(result)) = progress else { return Ok(None) };
    print::result(cluster, &plan.entries, &result, &plan.restore.claims_with_hidden_volumes(), out);
    safe_point::name_unstarted(cluster, &plan.handovers, &result, out);
    Ok(Some(result))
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

/// Adds the result for scripts and the errors. Returns whether there is a warning.
fn conclude(entries: &[Entry], plan: &Plan<'_>, has_next_step: bool, out: &mut Report<'_>) -> bool {
    if out.format != Format::Text {
        out.add(plan.to_json(entries));
    }
    let failed = entries.iter().filter(|it| it.action == Action::Fail).count();
    let has_mixed_disks = mixed::advise(&plan.restore, plan.arguments, out);
    let needs_administrator = administrator::hand_over(&plan.restore, plan.arguments, out);
    if 0 < failed {
        let failed = print::count(failed);
        // The API server may forget the objects before a second `undo`, so advise the saved file.
        let failure = Failure::new(format!("cannot restore {failed}"));
        out.fail(match plan.source {
            // The same command would end in the same way.
            _ if has_mixed_disks || needs_administrator || has_next_step => failure,
            // `advise_restart` has given the command, in its place among the steps.
            _ if entries.iter().any(applications::is_missing_storage) && !plan.unmounting.is_empty() => {
                failure
            }
            Some(_) => failure.hint_to_run("remove the cause, and run", plan.arguments.command(), out.style),
            None => failure.hint("remove the cause, and run the command again"),
        });
    }
    entries.iter().flat_map(|it| &it.remarks).any(|it| it.is_warning)
}
