//! The first phase of a restore: retains the disks that could go before or during it.

use std::collections::BTreeSet;

use gc_api::ObjectExt;

use super::leftovers;
use super::plan::Plan;
use crate::args::DryRun;
use crate::cluster::ClusterView;
use crate::driver::Driver;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::volumes::mounts::Unmounting;
use crate::volumes::{Claims, RetainOffers};

/// Returns the plan as it is afterwards.
pub(super) fn run<'a>(
    cluster: &mut ClusterView,
    make_plan: impl Fn(&ClusterView) -> Result<Plan<'a>, Failure>,
    offers: &mut RetainOffers<'_>,
    driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<Plan<'a>, Failure> {
    let mut plan = make_plan(cluster)?;
    let confirmation = offers.confirmation;
    let missing_namespaces = leftovers::missing_namespaces(cluster, &plan.entries);
    let left = leftovers::volumes_at_risk(cluster, &missing_namespaces, out)?;
    // A digest stands for the plan without this step.
    if confirmation.expect.is_none() && confirmation.dry_run == DryRun::None {
        let left_uids: BTreeSet<String> = left.iter().map(|volume| volume.uid().to_owned()).collect();
        let mut endangered = plan.restore.endangered_volumes(&plan.released, &plan.newcomers);
        endangered.retain(|volume| !left_uids.contains(volume.uid()));
        endangered.extend(left);
        let contents = plan.restore.endangered_contents();
        let has_contents = contents.iter().any(|content| !offers.was_declined(content));
        endangered.extend(contents);
        let mut volumes = offers.offer(cluster, endangered, Claims::Deleted, driver, out)?;
        if has_contents || volumes.iter().any(|volume| !plan.released.contains(volume)) {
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
    Ok(plan)
}
