//! `kubectl gc release` and `kubectl gc adopt`, which change the owner references or finalizers of objects.

pub(crate) mod plan;

use std::collections::BTreeSet;

use gc_api::{ObjectExt, ServedBy, Target};
use gc_client::Error;
use gc_graph::Uid;
use gc_print::Command;
use gc_why::{Collected, Cost};
use serde_json::{Value, json};

use self::plan::{Edit, Plan, Planner};
use crate::args::{Confirmation, Format, Objects};
use crate::cluster::{Cluster, ClusterView, REQUESTS_MAX, map_in_parallel};
use crate::diagnosis::{self, Cascade};
use crate::driver::{Change, Driver, Rehearsal, Sender};
use crate::output::failure::{Failure, Kind};
use crate::output::json;
use crate::output::report::Report;
use crate::output::section::write_rows;
use crate::output::style::Style;
use crate::output::text::digest;
use crate::select::selector::{Selected, select};
use crate::unread::{Hidden, check_failures};
use crate::volumes::wake::Wakeups;

/// If any object cannot be changed, none is.
pub(crate) fn change(
    cluster: &mut ClusterView,
    objects: &Objects,
    edit: &Edit<'_>,
    confirmation: &Confirmation,
    driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let mut planner = Planner::new(edit, !objects.flags.has_filter() && !objects.flags.has_manifests());
    let found = select(cluster, objects, out)?.existing(out);
    let plans = plan_all(cluster, &mut planner, found, out)?;
    if out.has_failed() {
        return Ok(());
    }
    // The lists for the dependents come first, because the search for data then sees those objects too.
    let cascade = cascade(cluster, edit, &plans);
    let hidden = hidden(cluster, edit, &plans, &cascade, driver.can_ask(out) && !confirmation.yes);
    let cost = cost(cluster, edit, &plans);
    let mut edits = Edits { planner, cost, collected: cascade.collected, hidden, plans: &plans };
    require_complete(cluster, out.style)?;
    let changed = driver.run(&mut edits, confirmation, cluster, out)?;
    let changed = changed.unwrap_or_else(|| plans.iter().map(|(_, plan)| plan).collect());
    let uids = changed.iter().map(|plan| Uid::new(plan.metadata["uid"].as_str().unwrap_or_default()));
    let changed: Vec<Value> =
        uids.filter_map(|uid| cluster.inventory.graph().get(&uid).map(json::object)).collect();
    let mut result = match changed.first() {
        _ if out.format == Format::Text => return Ok(()),
        _ if cluster.selects_many => json!({"objects": changed, "digest": edits.digest()}),
        Some(object) => json!({"object": object, "digest": edits.digest()}),
        None => return Ok(()),
    };
    if let Some(cost) = edits.cost {
        result["destroyed"] = cost.to_json(out.style.for_diagnosis());
    }
    if !edits.collected.is_empty() {
        result["collected"] = json!(edits.collected);
    }
    out.add(result);
    Ok(())
}

struct Edits<'a> {
    planner: Planner<'a>,
    plans: &'a [(Target, Plan)],
    cost: Option<Cost>,
    collected: Collected,
    hidden: Hidden,
}

impl<'a> Change for Edits<'a> {
    const DONE: &'static str = "changed";
    /// The plans that were applied.
    type Result = Vec<&'a Plan>;

    fn show(&self, cluster: &ClusterView, out: &mut Report<'_>) -> Result<(), Failure> {
        if let Some(cost) = &self.cost {
            out.append(cost.to_document(out.style.for_diagnosis()));
            out.blank();
        }
        show_plans(self.plans, out);
        if !self.collected.is_empty() {
            let text = self.collected.describe(cluster.shown_namespace(), out.style.is_wide);
            out.lines("", &format!("Then {text}."));
        }
        if let Some(command) = self.collected.command_to_keep() {
            out.lines("", "To keep a dependent, first remove its owner reference, for example:");
            out.command("  ", command);
        }
        Ok(())
    }

    fn check(&mut self, _: &mut ClusterView, out: &mut Report<'_>) -> Result<(), Failure> {
        self.hidden.check(out.style)
    }

    /// It does not depend on the order of the objects.
    fn digest(&self) -> String {
        let mut digests: Vec<String> = self.plans.iter().map(|(_, plan)| plan.digest()).collect();
        digests.sort_unstable();
        if let [only] = &digests[..] { only.clone() } else { digest(&digests.join(" ")) }
    }

    fn question(&self) -> Option<String> {
        match self.plans.len() {
            0 => None,
            1 => Some("change it".into()),
            count => Some(format!("change these {count} objects")),
        }
    }

    fn rehearse(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        rehearsal: Rehearsal,
        out: &mut Report<'_>,
    ) -> Result<(), Failure> {
        // With --dry-run=server, the user has asked for the request, as with kubectl.
        let checked = Vec::from_iter(self.plans.iter().filter(|(target, _)| {
            rehearsal == Rehearsal::All || cluster.served_by(&target.resource) != Some(ServedBy::Aggregated)
        }));
        for batch in checked.chunks(REQUESTS_MAX) {
            let replies = map_in_parallel(batch.to_vec(), |(target, plan)| {
                sender.patch_metadata(target, &plan.metadata)
            });
            for ((target, _), reply) in batch.iter().zip(replies) {
                reply.map_err(|error| describe_refusal(cluster, target, error, out.style))?;
            }
        }
        Ok(())
    }

    fn apply(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        out: &mut Report<'_>,
    ) -> Result<Self::Result, Failure> {
        let applied = apply(cluster, sender, &mut self.planner, self.plans, out);
        let mut wakeups = Wakeups::default();
        applied.iter().for_each(|plan| wakeups.merge(&plan.wakeups));
        wakeups.apply(cluster, sender, out);
        Ok(applied)
    }
}

/// Prints equal plans once, with the names of all their objects.
fn show_plans(plans: &[(Target, Plan)], out: &mut Report<'_>) {
    let mut groups: Vec<(&Plan, Vec<&str>)> = Vec::new();
    for (_, plan) in plans {
        match groups.iter_mut().find(|(first, _)| first.action == plan.action && first.rows == plan.rows) {
            Some((_, names)) => names.push(&plan.name),
            None => groups.push((plan, vec![&plan.name])),
        }
    }
    for (plan, names) in groups {
        out.lines("", &format!("{} {}", plan.action, names.join(", ")));
        write_rows(&plan.rows, out);
    }
}

/// What the garbage collector deletes when the changed objects go.
fn cascade(cluster: &mut ClusterView, edit: &Edit<'_>, plans: &[(Target, Plan)]) -> Cascade {
    let uids = going_uids(plans);
    if uids.is_empty() {
        return Cascade::default();
    }
    let mut cascade = diagnosis::collected(cluster, &uids);
    for owner in plans.iter().filter_map(|(_, plan)| plan.going.as_ref()) {
        cascade.collected.record_finalizers(owner, removed_finalizer(edit));
    }
    cascade
}

fn going_uids(plans: &[(Target, Plan)]) -> Vec<Uid> {
    plans.iter().filter_map(|(_, plan)| plan.going.as_ref()).map(Value::graph_uid).collect()
}

/// Only the removal of a finalizer lets an object go. One that goes after the removal of an owner would go anyway.
fn hidden(
    cluster: &ClusterView,
    edit: &Edit<'_>,
    plans: &[(Target, Plan)],
    cascade: &Cascade,
    is_asked: bool,
) -> Hidden {
    if removed_finalizer(edit).is_empty() {
        return Hidden::default();
    }
    let mut doomed = going_uids(plans);
    doomed.extend(cascade.collected.objects.iter().map(|id| Uid::new(&id.uid)));
    Hidden::around(cluster, &doomed, &cascade.forbidden, is_asked)
}

/// Empty if the edit removes no finalizer.
fn removed_finalizer<'a>(edit: &'a Edit<'_>) -> &'a str {
    if let Edit::RemoveFinalizer(finalizer) = edit { finalizer } else { "" }
}

/// The data that is lost when the changed objects go.
fn cost(cluster: &mut ClusterView, edit: &Edit<'_>, plans: &[(Target, Plan)]) -> Option<Cost> {
    let going: Vec<&Value> = plans.iter().filter_map(|(_, plan)| plan.going.as_ref()).collect();
    going.first()?;
    let finalizer = removed_finalizer(edit);
    let namespace = cluster.shown_namespace().to_owned();
    diagnosis::gather(cluster, &mut diagnosis::new_facts(cluster), |facts| {
        Cost::of_release(facts, &going, finalizer, &namespace)
    })
}

/// Plans the edit of each object, and reports every object for which it is refused. Among many objects, those that the
/// edit does not concern are skipped.
fn plan_all(
    cluster: &mut ClusterView,
    planner: &mut Planner<'_>,
    mut found: Vec<Selected>,
    out: &mut Report<'_>,
) -> Result<Vec<(Target, Plan)>, Failure> {
    let selected = found.len();
    if cluster.selects_many {
        found.retain(|it| planner.applies_to(cluster, &it.target, &it.meta));
    }
    if found.len() < selected {
        let which = planner.unconcerned();
        if found.is_empty() {
            return Err(Failure::new(format!("nothing to change: all selected objects {which}")));
        }
        out.warn(format!("skipping {} of {selected} objects: those that {which}", selected - found.len()));
    }
    let mut plans = Vec::new();
    let targets = Vec::from_iter(found.into_iter().map(|it| it.target));
    let reads = cluster.read_each(&targets);
    let planned = planner.plan_each(cluster, &targets, reads);
    for (target, plan) in targets.into_iter().zip(planned) {
        match plan {
            Ok(plan) => plans.push((target, plan)),
            Err(failure) if failure.request().is_some() => return Err(failure),
            Err(failure) => out.fail(failure),
        }
    }
    Ok(plans)
}

/// Fails if a request has failed, because the plan may then miss a reason not to make the change.
fn require_complete(cluster: &Cluster, style: &Style) -> Result<(), Failure> {
    check_failures(cluster, &BTreeSet::new(), style)
}

/// Sends the patches in batches, and returns the plans that were applied. An object that has changed or is gone is
/// reported and skipped. After any other error, no further batch is sent.
fn apply<'p>(
    cluster: &mut ClusterView,
    sender: &Sender,
    planner: &mut Planner<'_>,
    plans: &'p [(Target, Plan)],
    out: &mut Report<'_>,
) -> Vec<&'p Plan> {
    let mut applied = Vec::new();
    let mut has_lost_answer = false;
    for batch in plans.chunks(REQUESTS_MAX) {
        let checks = check_again(cluster, planner, batch, out.style);
        let valid = batch.iter().zip(&checks).map(|(planned, check)| check.is_ok().then_some(planned));
        let replies = map_in_parallel(valid.collect(), |planned| {
            planned.map_or(Ok(()), |(target, plan)| sender.patch_metadata(target, &plan.metadata))
        });
        let mut goes_on = true;
        for (((target, plan), check), reply) in batch.iter().zip(checks).zip(replies) {
            if matches!(reply, Err(Error::Transport { .. } | Error::Decode { .. })) {
                has_lost_answer = true;
                out.warn(format!(
                    "{} may have been changed; its answer was lost",
                    cluster.target_name(target)
                ));
            }
            match check.and(reply.map_err(|error| describe_refusal(cluster, target, error, out.style))) {
                Ok(()) => {
                    applied.push(plan);
                    if out.format == Format::Text {
                        out.lines("", &format!("{} was changed.", cluster.target_name(target)));
                    }
                }
                Err(failure) => {
                    goes_on &= concerns_only(cluster, target, &failure);
                    out.fail(failure);
                }
            }
        }
        if out.format == Format::Text {
            // Ignore write errors: the user has confirmed all changes, whether or not anybody reads on.
            let _ = out.print(cluster);
        }
        if !goes_on {
            break;
        }
    }
    if 1 < plans.len() && applied.len() < plans.len() {
        let at_least = if has_lost_answer { "at least " } else { "" };
        out.fail(Failure::refused(format!(
            "{at_least}{} of {} changes were made",
            applied.len(),
            plans.len()
        )));
    }
    applied
}

/// Plans again, because an owner may have been deleted while the prompt was open. The patch's preconditions would not
/// detect that: they cover only the patched object. The results end with the first failure that ends the command.
fn check_again(
    cluster: &mut ClusterView,
    planner: &mut Planner<'_>,
    batch: &[(Target, Plan)],
    style: &Style,
) -> Vec<Result<(), Failure>> {
    let targets = Vec::from_iter(batch.iter().map(|(target, _)| target.clone()));
    let reads = cluster.read_at_once(&targets);
    let mut checks = Vec::new();
    for ((target, plan), now) in batch.iter().zip(planner.plan_each(cluster, &targets, reads)) {
        let check = now.and_then(|now| {
            require_complete(cluster, style)?;
            if now.metadata == plan.metadata {
                Ok(())
            } else if now.metadata["resourceVersion"] == plan.metadata["resourceVersion"] {
                Err(changed(&format!("the new owner of {}", cluster.target_name(target))))
            } else {
                Err(changed(&cluster.target_name(target)))
            }
        });
        let is_last = check.as_ref().is_err_and(|failure| !concerns_only(cluster, target, failure));
        checks.push(check);
        if is_last {
            break;
        }
    }
    checks
}

/// Whether the other objects can still be changed after this failure.
fn concerns_only(cluster: &Cluster, target: &Target, failure: &Failure) -> bool {
    match failure.request() {
        Some(error) => cluster.proves_absent(&target.resource, &target.name, error),
        None => failure.kind != Kind::Incomplete,
    }
}

/// Words the error of a patch.
fn describe_refusal(cluster: &ClusterView, target: &Target, error: Error, style: &Style) -> Failure {
    match error {
        Error::Status(status) if status.code == 409 => changed(&cluster.target_name(target)),
        Error::Status(status) if status.message == format!("namespaces {:?} not found", target.namespace) => {
            let name = cluster.target_name(target);
            // Creating the namespace can destroy data, which `why` names before it gives that command.
            let namespace = format!("namespace/{}", target.namespace);
            let command = Command::plugin("why").word(&namespace);
            Failure::new(format!("{name} cannot be changed, because its namespace no longer exists"))
                .hint_to_run("creating it again can destroy data, so first run", command, style)
        }
        error => error.into(),
    }
}

fn changed(what: &str) -> Failure {
    Failure::refused(format!("{what} has changed in the meantime")).hint("run the command again")
}
