//! An attempt at a volume or a pod. Each names its only blocker: a claim or a Node.

use std::time::Duration;

use gc_api::{Field, ObjectFields, ObjectMeta, Reply, Request, policy_of_finalizers, valid_until};
use gc_graph::Uid;

use crate::controller::VOLUME_FINALIZER;
use crate::pod::{GRACE_PERIOD, NODE_NAME, is_zero, text};
use crate::step::{NOT_CONFIRMED, TOO_SLOW, WRONG_ANSWER, write_failure};
use crate::{Answer, Change, Controller, FieldPaths, Key, Outcome, Step, Tracker, Wait, Write, finalizer};

const POD_FIELDS: FieldPaths = &[NODE_NAME, GRACE_PERIOD];
const VOLUME_FIELDS: FieldPaths = &[
    &["status", "phase"],
    &["spec", "claimRef", "namespace"],
    &["spec", "claimRef", "name"],
    &["spec", "claimRef", "uid"],
];

/// A write that is sent only if the blocker does not exist.
#[derive(Debug)]
struct Pending {
    blocker: Key,
    /// Empty if every object with the blocker's name counts.
    blocker_uid: String,
    /// Why the object stays if the blocker exists.
    reason: String,
    write: Step,
}

#[derive(Debug, Default)]
enum Stage {
    #[default]
    Start,
    Read,
    /// The blocker is read. The request was made at this time.
    ReadBlocker(Box<Pending>, Duration),
    Write,
}

#[derive(Debug)]
pub(crate) struct SingleAttempt {
    controller: Controller,
    key: Key,
    stage: Stage,
}

impl SingleAttempt {
    pub(crate) fn new(controller: Controller, key: &Key) -> SingleAttempt {
        SingleAttempt { controller, key: key.clone(), stage: Stage::Start }
    }

    pub(crate) fn step(&mut self, now: Duration, tracker: &Tracker, answer: Option<Answer>) -> Step {
        let is_volume = self.controller == Controller::Volumes;
        let step = match (std::mem::take(&mut self.stage), answer) {
            (Stage::Start, None) => {
                self.stage = Stage::Read;
                Step::Read(
                    self.controller.target(&self.key),
                    if is_volume { VOLUME_FIELDS } else { POD_FIELDS },
                )
            }
            (Stage::Read, Some(Answer::Reply(Reply::Fields(ObjectFields { meta, values, .. })))) => {
                let is_candidate = meta.lend(&[], |object| self.controller.is_candidate(object));
                match (is_candidate && finalizer::has_preconditions(&meta), is_volume) {
                    (false, _) => Step::FINISHED,
                    (true, true) => self.volume_read(now, &meta, &values),
                    (true, false) => self.pod_read(now, &meta, &values),
                }
            }
            // After a wrong 404, no event would start another attempt.
            (Stage::Read | Stage::Write, Some(Answer::Reply(Reply::NotFound { proof: true }))) => {
                if tracker.contains(&self.key) { Step::retry(NOT_CONFIRMED) } else { Step::FINISHED }
            }
            (Stage::Read, Some(Answer::Reply(reply))) => Step::retry(Reply::describe(Some(reply))),
            (Stage::ReadBlocker(pending, read_at), Some(Answer::Reply(reply))) => {
                self.blocker_read(*pending, reply, tracker, valid_until(read_at) < now)
            }
            (Stage::Write, Some(Answer::Reply(reply))) => {
                write_failure(reply).map_or(Step::FINISHED, Step::retry)
            }
            _ => Step::retry(WRONG_ANSWER),
        };
        if let Step::Write(_) = step {
            self.stage = Stage::Write;
        }
        step
    }

    fn volume_read(&mut self, now: Duration, volume: &ObjectMeta, fields: &[Field]) -> Step {
        let target = self.controller.target(&self.key);
        if !volume.being_deleted {
            return finalizer::add(&target, volume, VOLUME_FINALIZER);
        }
        let fields: Option<Vec<&str>> = fields.iter().map(text).collect();
        let Some(&[phase, namespace, name, uid]) = fields.as_deref() else {
            return self.wait(None, "its phase or its claim cannot be read".into());
        };
        let release = |reason| finalizer::remove(&target, volume, VOLUME_FINALIZER, reason);
        if phase != "Bound" {
            return release("it is not bound".into());
        }
        if namespace.is_empty() || name.is_empty() {
            return self.wait(None, "its phase is Bound, and spec.claimRef names no claim".into());
        }
        // kube-controller-manager waits until its volume binder changes the phase, which the binder does when the claim
        // is gone. A cluster for tests has no binder, so the claim is read here.
        let blocker = Key::new(namespace, name);
        let write = release(format!("its claim {blocker} does not exist"));
        let reason = format!("it is bound to the claim {blocker}");
        self.read_blocker(now, Pending { blocker, blocker_uid: uid.to_owned(), reason, write })
    }

    fn pod_read(&mut self, now: Duration, pod: &ObjectMeta, fields: &[Field]) -> Step {
        let [node, grace_period] = fields else { return Step::retry(WRONG_ANSWER) };
        // Without a node, the API server grants no grace period.
        let Some(node) = text(node).filter(|node| !node.is_empty()) else { return Step::FINISHED };
        // Only finalizers keep this pod. If it has none, a DELETE has failed halfway, and must be repeated.
        if is_zero(grace_period) && !pod.finalizers.is_empty() {
            return Step::FINISHED;
        }
        let request = Request::Delete {
            target: self.controller.target(&self.key),
            uid: Uid::new(&pod.uid),
            resource_version: pod.resource_version.clone(),
            // Another policy would add or remove the finalizer `orphan` or `foregroundDeletion`.
            policy: policy_of_finalizers(|finalizer| pod.has_finalizer(finalizer)),
        };
        let reason = format!("its node {node} does not exist");
        let write = Step::Write(Write { request, change: Change::EndGracePeriod, reason });
        let reason = format!("its node {node} exists, so a kubelet must stop it");
        self.read_blocker(
            now,
            Pending { blocker: Key::new("", node), blocker_uid: String::new(), reason, write },
        )
    }

    fn read_blocker(&mut self, now: Duration, pending: Pending) -> Step {
        let target = pending.blocker.target(self.controller.blocker_resource());
        self.stage = Stage::ReadBlocker(Box::new(pending), now);
        Step::Read(target, &[])
    }

    fn blocker_read(&self, pending: Pending, reply: Reply, tracker: &Tracker, has_expired: bool) -> Step {
        let Pending { blocker, blocker_uid, reason, write } = pending;
        match reply {
            Reply::Object(found) | Reply::Malformed(found) => {
                if blocker_uid.is_empty() || found.uid == blocker_uid {
                    return self.wait(Some(blocker), reason);
                }
            }
            // A single 404 can be wrong (kubernetes#98471), so the watch must agree.
            Reply::NotFound { proof: true } if !tracker.lacks(&blocker) => {
                return Step::retry(format!("no watch has confirmed that {blocker} does not exist"));
            }
            Reply::NotFound { proof: true } => {}
            reply => {
                let target = blocker.target(self.controller.blocker_resource());
                return Step::retry(format!("{target}: {}", Reply::describe(Some(reply))));
            }
        }
        if has_expired { Step::retry(TOO_SLOW) } else { write }
    }

    fn wait(&self, blocker: Option<Key>, reason: String) -> Step {
        Step::Done(Outcome::Finished(vec![Wait { object: self.key.clone(), blocker, reason }]))
    }
}
