//! `kubectl gc delete`: shows the plan of a deletion, asks, saves the objects, and deletes them in stages.

mod ask;
mod checks;
mod consent;
mod dependents;
mod gaps;
mod helm;
mod kubectl;
mod object;
mod registrations;
mod rehearsal;
mod retain;
mod selection;
mod send;
mod stages;
mod stuck;
mod verify;
mod waiting;

use std::io::{BufRead, Write};
use std::path::PathBuf;
use std::time::Duration;

use gc_core::Propagation;
use gc_graph::Uid;
use serde_json::Value;

use self::gaps::Gaps;
use self::helm::Helm;
use self::kubectl::KubectlFlags;
use self::selection::Selected;
use self::stages::{End, Execution};
use crate::args::values::{OptionalValue, parse_boolean, parse_timeout};
use crate::args::{Confirmation, DryRun, Format, HelmFlag, Objects, cascade_parser};
use crate::cluster::Cluster;
use crate::cluster::connection::Connection;
use crate::commands::preview::{Audience, Description, Survey};
use crate::commands::shared::save::save;
use crate::output::failure::Failure;
use crate::output::json;
use crate::output::report::Report;
use crate::output::text::shorten;

#[derive(Debug, clap::Args)]
pub(crate) struct Flags {
    #[command(flatten)]
    objects: Objects,
    #[command(flatten)]
    helm: HelmFlag,
    /// What happens to the dependents, as with kubectl delete.
    #[arg(long, default_value = "background", value_parser = cascade_parser())]
    #[arg(num_args = 0..=1, default_missing_value = "background")]
    cascade: Propagation,
    /// Set the volumes of deleted claims to Retain first, so that a restore brings their data back.
    #[arg(long)]
    keep_volumes: bool,
    /// Delete although this destroys data, or prunes an application, that you have not selected.
    #[arg(long)]
    allow_data_loss: bool,
    /// Also delete the custom resources, webhook configurations and API services that would be stranded.
    #[arg(long)]
    include_stranded: bool,
    /// Also delete the objects whose manifest has the annotation helm.sh/resource-policy: keep.
    #[arg(long)]
    include_kept: bool,
    /// Delete although other objects lose a controller, a Service or storage that they need.
    #[arg(long)]
    allow_stranded: bool,
    /// Delete although you may not list some resources, or their API or conversion webhook is down. Their objects are
    /// neither shown nor saved.
    #[arg(long)]
    allow_unlisted: bool,
    /// Save the objects in this file or directory, instead of the current directory. No file is overwritten.
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    /// Do not save the objects before deleting them.
    #[arg(long, conflicts_with = "save")]
    no_save: bool,
    /// Stop after this time, for example 30s or 5m. 0 checks once. Without it, the command stops when no object has
    /// gone for 5m. It always stops when a stage is proved to be stuck.
    #[arg(long, value_name = "TIME", value_parser = parse_timeout, allow_hyphen_values = true)]
    timeout: Option<Duration>,
    /// With false, do not wait for the last stage. The other stages are always waited for.
    #[arg(long, value_name = "BOOL", value_parser = parse_boolean, optional_value = "true", default_value = "true")]
    wait: bool,
    #[command(flatten)]
    confirmation: Confirmation,
    #[command(flatten)]
    kubectl: KubectlFlags,
}

/// Returns whether the command has stopped at a stage that does not finish.
pub(crate) fn run(
    cluster: &mut Cluster,
    (program, flags): (&str, &Flags),
    connection: &Connection,
    input: Option<&mut dyn BufRead>,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    flags.kubectl.check(flags.confirmation.yes, flags.helm.release.is_some())?;
    let mut selected = Selected::new(cluster, flags, out)?;
    if out.has_failed() {
        return Err(Failure::Other("nothing was deleted".into()));
    }
    let release = selected.release.as_ref().filter(|_| flags.confirmation.dry_run != DryRun::Client);
    let helm = release.map(|objects| Helm::new(connection, &objects.release)).transpose()?;
    let survey = selected.survey(cluster, flags);
    let description = Description::new(cluster, &survey, Audience::Delete { is_saved: !flags.no_save });
    let mut result = Value::Null;
    match out.format {
        Format::Text if selected.request.targets.is_empty() => {}
        Format::Text => description.write(out)?,
        _ => result = description.to_json(),
    }
    let (gaps, kept_objects) =
        (Gaps::accept(cluster, &survey, flags), json::objects(&cluster.inventory, &selected.kept));
    let ended = check(cluster, flags, (&selected, &survey, &gaps), out).and_then(|()| {
        carry_out(
            cluster,
            connection,
            (program, flags),
            (&selected, survey, &gaps, helm),
            input,
            &mut result,
            out,
        )
    });
    if matches!(ended, Ok(End::Done)) && !gaps.0.is_empty() && gaps.covers_failures(cluster) {
        // Accepted failures do not make the exit status 1.
        let forbidden = std::mem::take(&mut cluster.forbidden);
        cluster.forget();
        cluster.forbidden = forbidden;
        let names = shorten(gaps.0.iter().map(String::as_str).collect(), 10);
        out.warn(format!("not shown and not saved, because the API server cannot list them: {names}"));
    }
    if out.format != Format::Text {
        result["kept"] = kept_objects;
        result["unavailable"] = gaps.0.iter().cloned().collect();
        result["outcome"] = match &ended {
            Ok(End::Done) if flags.confirmation.dry_run != DryRun::None => "DryRun",
            Ok(End::Done) => "Deleted",
            Ok(End::Stuck(_)) => "Stuck",
            Err(Failure::Refused(_)) => "Refused",
            Err(_) => "Failed",
        }
        .into();
        if let Ok(End::Stuck(answers)) = &ended {
            result["why"] = answers.as_slice().into();
        }
        // `-o name` would list the objects of the plan as if they had been deleted.
        if out.format != Format::Name || matches!(ended, Ok(End::Done)) {
            out.add(result);
        }
    }
    Ok(matches!(ended.map_err(|failure| out.fail(failure)), Ok(End::Stuck(_))))
}

/// Fails if the plan that was shown must not be carried out.
fn check(
    cluster: &mut Cluster,
    flags: &Flags,
    (selected, survey, gaps): (&Selected, &Survey, &Gaps),
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    checks::check_kept(cluster, survey, &selected.kept)?;
    checks::check_plan(cluster, survey, flags, gaps)?;
    consent::check(cluster, survey, flags, out)?;
    let price = consent::price_of_including(cluster, (&selected.request, survey), flags, out)?;
    checks::check_stranded(cluster, (survey, flags), &|_| false, price)?;
    survey.check_digest(flags.confirmation.expect.as_deref())
}

/// Asks, saves and deletes. Adds what it does to `result`, the output for scripts.
fn carry_out(
    cluster: &mut Cluster,
    connection: &Connection,
    (program, flags): (&str, &Flags),
    (selected, survey, gaps, helm): (&Selected, Survey, &Gaps, Option<Helm>),
    input: Option<&mut dyn BufRead>,
    result: &mut Value,
    out: &mut Report<'_>,
) -> Result<End, Failure> {
    let Confirmation { yes, dry_run, .. } = &flags.confirmation;
    if selected.request.targets.is_empty() {
        return Ok(End::Done);
    }
    if let Some(helm) = helm.as_ref().filter(|_| out.format == Format::Text) {
        cluster
            .layout
            .paragraph(out, &format!("The objects of the release go last, with: {}", helm.describe()))?;
    }
    out.print(cluster)?;
    let to_retain = &survey.consequences.assessment.to_retain;
    if *dry_run != DryRun::Client {
        retain::retain(cluster, to_retain, true)?;
    }
    rehearsal::rehearse(cluster, &survey.plan, flags, out)?;
    checks::check_warnings(cluster, out)?;
    if *dry_run != DryRun::None {
        if out.format == Format::Text {
            let line = format!(
                "To delete exactly these objects, replace --dry-run with --expect {}",
                survey.digest()
            );
            cluster.layout.paragraph(out, &line)?;
        }
        return Ok(End::Done);
    }
    if !yes {
        ask::confirm(cluster, &survey, flags, input, out)?;
    }
    let execution = Execution::new(cluster, connection, (flags, gaps), (selected, helm), &survey);
    if !flags.no_save {
        // A volume that is deleted itself has to be saved with the policy Retain, or a restore would skip it.
        retain::retain_and_tell(
            cluster,
            &survey,
            |volume| survey.plan.preview.deleted.contains(volume),
            out,
        )?;
        save_and_tell(cluster, (program, flags), &survey, result, out)?;
    }
    // The question may have been open for any time, so the plan is made again after it.
    execution.run(cluster, yes.then_some(survey), out)
}

fn save_and_tell(
    cluster: &mut Cluster,
    (program, flags): (&str, &Flags),
    survey: &Survey,
    result: &mut Value,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let (preview, storage) = (&survey.plan.preview, &survey.consequences.assessment.storage);
    let objects: Vec<Uid> = preview
        .deleted
        .iter()
        .chain(&preview.unknown)
        .filter(|uid| !storage.contains(uid))
        .cloned()
        .collect();
    let saved = save(cluster, &objects, flags.save.as_deref())?;
    let mut notice = saved.notice(cluster, program);
    if !survey.consequences.destructive().is_empty() {
        notice += "\nA restore brings back the objects, but not what is destroyed for good.";
    }
    if out.format == Format::Text {
        writeln!(out, "\n{notice}")?;
    } else {
        notice.lines().for_each(|line| out.warn(line.to_owned()));
        result["saved"] = serde_json::json!({"file": saved.path.display().to_string(), "count": saved.count});
    }
    Ok(out.print(cluster)?)
}
