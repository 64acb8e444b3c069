//! Words the reasons not to carry out a plan. They are checked before each stage.

use gc_graph::Uid;
use gc_uninstall::{Reason, checks};
use gc_why::PROTECTION_LABEL;

use super::Flags;
use super::gaps::{Gaps, check_permissions};
use crate::cluster::ClusterView;
use crate::commands::preview::Survey;
use crate::output::failure::Failure;
use crate::output::style::Style;
use crate::select::selector::KEEP_ANNOTATION;

/// Fails if the plan may lack objects, or has protected ones.
pub(super) fn check_plan(
    cluster: &ClusterView,
    survey: &Survey,
    flags: &Flags,
    gaps: &Gaps,
    style: &Style,
) -> Result<(), Failure> {
    gaps.check_failures(cluster, flags, style)?;
    if let Some(place) = cluster.gaps.too_many_owners().first() {
        return Err(Failure::new(format!(
            "the plan is incomplete, so it was not applied: too many owners are missing in {place}"
        ))
        .hint(
            "try again when the garbage collector has deleted their dependents, which kubectl gc held \
             lists if gc-daemon holds them",
        ));
    }
    if !survey.protected.is_empty() {
        return Err(Failure::refused(format!(
            "the deletion would remove protected objects: {}",
            cluster.names(&survey.protected, style)
        ))
        .hint(format!(
            "only if they and their data should really go, remove the label {PROTECTION_LABEL} from \
             them or their volumes"
        )));
    }
    check_permissions(cluster, survey, flags, gaps)
}

/// Fails if the plan harms objects that it does not delete, other than the `ignored` ones. `price` completes "deleting
/// them too would".
pub(super) fn check_stranded(
    cluster: &ClusterView,
    survey: &Survey,
    flags: &Flags,
    ignored: &dyn Fn(&Uid) -> bool,
    price: Option<String>,
    style: &Style,
) -> Result<(), Failure> {
    let (stranded, objects) = (&survey.plan.stranded, checks::stranded(&survey.plan, ignored));
    if objects.is_empty() || flags.allow_stranded {
        return Ok(());
    }
    let refusal = Failure::refused(format!("the deletion would strand {}", cluster.names(&objects, style)));
    let refusal = match price {
        _ if stranded.iter().all(|it| it.is_circular) => refusal,
        _ if stranded.iter().any(|it| it.reason == Reason::Storage) => {
            refusal.hint("stop what uses the storage first, or select it too")
        }
        _ if stranded.iter().any(|it| it.reason == Reason::Role) => {
            refusal.hint("leave out the role, or select its bindings too")
        }
        _ if flags.include_stranded => {
            refusal.hint("to delete these too, run the command again, and name those of built-in kinds")
        }
        Some(price) => {
            let refusal = refusal.hint(format!("--include-stranded deletes these too, but would {price}"));
            return Err(refusal.hint("to leave them stranded, add --allow-stranded"));
        }
        None => refusal.hint("to delete these too, add --include-stranded"),
    };
    Err(refusal.hint("to accept that, add --allow-stranded"))
}

/// Fails if the plan deletes one of the `kept` objects in spite of its annotation.
pub(super) fn check_kept(
    cluster: &ClusterView,
    survey: &Survey,
    kept: &[Uid],
    style: &Style,
) -> Result<(), Failure> {
    let lost = checks::lost_although_kept(&survey.plan, kept);
    if lost.is_empty() {
        return Ok(());
    }
    Err(Failure::refused(format!(
        "objects with {KEEP_ANNOTATION} would still go, for example with their namespace, definition \
         or owner: {}",
        cluster.names(&lost, style)
    ))
    .hint("leave that out, or add --include-kept"))
}
