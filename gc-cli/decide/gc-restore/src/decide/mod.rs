//! Decides what one saved object needs next. The decision depends on the cluster, and hardly on what this run has done,
//! so a second run continues an interrupted one.

pub(crate) mod access;
pub(crate) mod cleanup;
mod compare;
mod completion;
pub(crate) mod creation;
pub(crate) mod field_managers;
pub(crate) mod findings;
pub(crate) mod handover;
pub(crate) mod hold;
mod mentions;
pub(crate) mod moved_on;
mod old_uids;
pub(crate) mod prerequisites;
pub(crate) mod replace;
pub(crate) mod request;
pub(crate) mod reuse;
pub(crate) mod review;
pub(crate) mod rollout;
pub(crate) mod stale_status;
pub(crate) mod status;
pub(crate) mod terminating;
pub(crate) mod write;

use serde_json::Value;

use crate::decide::findings::{Failure, Finding, Findings};
use crate::decide::write::Method;
use crate::disks::findings::DiskFinding;
use crate::disks::policy::{self, Return};
use crate::key::Key;
use crate::live::cluster::Seen;
use crate::live::findings::Skip;
use crate::live::view::View;
use crate::saved::body::Allocation;
use crate::saved::embedded::Replacements;

/// What a restore does, or has done, with one object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Action {
    /// Creates it.
    Create,
    /// It exists, and gets a small change that a remark describes.
    Update,
    /// It exists, and stays as it is.
    Keep,
    /// Leaves it out on purpose.
    Skip,
    /// Cannot restore it.
    Fail,
}

/// What this run has done with an item.
#[derive(Clone, Default)]
pub(crate) struct History {
    /// `Create` or `Update`, after a write has succeeded.
    pub(crate) done: Option<Action>,
    /// The findings of the writes that have succeeded.
    pub(crate) findings: Findings,
    /// An error that ends the attempts.
    pub(crate) failure: Option<Finding>,
    /// Why the item is left out, although the files alone give no reason.
    pub(crate) skip: Option<Skip>,
    /// An error after which the next write waits for a pause.
    pub(crate) setback: Option<Finding>,
    /// How often the server has refused a write for a reason that can pass.
    pub(crate) setbacks: u32,
    /// The saved values that the server has refused.
    pub(crate) refused: Vec<Allocation>,
    /// What has become of the references in its templates.
    pub(crate) replacements: Replacements,
    /// The server's error for the patch of `managedFields`. That patch is not sent again.
    pub(crate) managers_refusal: Option<Finding>,
    /// The finding of the search for a released volume.
    pub(crate) volume_finding: Option<DiskFinding>,
    /// Says that a snapshot of its disk exists.
    pub(crate) snapshot_finding: Option<DiskFinding>,
    /// How many writes of its status have succeeded.
    pub(crate) status_writes: u32,
    /// Whether the schema forbids an `observedGeneration` of 0.
    pub(crate) is_zero_refused: bool,
    /// How many patches have succeeded or met a conflict since the last pause.
    pub(crate) patches: u32,
}

pub(crate) struct Decision<'a> {
    pub(crate) action: Action,
    pub(crate) findings: Findings,
    /// The items that have to be restored before this one is complete.
    pub(crate) needs: Vec<usize>,
    /// Something that the restore cannot hasten, and that prevents the next write.
    pub(crate) wait: Option<Finding>,
    /// A reason to put off the write, but only for a while.
    pub(crate) delay: Option<Finding>,
    /// The write that can be sent now.
    pub(crate) next: Option<Next<'a>>,
    pub(crate) creation: Option<Creation>,
}

pub(crate) enum Next<'a> {
    Create,
    /// Reserves this volume for the claim.
    Reserve(Key, &'a Value),
    /// Creates this content for the snapshot.
    Import(Value),
    /// Retains this content, has it checked, or frees it for the snapshot, with this patch.
    PatchContent(Key, Method, Value),
    Patch(Method, Value),
    /// Gives the claim's volume its reclaim policy back with this patch.
    Revert(Key, Value),
}

/// How the object to create differs from [`fresh`](crate::saved::body::fresh).
#[derive(Default)]
pub(crate) struct Creation {
    references: Vec<Value>,
    pub(crate) replacements: Replacements,
    is_unfinished: bool,
    drops_volume: bool,
    drops_source: bool,
}

impl<'a> Decision<'a> {
    fn new(action: Action) -> Decision<'a> {
        let findings = Findings::default();
        Decision { action, findings, needs: Vec::new(), wait: None, delay: None, next: None, creation: None }
    }

    fn because(action: Action, finding: impl Into<Finding>) -> Decision<'a> {
        let mut decision = Decision::new(action);
        decision.findings.push(finding);
        decision
    }

    pub(crate) fn failed(finding: impl Into<Finding>) -> Decision<'a> {
        Decision::because(Action::Fail, finding)
    }

    fn for_policy(volume: Key, step: Return) -> Decision<'a> {
        match step {
            Return::Patch(patch, finding) => Decision {
                next: Some(Next::Revert(volume, patch)),
                ..Decision::because(Action::Update, finding)
            },
            Return::Wait(finding) => Decision { wait: Some(finding.into()), ..Decision::new(Action::Update) },
            Return::Leave(Some(finding)) => Decision::because(Action::Keep, finding),
            Return::Leave(None) => Decision::new(Action::Keep),
        }
    }

    /// Puts the next write off if the last one has had a setback.
    fn after(mut self, history: &History) -> Decision<'a> {
        if self.is_pending() {
            self.wait = self.wait.or_else(|| history.setback.clone());
            self.next = self.next.filter(|_| self.wait.is_none());
        }
        self
    }

    pub(crate) fn is_pending(&self) -> bool {
        matches!(self.action, Action::Create | Action::Update)
    }

    /// Whether the claim is complete, and only waits until its kept volume can get its policy back.
    pub(crate) fn waits_for_binding(&self) -> bool {
        self.wait.as_ref().is_some_and(Finding::is_about_policy)
    }
}

pub(crate) fn decide<'a>(view: &View<'a>, index: usize, history: &History) -> Decision<'a> {
    let item = &view.archive.items[index];
    // A workload does without a revision that the server has refused, and its controller may have made that one.
    let is_settled_revision = view.order.rollouts.workload_of(index).is_some() && view.is_settled(index);
    if let Some(failure) = &history.failure
        && !is_settled_revision
    {
        return Decision::failed(failure.clone());
    }
    if let Some(step) = policy::of_lone_volume(view, item) {
        return Decision::for_policy(item.key.clone(), step).after(history);
    }
    if let Some(skip) = view.skips[index].as_ref().or(history.skip.as_ref()) {
        return Decision::because(Action::Skip, skip.clone());
    }
    if let Some(objection) = moved_on::objection_to_going_back(view, item) {
        return Decision::failed(objection);
    }
    let decision = match view.live.get(&item.key) {
        Seen::Present(live) if !view.is_going(&item.key) => completion::decide(view, index, live, history),
        Seen::Unknown(_) if view.is_settled(index) => Decision::new(Action::Keep),
        Seen::Unknown(error) if !error.is_temporary() => Decision::failed(Failure::Unreadable(error.clone())),
        // Creating it again could go on for ever.
        Seen::Present(_) | Seen::Absent if history.done == Some(Action::Create) => {
            Decision::failed(Failure::DeletedAgain)
        }
        seen => creation::decide(view, index, seen, history),
    };
    decision.after(history)
}
