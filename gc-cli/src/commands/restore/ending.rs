//! The last phase of a restore: says what the last read has shown, and what is left to do.

use gc_restore::{Account, Action, ClaimAccount, Entry, Outcome, Reason};
use serde_json::{Value, json};

use super::execute::Run;
use super::plan::Plan;
use super::{
    administrator, applications, deployers, mixed, moved_on, namesakes, print, refused, restart, safe_point,
};
use crate::args::Format;
use crate::cluster::Cluster;
use crate::driver::Change;
use crate::output::failure::Failure;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::volumes::name_claims;

pub(crate) struct Ending {
    /// Whether something is not restored as it was saved.
    pub(crate) has_warning: bool,
    /// The claims of which the command has given an account.
    pub(crate) claims: Vec<ClaimAccount>,
}

pub(super) fn report(
    cluster: &Cluster,
    plan: &Plan<'_>,
    run: Run,
    out: &mut Report<'_>,
) -> Result<Ending, Failure> {
    let account = match run {
        Run::Dry => {
            advise(cluster, plan, &plan.entries, None, out);
            add_json(plan, Some(&plan.entries), &[], out);
            return Ok(Ending { has_warning: has_warning(&plan.entries), claims: Vec::new() });
        }
        Run::Stopped(failure) => return report_stop(cluster, plan, failure, out),
        Run::NothingToDo => {
            let account = plan.restore.account(None);
            advise_on_disks(plan, &account, out);
            advise(cluster, plan, &account.entries, None, out);
            account
        }
        Run::Done(result) => {
            let account = plan.restore.account(Some(result));
            print::result(cluster, &plan.entries, &account, &plan.restore.claims_with_hidden_volumes(), out);
            print::conclude_disks(cluster, &account.entries, out);
            advise_on_disks(plan, &account, out);
            safe_point::name_unstarted(cluster, &plan.handovers, &account.entries, out);
            advise(cluster, plan, &account.entries, Some(&account.entries), out);
            account
        }
    };
    if !moved_on::needs_pause(plan) {
        safe_point::advise_finishing(plan, &account, out);
    }
    add_json(plan, Some(&account.entries), &account.claims, out);
    Ok(Ending { has_warning: has_warning(&account.entries), claims: account.claims })
}

fn has_warning(entries: &[Entry]) -> bool {
    entries.iter().flat_map(|entry| &entry.remarks).any(|remark| remark.is_warning)
}

/// After an error or a "no".
fn report_stop(
    cluster: &Cluster,
    plan: &Plan<'_>,
    failure: Failure,
    out: &mut Report<'_>,
) -> Result<Ending, Failure> {
    let account = plan.restore.account(None);
    for (outcome, start) in
        [(Outcome::Restored, "With their old disks"), (Outcome::Waiting, "Waiting for their old disks")]
    {
        let claims = names(account.claims.iter().filter(|it| it.outcome == outcome), out);
        if !claims.is_empty() && out.format == Format::Text {
            out.tell(&format!("{start}: {claims}."));
        }
    }
    print::conclude_disks(cluster, &account.entries, out);
    let mut syncs = plan.syncs(cluster);
    if plan.has_reached_safe_point() || moved_on::needs_pause(plan) {
        syncs.advise_pausing(out);
    } else {
        syncs.keep_paused();
    }
    if plan.has_reached_safe_point() {
        namesakes::name(plan, out);
        safe_point::advise_continuing(cluster, plan, out);
    }
    let is_any_waiting = account.claims.iter().any(|claim| claim.outcome == Outcome::Waiting);
    if is_any_waiting || !plan.has_reached_safe_point() {
        plan.advise_restart(cluster, None, out);
    } else if let Some(restart) = plan.unmounting.restart("Only then start the application again:") {
        out.conclude(restart);
    }
    if let Some(resume) = syncs.resume() {
        out.conclude(resume);
    }
    if account.claims.is_empty() {
        return Err(failure);
    }
    advise_on_disks(plan, &account, out);
    add_json(plan, None, &account.claims, out);
    out.fail(failure);
    Ok(Ending { has_warning: false, claims: account.claims })
}

fn names<'a>(claims: impl Iterator<Item = &'a ClaimAccount>, out: &Report<'_>) -> String {
    name_claims(claims.map(|it| [&*it.claim.namespace, &*it.claim.name]), out.style)
}

fn advise_on_disks(plan: &Plan<'_>, account: &Account, out: &mut Report<'_>) {
    let unretained = names(account.claims.iter().filter(|it| it.needs_retain), out);
    if !unretained.is_empty() {
        let text =
            format!("No disk is retained yet for {unretained}. When these claims are bound, run again:");
        out.conclude(Finding::new(Topic::Warning, text).with([plan.arguments.command()]));
    }
    let uncertain = Vec::from_iter(account.claims.iter().filter(|it| it.can_try_disk));
    if !uncertain.is_empty() {
        let volumes = Vec::from_iter(uncertain.iter().map(|it| format!("pv/{}", it.volume)));
        let commands = [plan.arguments.files_only().words(&volumes), plan.arguments.command_to_replace()];
        let text =
            "If your storage system still has such a disk, create its volume again, and restore the rest:";
        out.conclude(Finding::new(Topic::Todo, text).with(commands));
    }
}

/// The steps that are left to the user, in their order. `result` is `None` if nothing was written.
fn advise(
    cluster: &Cluster,
    plan: &Plan<'_>,
    entries: &[Entry],
    result: Option<&[Entry]>,
    out: &mut Report<'_>,
) {
    let mut syncs = plan.syncs(cluster);
    if moved_on::needs_pause(plan) {
        syncs.advise_pausing(out);
    } else {
        syncs.keep_paused();
    }
    plan.advise_restart(cluster, result, out);
    namesakes::name(plan, out);
    deployers::advise_remote(&plan.entries, plan.arguments.files_only(), out);
    let mut has_step = moved_on::advise(cluster, plan, out);
    let has_offer = !has_step && plan.offer_replacing(cluster, out);
    restart::advise(cluster, &plan.replaced_data(result.unwrap_or_default()), out);
    let has_offer = !has_step && plan.offer_deleting(out) || has_offer;
    has_step |= refused::advise(plan, entries, out);
    has_step |= mixed::advise_last_copies(&plan.restore, plan.arguments, out);
    has_step |= mixed::advise(&plan.restore, plan.arguments, out);
    has_step |= administrator::hand_over(&plan.restore, plan.arguments, out);
    let resume = syncs.resume();
    // A warning would come before the resume, and its `--finish` has to come afterwards.
    let topic = if resume.is_some() { Topic::Todo } else { Topic::Warning };
    for step in
        resume.into_iter().chain(print::open_rescues(cluster, result.unwrap_or_default(), topic, out.style))
    {
        out.conclude(step);
    }

    let failed = entries.iter().filter(|entry| entry.action == Action::Fail).count();
    let is_empty = plan.question().is_none();
    let has_verdict = is_empty && print::conclude_disks(cluster, entries, out);
    if 0 < failed {
        // `advise_restart` has given the command, in its place among the steps.
        has_step |= entries.iter().any(applications::is_missing_storage) && !plan.unmounting.is_empty();
        let mut remarks = entries.iter().filter(|it| it.action == Action::Fail).flat_map(|it| &it.remarks);
        has_step |= remarks.any(|it| it.kind == Reason::RevisionsMissing);
        let failure = Failure::new(format!("cannot restore {}", print::count(failed)));
        out.fail(match plan.source {
            _ if mixed::awaits_only_snapshots(&plan.restore, entries) => failure.awaiting_choice(),
            _ if has_step => failure,
            // The API server may forget the objects before a second `undo`, so advise the saved file.
            Some(_) => failure.hint_to_run("remove the cause, and run", plan.arguments.command(), out.style),
            None => failure.hint("remove the cause, and run the command again"),
        });
    } else if is_empty && !has_verdict && !has_step && !has_offer && out.format == Format::Text {
        out.paragraph("Nothing to do.");
    }
}

fn add_json(plan: &Plan<'_>, entries: Option<&[Entry]>, claims: &[ClaimAccount], out: &mut Report<'_>) {
    if out.format == Format::Text {
        return;
    }
    let mut fields = plan.to_json(entries);
    if !claims.is_empty() {
        fields["claims"] = claims.iter().map(claim_json).collect();
    }
    out.add(fields);
}

fn claim_json(ClaimAccount { claim, volume, outcome, .. }: &ClaimAccount) -> Value {
    json!({"namespace": claim.namespace, "name": claim.name, "volume": volume, "state": format!("{outcome:?}")})
}
