//! `kubectl gc delete`: shows the plan of a deletion, asks, saves the objects, and deletes them in stages.

mod again;
mod checks;
mod consent;
mod dependents;
mod gaps;
mod helm;
mod keep_volumes;
mod kubectl;
mod object;
mod plan;
mod refresh;
mod registrations;
mod rehearsal;
mod selection;
mod send;
mod stages;
mod stuck;
mod unexpected;
mod verify;
mod waiting;

use std::path::PathBuf;
use std::time::Duration;

use gc_api::{Propagation, parse_boolean};
use serde_json::Value;

use self::kubectl::KubectlFlags;
use self::plan::Plan;
use self::stages::End;
use crate::args::values::{OptionalValue, parse_timeout};
use crate::args::{Confirmation, DryRun, Format, HelmFlag, Objects, cascade_parser};
use crate::cluster::connection::Connection;
use crate::cluster::{ClusterView, Gap};
use crate::driver::Driver;
use crate::output::failure::{Failure, Kind};
use crate::output::report::Report;
use crate::output::text::shorten;

#[derive(Debug, clap::Args)]
pub(crate) struct Flags {
    #[command(flatten)]
    pub(crate) objects: Objects,
    #[command(flatten)]
    helm: HelmFlag,
    /// What happens to the dependents, as with kubectl delete.
    #[arg(long, default_value = "background", value_parser = cascade_parser())]
    #[arg(num_args = 0..=1, default_missing_value = "background")]
    cascade: Propagation,
    /// Set the volumes of all claims in the affected namespaces to Retain first, so that a restore brings their data
    /// back.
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
    /// Delete although other objects lose a controller, a Service, storage or a role that they need.
    #[arg(long)]
    allow_stranded: bool,
    /// Delete although you may not list some resources, or their API or conversion webhook is down. Their objects are
    /// neither shown nor saved.
    #[arg(long)]
    allow_unlisted: bool,
    /// Save the objects in this file or directory. The default is ~/.kube/gc. No file is overwritten.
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
    cluster: &mut ClusterView,
    flags: &Flags,
    connection: &Connection,
    driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    flags.kubectl.check(flags.confirmation.yes, flags.helm.release.is_some())?;
    let mut plan = Plan::new(cluster, flags, connection, out)?;
    if driver.can_ask(out) && !flags.confirmation.yes && !flags.allow_unlisted {
        plan.gaps.accept_forbidden(cluster, &plan.survey);
    }
    // Each stage discards the inventory.
    let mut result = if out.format == Format::Text { Value::Null } else { plan.to_json(cluster, out.style) };
    let ended = driver.run(&mut plan, &flags.confirmation, cluster, out).map(|end| end.unwrap_or(End::Done));
    let gaps = &plan.gaps;
    if matches!(ended, Ok(End::Done)) && !gaps.unavailable.is_empty() && gaps.covers_failures(cluster) {
        // Accepted failures do not make the exit status 1.
        cluster.gaps.remove(Gap::is_failure);
        let names = shorten(gaps.unavailable.iter().map(String::as_str).collect(), 10);
        out.warn(format!("not shown and not saved, because the API server cannot list them: {names}"));
    }
    if out.format != Format::Text {
        plan.add_outcome(&mut result);
        result["unavailable"] = gaps.unavailable.iter().cloned().collect();
        result["outcome"] = match &ended {
            Ok(End::Done) if flags.confirmation.dry_run != DryRun::None => "DryRun",
            Ok(End::Done) => "Deleted",
            Ok(End::Stuck(_)) => "Stuck",
            Err(Failure { kind: Kind::Refused, .. }) => "Refused",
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
