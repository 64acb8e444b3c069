//! The reasons not to carry out a plan. They are checked before each stage.

use gc_graph::Uid;
use gc_uninstall::Reason;
use gc_why::PROTECTION_LABEL;

use super::Flags;
use super::gaps::{Gaps, check_permissions};
use crate::cluster::Cluster;
use crate::commands::preview::Survey;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::select::selector::KEEP_ANNOTATION;

/// Fails if the plan may lack objects, or has protected ones.
pub(super) fn check_plan(
    cluster: &Cluster,
    survey: &Survey,
    flags: &Flags,
    gaps: &Gaps,
) -> Result<(), Failure> {
    gaps.check_failures(cluster, flags)?;
    if let Some(place) = cluster.unread.first() {
        return Err(Failure::Other(format!(
            "the plan is incomplete, so it was not applied: too many owners are missing in {place}; \
             try again when the garbage collector has deleted their dependents, which kubectl gc held lists if gc-daemon \
             holds them"
        )));
    }
    if !survey.protected.is_empty() {
        return Err(Failure::Refused(format!(
            "the deletion would remove protected objects: {}; only if they and their data should really go, remove the label \
             {PROTECTION_LABEL} from them or their volumes",
            cluster.names(&survey.protected, &cluster.namespace)
        )));
    }
    check_permissions(cluster, survey, flags)
}

/// Fails if the plan harms objects that it does not delete, other than the `ignored` ones. `price` completes "deleting
/// them too would".
pub(super) fn check_stranded(
    cluster: &Cluster,
    (survey, flags): (&Survey, &Flags),
    ignored: &dyn Fn(&Uid) -> bool,
    price: Option<String>,
) -> Result<(), Failure> {
    let stranded = &survey.plan.stranded;
    let mut objects: Vec<Uid> =
        stranded.iter().flat_map(|it| &it.objects).filter(|uid| !ignored(uid)).cloned().collect();
    if objects.is_empty() || flags.allow_stranded {
        return Ok(());
    }
    objects.sort_unstable();
    objects.dedup();
    let include = match (stranded.iter().all(|it| it.is_circular), flags.include_stranded, price) {
        (true, ..) => String::new(),
        _ if stranded.iter().any(|it| it.reason == Reason::Storage) => {
            "stop what uses the storage first, or select it too; ".into()
        }
        (false, true, _) => {
            "to delete these too, run the command again, and name those of built-in kinds; ".into()
        }
        (false, false, Some(price)) => {
            return Err(Failure::Refused(format!(
                "the deletion would strand {}; --include-stranded deletes these too, but would {price}; to leave them \
             stranded, add --allow-stranded",
                cluster.names(&objects, &cluster.namespace)
            )));
        }
        (false, false, None) => "to delete these too, add --include-stranded; ".into(),
    };
    Err(Failure::Refused(format!(
        "the deletion would strand {}; {include}to accept that, add --allow-stranded",
        cluster.names(&objects, &cluster.namespace)
    )))
}

/// Fails if the plan deletes one of the `kept` objects in spite of its annotation.
pub(super) fn check_kept(cluster: &Cluster, survey: &Survey, kept: &[Uid]) -> Result<(), Failure> {
    let preview = &survey.plan.preview;
    let is_lost = |it: &&Uid| preview.deleted.contains(it) || preview.unknown.contains(it);
    let lost: Vec<Uid> = kept.iter().filter(is_lost).cloned().collect();
    if lost.is_empty() {
        return Ok(());
    }
    Err(Failure::Refused(format!(
        "objects with {KEEP_ANNOTATION} would still go, for example with their namespace, definition or owner: {}; \
         leave that out, or add --include-kept",
        cluster.names(&lost, &cluster.namespace)
    )))
}

/// Shows the server's warnings. With `--warnings-as-errors`, they prevent the deletion.
pub(super) fn check_warnings(cluster: &Cluster, out: &mut Report<'_>) -> Result<(), Failure> {
    let warnings = cluster.client.take_warnings();
    let is_error = cluster.warnings_are_errors && !warnings.is_empty();
    warnings.into_iter().for_each(|warning| out.warn(warning));
    out.print(cluster)?;
    if is_error {
        return Err(Failure::Other("nothing was deleted, because of --warnings-as-errors".into()));
    }
    Ok(())
}
