//! What must hold after a rescue.

use std::collections::BTreeSet;

use serde_json::Value;

use super::case::{Case, Deletion, INSTALLED, Kind, PARTITION, REPLICAS, Rollout, Strategy};
use super::observed::{Observed, Pods, image, owner_uid};
use crate::support::failure::{Result, ensure};
use crate::support::json::ValueExt;

/// A workload outside the deletion keeps its spec, its revisions and its pods.
pub fn neighbor_is_unchanged(before: &Observed, after: &Observed) -> Result<()> {
    ensure(before.workload["spec"] == after.workload["spec"], || "the neighbor has another spec".into())?;
    let (had, has) = (dependents(before), dependents(after));
    ensure(had == has, || format!("the neighbor had {had:?}, and has {has:?}"))
}

/// The name and the UID of each revision and pod, and the UID of its owner.
fn dependents(observed: &Observed) -> BTreeSet<[&str; 3]> {
    let objects = observed.revisions.iter().chain(&observed.pods);
    objects.map(|object| [object.meta("name"), object.meta("uid"), owner_uid(object)]).collect()
}

/// However the command has ended, the workload has no strategy that the user did not write.
pub fn strategy_is_saved(before: &Observed, after: &Observed) -> Result<()> {
    for field in ["strategy", "updateStrategy", "paused"] {
        let saved = &before.workload["spec"][field];
        let live = &after.workload["spec"][field];
        ensure(!after.exists() || saved == live, || format!("spec.{field} was {saved}, and is {live}"))?;
    }
    Ok(())
}

/// What the exit status of the rescue promises.
pub fn status_is_true(case: &Case, status: i32, before: &Observed, after: &Observed) -> Result<()> {
    if status != 0 {
        ensure(may_look_like_rollout(case), || format!("the status is {status} without a rollout"))?;
        // The user is told that the template or some images differ. The data must be safe even then.
        return no_pvc_has_another_image(before, after);
    }
    let saved = &before.workload["spec"];
    let live = &after.workload["spec"];
    ensure(saved == live, || format!("the status is 0, but the spec was {saved}, and is {live}"))?;
    let (had, has) = (before.history(), after.history());
    ensure(had == has, || format!("the status is 0, but the history was {had:?}, and is {has:?}"))?;
    let (had, has) = (before.previous_image(case.kind), after.previous_image(case.kind));
    ensure(had == has, || format!("kubectl rollout undo went to {had:?}, and goes to {has:?}"))?;
    no_pvc_has_another_image(before, after)
}

/// The status of a DaemonSet names no revision. If its pods are deleted first, nothing shows which one they ran.
fn may_look_like_rollout(case: &Case) -> bool {
    let hides_revision = case.kind == Kind::DaemonSet && case.has_history && case.deletion == Deletion::All;
    case.rollout != Rollout::None || hides_revision && (case.has_pvc || case.strategy == Strategy::OnDelete)
}

/// A PVC may be used by the images that were running on it. If none was, it may be used by the image that was about to,
/// or by the last one that did.
pub fn no_pvc_has_another_image(before: &Observed, after: &Observed) -> Result<()> {
    let running = before.mounts(Pods::Running);
    for (claim, image) in after.mounts(Pods::Running) {
        let is_allowed = if running.iter().any(|(used, _)| *used == claim) {
            running.contains(&(claim, image))
        } else {
            image == INSTALLED || before.mounts(Pods::All).contains(&(claim, image))
        };
        ensure(is_allowed, || format!("{image} uses the PVC {claim}; before, these ran: {running:?}"))?;
    }
    Ok(())
}

/// The replicas that a new `fix` reaches without an accident have it, and no others.
pub fn fix_has_its_reach(case: &Case, fix: &str, after: &Observed) -> Result<()> {
    let has_fix = |pod: &Value| image(pod) == fix;
    let reached = Vec::from_iter(after.pods.iter().map(has_fix));
    let is_right = match case.strategy {
        Strategy::Default | Strategy::Recreate => reached == [true; REPLICAS],
        Strategy::Partition => reached == Vec::from_iter((0..REPLICAS).map(|ordinal| ordinal >= PARTITION)),
        Strategy::OnDelete if case.kind == Kind::DaemonSet => reached == [false; REPLICAS],
        Strategy::OnDelete | Strategy::Paused => !reached.contains(&true),
    };
    ensure(is_right, || format!("after the next apply, the pods have {:?}", after.images()))
}
