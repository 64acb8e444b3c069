//! `kubectl gc release` and `kubectl gc adopt`, which change the owner references or finalizers of objects.

pub(crate) mod plan;

use std::io::{BufRead, Write};

use gc_client::{Error, MERGE_PATCH, Method, Request, Writer};
use gc_core::Target;
use gc_graph::Uid;
use gc_why::Cost;
use serde_json::{Value, json};

use self::plan::{Edit, Plan, Planner};
use crate::args::{Confirmation, DryRun, Format, Objects};
use crate::cluster::Cluster;
use crate::commands::shared::confirmation::{ask, check_digest};
use crate::commands::shared::diagnosis;
use crate::commands::shared::wake::Wakeups;
use crate::output::failure::Failure;
use crate::output::json;
use crate::output::report::{Report, describe_failures};
use crate::output::section::write_rows;
use crate::output::text::{digest, printable};
use crate::select::selector::{Selected, select};

/// Prints the plan for each object, validates it with a server-side dry run, asks once for confirmation, and applies
/// the changes. If any object cannot be changed, none is. The prompt needs both `input` (the terminal) and text output;
/// otherwise the user must pass `--yes`.
pub(crate) fn change(
    cluster: &mut Cluster,
    (objects, edit, confirmation): (&Objects, &Edit<'_>, &Confirmation),
    input: Option<&mut dyn BufRead>,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let mut planner = Planner::new(edit, !objects.flags.has_filter() && !objects.flags.has_manifests());
    let found = select(cluster, objects, out)?.existing(out);
    let plans = plan_all(cluster, &mut planner, found, out)?;
    if out.has_failed() {
        return Ok(());
    }
    let cost = cost(cluster, edit, &plans);
    require_complete(cluster)?;
    if out.format == Format::Text {
        if let Some(cost) = &cost {
            writeln!(out, "{}", cost.to_text(diagnosis::style(cluster)))?;
        }
        for (_, plan) in &plans {
            writeln!(out, "{}", printable(&plan.title))?;
            write_rows(&plan.rows, out)?;
        }
    }
    out.print(cluster)?;
    if confirmation.dry_run != DryRun::Client {
        plans.iter().try_for_each(|(target, plan)| send(cluster, target, plan, "&dryRun=All"))?;
        show_warnings(cluster, out)?;
    }
    let digest = digest_of(&plans);
    check_digest(confirmation, &digest)?;
    let changed = if confirmation.dry_run == DryRun::None && !plans.is_empty() {
        let objects =
            if plans.len() == 1 { "it".to_owned() } else { format!("these {} objects", plans.len()) };
        if !confirmation.yes && !ask(cluster, &format!("change {objects}"), input, out)? {
            return Err(Failure::Refused("nothing was changed".into()));
        }
        let applied = apply(cluster, &mut planner, &plans, out);
        let mut wakeups = Wakeups::default();
        applied.iter().for_each(|plan| wakeups.merge(&plan.wakeups));
        wakeups.apply(cluster, patch, out);
        applied
    } else {
        if out.format == Format::Text && !plans.is_empty() {
            writeln!(out, "\nTo make exactly this change, replace --dry-run with --expect {digest}")?;
        }
        plans.iter().map(|(_, plan)| plan).collect()
    };
    let uids = changed.iter().map(|plan| Uid::new(plan.metadata["uid"].as_str().unwrap_or_default()));
    let changed: Vec<Value> =
        uids.filter_map(|uid| cluster.inventory.graph().get(&uid).map(json::object)).collect();
    let mut result = match changed.first() {
        _ if out.format == Format::Text => return Ok(()),
        _ if cluster.selects_many => json!({"objects": changed, "digest": digest}),
        Some(object) => json!({"object": object, "digest": digest}),
        None => return Ok(()),
    };
    if let Some(cost) = cost {
        result["destroyed"] = cost.to_json(diagnosis::style(cluster));
    }
    out.add(result);
    Ok(())
}

/// The data that is lost when the changed objects go.
fn cost(cluster: &mut Cluster, edit: &Edit<'_>, plans: &[(Target, Plan)]) -> Option<Cost> {
    let going: Vec<&Value> = plans.iter().filter_map(|(_, plan)| plan.going.as_ref()).collect();
    going.first()?;
    let finalizer = if let Edit::RemoveFinalizer(finalizer) = edit { finalizer } else { "" };
    let namespace = cluster.shown_namespace().to_owned();
    diagnosis::gather(cluster, &mut diagnosis::new_facts(cluster), |facts| {
        Cost::of_release(facts, &going, finalizer, &namespace)
    })
}

/// Plans the edit of each object, and reports every object for which it is refused. Among many objects, those that the
/// edit does not concern are skipped.
fn plan_all(
    cluster: &mut Cluster,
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
            return Err(Failure::Other(format!("nothing to change: all selected objects {which}")));
        }
        out.warn(format!("skipping {} of {selected} objects: those that {which}", selected - found.len()));
    }
    let mut plans = Vec::new();
    for Selected { target, .. } in found {
        match planner.plan(cluster, &target) {
            Ok(plan) => plans.push((target, plan)),
            Err(failure @ Failure::Request(_)) => return Err(failure),
            Err(failure) => out.fail(failure),
        }
    }
    Ok(plans)
}

/// Fails if a request has failed, because the plan may then miss a reason not to make the change.
fn require_complete(cluster: &Cluster) -> Result<(), Failure> {
    match describe_failures(cluster) {
        Some(failures) => {
            Err(Failure::Incomplete(format!("the plan is incomplete, so it was not applied: {failures}")))
        }
        None => Ok(()),
    }
}

/// Shows the server's warnings about the dry run. With `--warnings-as-errors`, they prevent the change.
fn show_warnings(cluster: &Cluster, out: &mut Report<'_>) -> Result<(), Failure> {
    let warnings = cluster.client.take_warnings();
    let is_error = cluster.warnings_are_errors && !warnings.is_empty();
    warnings.into_iter().for_each(|warning| out.warn(warning));
    out.print(cluster)?;
    if is_error {
        return Err(Failure::Other("nothing was changed, because of --warnings-as-errors".into()));
    }
    Ok(())
}

/// The digest for `--expect`. It does not depend on the order of the objects.
fn digest_of(plans: &[(Target, Plan)]) -> String {
    let mut digests: Vec<String> = plans.iter().map(|(_, plan)| plan.digest()).collect();
    digests.sort_unstable();
    if let [only] = &digests[..] { only.clone() } else { digest(&digests.join(" ")) }
}

/// Sends the patches, and returns the plans that were applied. An object that has changed or is gone is reported and
/// skipped. Any other error ends the command.
fn apply<'p>(
    cluster: &mut Cluster,
    planner: &mut Planner<'_>,
    plans: &'p [(Target, Plan)],
    out: &mut Report<'_>,
) -> Vec<&'p Plan> {
    let mut applied = Vec::new();
    for (target, plan) in plans {
        // Plan again, because an owner may have been deleted while the prompt was open. The patch's preconditions would
        // not detect that: they cover only the patched object.
        let sent = planner.plan(cluster, target).and_then(|now| {
            require_complete(cluster)?;
            if now.metadata == plan.metadata {
                send(cluster, target, plan, "")
            } else if now.metadata["resourceVersion"] == plan.metadata["resourceVersion"] {
                Err(changed(&format!("the new owner of {}", cluster.target_name(target))))
            } else {
                Err(changed(&cluster.target_name(target)))
            }
        });
        let Err(failure) = sent else {
            applied.push(plan);
            if out.format == Format::Text {
                // Ignore write errors: the user has confirmed all changes, whether or not anybody reads on.
                let _ = writeln!(out, "{} was changed.", printable(&cluster.target_name(target)));
                let _ = out.print(cluster);
            }
            continue;
        };
        let concerns_only_it = match &failure {
            Failure::Request(Error::Status(status)) => status.proves_absent(&target.resource, &target.name),
            failure => matches!(failure, Failure::Refused(_) | Failure::Other(_)),
        };
        out.fail(failure);
        if !concerns_only_it {
            break;
        }
    }
    if 1 < plans.len() && applied.len() < plans.len() {
        out.fail(Failure::Refused(format!("{} of {} changes were made", applied.len(), plans.len())));
    }
    applied
}

fn send(cluster: &Cluster, target: &Target, plan: &Plan, dry_run: &str) -> Result<(), Failure> {
    match patch(cluster, target, &plan.metadata, dry_run) {
        Ok(()) => Ok(()),
        Err(Error::Status(status)) if status.code == 409 => Err(changed(&cluster.target_name(target))),
        Err(error) => Err(error.into()),
    }
}

/// Patches the metadata of an object. `metadata` must have its UID and resourceVersion.
pub(crate) fn patch(
    cluster: &Cluster,
    target: &Target,
    metadata: &Value,
    dry_run: &str,
) -> Result<(), Error> {
    let path = target.resource.path(&target.namespace, &target.name);
    let sent = Writer::new(cluster.client.clone()).send_ok(&Request {
        method: Method::PATCH,
        path: &format!("{path}?fieldManager=kubectl-gc{dry_run}"),
        accept: "application/json",
        content_type: MERGE_PATCH,
        body: json!({"metadata": metadata}).to_string().as_bytes(),
        audit_id: "",
    });
    sent.map(drop)
}

fn changed(what: &str) -> Failure {
    Failure::Refused(format!("{what} has changed in the meantime; run the command again"))
}
