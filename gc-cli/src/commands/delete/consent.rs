//! Refuses to destroy what the user has not selected, and says how to keep it.

use std::collections::BTreeSet;
use std::io::Write;

use gc_loss::{Loss, Pruning, Remedy};

use super::Flags;
use super::selection::includable;
use crate::args::Format;
use crate::cluster::Cluster;
use crate::commands::preview::Survey;
use crate::commands::shared::loss::{Request, VolumeAdvice, loss_names, write_losses, write_remedies};
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::text::shorten;

/// Fails if the plan destroys data, or prunes an application, without the user's consent.
pub(super) fn check(
    cluster: &Cluster,
    survey: &Survey,
    flags: &Flags,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    check_kept_volumes(cluster, survey, flags)?;
    let (losses, prunings) = survey.consequences.unexpected(!flags.no_save);
    if flags.allow_data_loss || (losses.is_empty() && prunings.is_empty()) {
        return Ok(());
    }
    let mut has_commands = false;
    if out.format == Format::Text {
        let all: Vec<&Pruning> = survey.consequences.assessment.prunings.iter().collect();
        let helpful = if losses.iter().any(|loss| loss.is_pruned) { &all } else { &prunings };
        has_commands = write_remedies(cluster, (&losses, helpful), VolumeAdvice::Flag, out)?;
    }
    let has_volumes = losses.iter().any(|loss| loss.remedy == Remedy::Retain);
    let is_unsaved = |loss: &&Loss| !loss.needs_consent(true);
    let has_more =
        !prunings.is_empty() || losses.iter().any(|loss| loss.remedy != Remedy::Retain && !is_unsaved(loss));
    let ways = [
        (has_commands, "to keep it, first run the commands above; "),
        (has_volumes && !has_more, "to keep the volumes, add --keep-volumes; "),
        (has_volumes && has_more, "to keep only the volumes, add --keep-volumes --allow-data-loss; "),
        (losses.iter().any(is_unsaved), "to save the Secrets, leave out --no-save; "),
    ];
    let ways: String = ways.into_iter().filter(|(applies, _)| *applies).map(|(_, way)| way).collect();
    let harm = describe(cluster, &losses, &prunings);
    Err(Failure::Refused(format!(
        "the deletion would {harm}; {ways}to accept the loss, add --allow-data-loss"
    )))
}

/// Fails if `--keep-volumes` cannot keep a volume. No other flag overrides that.
fn check_kept_volumes(cluster: &Cluster, survey: &Survey, flags: &Flags) -> Result<(), Failure> {
    let losses = survey.consequences.of_volumes(cluster);
    let Some(first) = losses.first().filter(|_| flags.keep_volumes) else { return Ok(()) };
    let cause = first.doubt.as_deref().unwrap_or("the storage behind it is deleted");
    Err(Failure::Refused(format!(
        "--keep-volumes cannot keep the data of {}: {cause}; if the volumes are kept in another way, or may go, leave \
         out --keep-volumes",
        names(cluster, &losses)
    )))
}

/// The names by which the user knows the data of `losses`.
pub(super) fn names(cluster: &Cluster, losses: &[&Loss]) -> String {
    let names: BTreeSet<String> = losses.iter().flat_map(|loss| loss_names(cluster, loss)).collect();
    shorten(names.iter().map(String::as_str).collect(), if cluster.is_wide { usize::MAX } else { 3 })
}

/// Shows the price of `--include-stranded`, before that flag is advised. Returns it as a clause, if there is one.
pub(super) fn price_of_including(
    cluster: &mut Cluster,
    (request, survey): (&Request, &Survey),
    flags: &Flags,
    out: &mut Report<'_>,
) -> Result<Option<String>, Failure> {
    let added = includable(cluster, survey);
    if flags.include_stranded || flags.allow_stranded || added.is_empty() {
        return Ok(None);
    }
    let mut wider = request.clone();
    wider.targets.extend(added);
    let mut consequences = Survey::new(cluster, &wider).consequences;
    let (shown, added) = (&survey.consequences.assessment, &mut consequences.assessment);
    added.losses.retain(|loss| shown.losses.iter().all(|old| old.object != loss.object));
    added.prunings.retain(|pruning| shown.prunings.iter().all(|old| old.holder != pruning.holder));
    (added.unseen, added.retained, added.to_retain) = Default::default();
    let (losses, prunings) = consequences.unexpected(!flags.no_save);
    if losses.is_empty() && prunings.is_empty() {
        return Ok(None);
    }
    if out.format == Format::Text {
        let mut sections = Vec::new();
        write_losses(cluster, &consequences, !flags.no_save, &mut sections)?;
        cluster.layout.paragraph(out, "If the stranded objects are deleted too:")?;
        write!(out, "\n{}\n", String::from_utf8_lossy(&sections).trim_end())?;
        write_remedies(cluster, (&losses, &prunings), VolumeAdvice::Flag, out)?;
    }
    Ok(Some(describe(cluster, &losses, &prunings)))
}

/// Completes "the deletion would".
fn describe(cluster: &Cluster, losses: &[&Loss], prunings: &[&Pruning]) -> String {
    let mut clauses = Vec::new();
    if !prunings.is_empty() {
        let holders: Vec<_> = prunings.iter().map(|pruning| pruning.holder.clone()).collect();
        clauses.push(format!("prune the objects of {}", cluster.names(&holders, &cluster.namespace)));
    }
    // The clause about the inventory covers its Secrets.
    let losses: Vec<&Loss> = losses
        .iter()
        .copied()
        .filter(|loss| prunings.is_empty() || !(loss.is_pruned && loss.is_in_object))
        .collect();
    if !losses.is_empty() {
        clauses.push(format!("destroy the data of {}", names(cluster, &losses)));
    }
    clauses.join(", and ")
}
