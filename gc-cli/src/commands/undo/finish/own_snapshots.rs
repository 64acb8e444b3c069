//! The part of `undo --finish` for a user's own snapshots.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use gc_api::{ObjectExt, Propagation};
use gc_client::Error;
use gc_print::Command;
use gc_restore::finish::{OwnSnapshot, OwnSnapshotStep, Scope};
use gc_restore::snapshots::provisioning_error;
use gc_threads::Instant;
use serde_json::{Value, json};

use super::read;
use crate::cluster::Cluster;
use crate::driver::{DeleteOptions, Sender};
use crate::output::failure::Failure;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::output::style::Style;
use crate::safe_point::events_in;

/// An earlier content goes when the sidecar of its driver has seen the deletion. That handles a few each second, so the
/// command waits for as long as some snapshot is finished within this time.
const PATIENCE: Duration = Duration::from_secs(20);
const PAUSE: Duration = Duration::from_millis(250);

fn name(snapshot: &OwnSnapshot) -> String {
    format!("volumesnapshot/{} -n {}", snapshot.name, snapshot.namespace)
}

pub(super) fn is_open(snapshot: &OwnSnapshot) -> bool {
    snapshot.step.obstacle().is_some()
}

pub(super) fn show_plan(ending: &[OwnSnapshot], out: &mut Report<'_>) {
    if !ending.is_empty() {
        out.paragraph("Your own snapshots stay:");
    }
    let mut by_effect: BTreeMap<String, Vec<&OwnSnapshot>> = BTreeMap::new();
    for snapshot in ending {
        let mut effect = match snapshot.policy.as_str() {
            "Retain" => "keep the policy Retain".to_owned(),
            policy => format!("put the policy {policy} back"),
        };
        if !snapshot.sharers.is_empty() {
            effect +=
                &format!("; {}, and the policy Delete there destroys it", shared_with(snapshot, out.style));
        }
        by_effect.entry(effect).or_default().push(snapshot);
    }
    for (effect, snapshots) in by_effect {
        out.hanging("  ", "    ", &format!("{}: {effect}", names(snapshots, out.style)));
    }
}

fn names<'a>(snapshots: impl IntoIterator<Item = &'a OwnSnapshot>, style: &Style) -> String {
    style.list(&Vec::from_iter(snapshots.into_iter().map(name)))
}

pub(super) fn name_open(cluster: &Cluster, open: &[OwnSnapshot], out: &mut Report<'_>) {
    let mut offered: BTreeSet<&String> = BTreeSet::new();
    let mut by_cause: BTreeMap<String, Vec<&OwnSnapshot>> = BTreeMap::new();
    for snapshot in open {
        let Some(cause) = snapshot.step.obstacle() else { continue };
        let mut text = format!("{cause}.");
        match &snapshot.step {
            OwnSnapshotStep::Abandoned(contents) => {
                text += " To get it back, undo its deletion, or restore a file that has it.";
                // Removing the last retained content would leave the copy in the storage system for ever. The next run
                // prints the commands that destroy it.
                let is_last =
                    !snapshot.sharers.is_empty() && snapshot.sharers.iter().all(|it| offered.contains(it));
                if !is_last {
                    offered.extend(contents);
                    out.conclude(way_to_give_up(snapshot, contents, out.style));
                }
            }
            OwnSnapshotStep::Awaited(claim) => {
                let events = events_in(cluster, &[snapshot.namespace.clone()].into());
                text += &format!(" persistentvolumeclaim/{} is pending", claim.name());
                text += &provisioning_error(claim, &events).map_or(".".into(), |error| format!(": {error}"));
            }
            OwnSnapshotStep::Exposed(content) => {
                let advice = format!("To keep the data of {}, run at once:", name(snapshot));
                let retain = set_policy(std::slice::from_ref(content), "Retain");
                out.conclude(Finding::new(Topic::Todo, advice).with([retain]));
            }
            _ => {}
        }
        by_cause.entry(text).or_default().push(snapshot);
    }
    for (cause, snapshots) in by_cause {
        out.conclude(Finding::new(
            Topic::Warning,
            format!("Still open: {}; {cause}", names(snapshots, out.style)),
        ));
    }
}

fn shared_with(snapshot: &OwnSnapshot, style: &Style) -> String {
    format!("its data is shared with volumesnapshotcontent {}", style.list(&snapshot.sharers))
}

fn set_policy(contents: &[String], policy: &str) -> Command {
    let patch = json!({"spec": {"deletionPolicy": policy}});
    Command::kubectl("patch volumesnapshotcontent").words(contents).merge_patch(&patch.to_string())
}

/// The `contents` are retained, so their deletion alone destroys nothing.
fn way_to_give_up(snapshot: &OwnSnapshot, contents: &[String], style: &Style) -> Finding {
    let delete = Command::kubectl("delete volumesnapshotcontent --ignore-not-found").words(contents);
    if snapshot.sharers.is_empty() {
        let danger = format!(
            "If you no longer need {}, which may be the last copy, this destroys it:",
            name(snapshot)
        );
        return Finding::new(Topic::Todo, danger).with([set_policy(contents, "Delete"), delete]);
    }
    let advice = format!(
        "If you no longer need {}, this removes its content; {}, and stays:",
        name(snapshot),
        shared_with(snapshot, style)
    );
    Finding::new(Topic::Todo, advice).with([delete])
}

pub(super) fn json(snapshot: &OwnSnapshot, is_finished: bool) -> Value {
    let cause = snapshot.step.obstacle();
    json!({"namespace": snapshot.namespace, "name": snapshot.name, "cause": cause, "finished": is_finished})
}

/// Returns the snapshots among the `agreed` ones that are not finished.
pub(super) fn finish(
    cluster: &Cluster,
    sender: &Sender,
    scope: &Scope,
    agreed: &[OwnSnapshot],
) -> Result<Vec<OwnSnapshot>, Failure> {
    let mut left = agreed.to_vec();
    let mut fewest = left.len();
    let mut progress_at = None;
    while !left.iter().all(is_open) && progress_at.is_none_or(|at: Instant| at.elapsed() < PATIENCE) {
        let (facts, _) = read::facts(cluster, scope)?;
        left = scope.own_snapshots(&facts);
        left.retain(|snapshot| agreed.iter().any(|shown| name(shown) == name(snapshot)));
        let is_agreed = |snapshot: &&OwnSnapshot| {
            agreed.iter().any(|shown| name(shown) == name(snapshot) && shown.policy == snapshot.policy)
        };
        let due = Vec::from_iter(left.iter().filter(is_agreed).filter(|snapshot| !is_open(snapshot)));
        if due.is_empty() {
            break;
        }
        for snapshot in due {
            match send(cluster, sender, &snapshot.step) {
                Err(Error::Status(status)) if matches!(status.code, 404 | 409) => {}
                sent => sent.map_err(|it| {
                    Failure::new(format!("cannot finish the rescue of {}", name(snapshot))).because(it)
                })?,
            }
        }
        if left.len() < fewest || progress_at.is_none() {
            fewest = left.len();
            progress_at = Some(Instant::now());
        }
        if left.iter().any(|snapshot| matches!(snapshot.step, OwnSnapshotStep::Wait)) {
            gc_threads::sleep(PAUSE);
        }
    }
    Ok(left)
}

pub(super) fn name_unfinished(left: &[OwnSnapshot], out: &mut Report<'_>) {
    if !left.is_empty() {
        let failure = Failure::new(format!("cannot finish the rescue of {}", names(left, out.style)));
        let cause = "something has changed since the plan, or an earlier content does not go";
        out.fail(failure.because(cause).hint("run this command again"));
    }
}

fn send(cluster: &Cluster, sender: &Sender, step: &OwnSnapshotStep) -> Result<(), Error> {
    match step {
        OwnSnapshotStep::Remove(contents) => {
            for content in contents {
                // The version is the one with the policy Retain.
                let version = Some(content.resource_version());
                let options =
                    DeleteOptions { policy: Propagation::Background, grace_period_s: None, version };
                sender.delete(&cluster.locate(&content.reference())?, &content.graph_uid(), options)?;
            }
            Ok(())
        }
        OwnSnapshotStep::Patch { content, patch } => {
            sender.patch(&cluster.locate(&content.reference())?, patch).map(drop)
        }
        OwnSnapshotStep::Wait
        | OwnSnapshotStep::Open(_)
        | OwnSnapshotStep::Awaited(_)
        | OwnSnapshotStep::Abandoned(_)
        | OwnSnapshotStep::Exposed(_) => Ok(()),
    }
}
