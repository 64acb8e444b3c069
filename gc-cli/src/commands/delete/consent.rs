//! Refuses to destroy what the user has not selected, and says how to keep it.

use std::collections::BTreeSet;

use gc_assess::{Loss, Pruning, Remedy};
use gc_print::Command;
use gc_uninstall::checks::includable;
use gc_volumes::{Advice, Volume};

use super::Flags;
use super::keep_volumes::cannot_keep;
use crate::args::Format;
use crate::cluster::ClusterView;
use crate::commands::preview::Survey;
use crate::loss::{Request, VolumeAdvice, loss_names, write_losses, write_remedies};
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::style::Style;

/// Fails if the plan destroys data, or prunes an application, without the user's consent.
pub(super) fn check(
    cluster: &ClusterView,
    survey: &Survey,
    flags: &Flags,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    check_kept_volumes(cluster, survey, flags, out.style)?;
    let (losses, prunings) = survey.consequences.unexpected(!flags.no_save);
    if flags.allow_data_loss || (losses.is_empty() && prunings.is_empty()) {
        return Ok(());
    }
    let mut has_commands = false;
    if out.format == Format::Text {
        let all: Vec<&Pruning> = survey.consequences.assessment.prunings.iter().collect();
        let helpful = if losses.iter().any(|loss| loss.is_pruned) { &all } else { &prunings };
        has_commands = write_remedies(cluster, &losses, helpful, VolumeAdvice::Flag, out);
    }
    advise_administrator(cluster, &losses, out);
    let is_certain = !prunings.is_empty() || losses.iter().any(|loss| loss.doubt.is_none());
    let verb = if is_certain { "would" } else { "may" };
    let has_volumes = losses.iter().any(|loss| loss.remedy == Remedy::Retain);
    let is_unsaved = |loss: &&Loss| !loss.needs_consent(true);
    let has_more =
        !prunings.is_empty() || losses.iter().any(|loss| loss.remedy != Remedy::Retain && !is_unsaved(loss));
    Err(Failure::refused(format!("the deletion {verb} {}", describe(cluster, &losses, &prunings, out.style)))
        .hint_if(has_commands, "to keep it, first run the commands above")
        .hint_if(has_volumes && !has_more, "to keep the volumes, add --keep-volumes")
        .hint_if(has_volumes && has_more, "to keep only the volumes, add --keep-volumes --allow-data-loss")
        .hint_if(losses.iter().any(is_unsaved), "to save the Secrets, leave out --no-save")
        .hint("to accept the loss, add --allow-data-loss"))
}

/// A tenant can neither read nor retain the volumes of claims.
fn advise_administrator(cluster: &ClusterView, losses: &[&Loss], out: &mut Report<'_>) {
    // If a claim's volume cannot be read, the loss is that of the claim itself.
    let unread = losses.iter().filter(|loss| {
        cluster.inventory.graph().get(&loss.object).is_some_and(|node| node.kind() == "PersistentVolumeClaim")
    });
    let volumes: Vec<&str> = unread.flat_map(|loss| &loss.claims).map(|claim| &*claim.volume).collect();
    if !volumes.is_empty() {
        out.advise("To keep the data of the volumes, have an administrator run this before you add --allow-data-loss:", Command::patch_volumes(&volumes, &Advice::Retain));
    }
}

/// Fails if `--keep-volumes` cannot keep a volume. No other flag overrides that.
fn check_kept_volumes(
    cluster: &ClusterView,
    survey: &Survey,
    flags: &Flags,
    style: &Style,
) -> Result<(), Failure> {
    let losses = survey.consequences.of_volumes(cluster);
    let Some(first) = losses.first().filter(|_| flags.keep_volumes) else { return Ok(()) };
    let cause = match (&first.doubt, first.remedy) {
        (Some(doubt), _) => doubt.as_str(),
        (None, Remedy::Patch(Volume::RETAIN_PATCH)) => {
            "its claim is gone already; `preview delete` has the patch that keeps it"
        }
        (None, _) => "the storage behind it is deleted",
    };
    Err(cannot_keep(&names(cluster, &losses, style), cause))
}

/// The names by which the user knows the data of `losses`.
pub(super) fn names(cluster: &ClusterView, losses: &[&Loss], style: &Style) -> String {
    let names: BTreeSet<String> = losses.iter().flat_map(|loss| loss_names(cluster, loss)).collect();
    style.list(&names)
}

/// Shows the price of `--include-stranded`, before that flag is advised. Returns it as a clause, if there is one.
pub(super) fn price_of_including(
    cluster: &mut ClusterView,
    request: &Request,
    survey: &Survey,
    flags: &Flags,
    out: &mut Report<'_>,
) -> Result<Option<String>, Failure> {
    let added = includable(&cluster.inventory, &survey.plan);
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
        out.paragraph("If the stranded objects are deleted too:");
        out.blank();
        write_losses(cluster, &consequences, !flags.no_save, out);
        out.trim_end();
        write_remedies(cluster, &losses, &prunings, VolumeAdvice::Flag, out);
    }
    Ok(Some(describe(cluster, &losses, &prunings, out.style)))
}

/// Completes "the deletion would".
fn describe(cluster: &ClusterView, losses: &[&Loss], prunings: &[&Pruning], style: &Style) -> String {
    let mut clauses = Vec::new();
    if !prunings.is_empty() {
        let holders: Vec<_> = prunings.iter().map(|pruning| pruning.holder.clone()).collect();
        clauses.push(format!("prune the objects of {}", cluster.names(&holders, style)));
    }
    // The clause about the inventory covers its Secrets.
    let losses: Vec<&Loss> = losses
        .iter()
        .copied()
        .filter(|loss| prunings.is_empty() || !(loss.is_pruned && loss.is_in_object))
        .collect();
    if !losses.is_empty() {
        clauses.push(format!("destroy the data of {}", names(cluster, &losses, style)));
    }
    clauses.join(", and ")
}
