//! Takes the snapshot of one disk at a safe point, or continues with that of an interrupted run.

use std::collections::BTreeSet;
use std::time::Duration;

use gc_api::ObjectExt;
use gc_api::json::items;
use gc_claims::{Snapshot, VolumeClaim};
use gc_fence::rescue;
use gc_volumes::Volume;
use serde_json::Value;

use crate::disks::findings::SnapshotFault;
use crate::disks::snapshots::{TAKEN_FOR, can_continue, content_patch, is_cut, safe_point, taken_for};
use crate::key::{CLAIM, Key, SNAPSHOT, SNAPSHOT_CONTENT, VOLUME};
use crate::live::cluster::RequestError;

/// What the caller does next. It passes the reply of a request to [`SnapshotAttempt::step`].
#[derive(Debug, PartialEq, Eq)]
pub enum SnapshotStep {
    /// Reads this object.
    Read(Key),
    /// Lists this kind in this namespace. The reply is an array.
    List(Key),
    /// Creates an object of this kind in this namespace.
    Create(Key, Value),
    /// Sends a merge patch, which has both preconditions.
    Patch(Key, Value),
    /// Calls [`SnapshotAttempt::begin_round`] after a pause.
    Wait,
    /// Stops. The error says why the disk is not known to have a snapshot that lasts.
    Done(Result<(), String>),
}

/// The reply that is due. The volume is retained first, because some storage systems destroy the snapshots with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Awaited {
    Claim,
    Volume,
    RetainedVolume,
    EarlierSnapshots,
    NewSnapshot,
    Snapshot,
    Content,
    RetainedContent,
}

/// Why a disk has no safe point yet.
enum Obstacle {
    Passing(SnapshotFault),
    Final(SnapshotFault),
}

impl From<RequestError> for Obstacle {
    fn from(RequestError { code, message }: RequestError) -> Obstacle {
        if matches!(code, 400 | 401 | 403 | 422) {
            Obstacle::Final(SnapshotFault::Request(message))
        } else {
            Obstacle::Passing(SnapshotFault::Request(message))
        }
    }
}

/// The snapshot of one disk.
#[derive(Debug)]
pub struct SnapshotAttempt {
    claim: Key,
    volume: Key,
    class: Value,
    receiver_uid: String,
    timeout: Duration,
    awaited: Awaited,
    live_claim: Value,
    /// Null until it is created or found.
    snapshot: Value,
    /// The names of the snapshots that existed before the first POST. `None` until then.
    earlier_names: Option<BTreeSet<String>>,
}

impl SnapshotAttempt {
    /// `class` is the whole VolumeSnapshotClass. `receiver_uid` is that of the [`Handover`](crate::Handover); if it is
    /// empty, no earlier snapshot will do.
    pub fn new(
        namespace: &str,
        claim: &str,
        volume: &str,
        class: Value,
        receiver_uid: &str,
        timeout: Duration,
    ) -> SnapshotAttempt {
        SnapshotAttempt {
            claim: Key::new(CLAIM, namespace, claim),
            volume: Key::new(VOLUME, "", volume),
            class,
            receiver_uid: receiver_uid.into(),
            timeout,
            awaited: Awaited::Claim,
            live_claim: Value::Null,
            snapshot: Value::Null,
            earlier_names: None,
        }
    }

    /// The VolumeSnapshot, once it is created or found.
    pub fn snapshot(&self) -> Option<&Value> {
        Some(&self.snapshot).filter(|snapshot| !snapshot.is_null())
    }

    /// The first step, and that after each [`SnapshotStep::Wait`].
    pub fn begin_round(&mut self) -> SnapshotStep {
        if self.snapshot.is_null() {
            self.ask(Awaited::Claim, SnapshotStep::Read(self.claim.clone()))
        } else {
            self.ask(Awaited::Snapshot, SnapshotStep::Read(self.snapshot_key()))
        }
    }

    /// `now` is the time since the first step.
    pub fn step(&mut self, reply: Result<Value, RequestError>, now: Duration) -> SnapshotStep {
        match self.advance(reply) {
            Ok(step) => step,
            Err(Obstacle::Passing(_)) if now < self.timeout => SnapshotStep::Wait,
            Err(Obstacle::Passing(cause) | Obstacle::Final(cause)) => {
                SnapshotStep::Done(Err(cause.to_string()))
            }
        }
    }

    fn advance(&mut self, reply: Result<Value, RequestError>) -> Result<SnapshotStep, Obstacle> {
        match (self.awaited, reply) {
            (Awaited::Claim, claim) => self.check_claim(claim?),
            (Awaited::Volume, Ok(volume)) if rescue::needs_retain(&volume) => {
                let patch = SnapshotStep::Patch(self.volume.clone(), rescue::retain(&volume));
                Ok(self.ask(Awaited::RetainedVolume, patch))
            }
            (Awaited::RetainedVolume, Ok(volume)) if Volume::new(&volume).policy.destroys_data() => {
                Err(Obstacle::Final(SnapshotFault::VolumeNotRetained))
            }
            (Awaited::RetainedVolume, Err(error)) if !matches!(error.code, 404 | 409) => {
                Err(Obstacle::Final(SnapshotFault::RetainRefused(error.message)))
            }
            (Awaited::Volume | Awaited::RetainedVolume, volume) => {
                volume?;
                Ok(self.ask(Awaited::EarlierSnapshots, SnapshotStep::List(self.snapshot_key())))
            }
            // Without the permission, a second POST could take a second snapshot.
            (Awaited::EarlierSnapshots, Err(error)) if error.code == 403 && self.earlier_names.is_none() => {
                Ok(self.continue_or_create(&[]))
            }
            (Awaited::EarlierSnapshots, listed) => Ok(self.continue_or_create(items(&listed?))),
            (Awaited::NewSnapshot, created) => {
                self.snapshot = created?;
                Ok(self.begin_round())
            }
            (Awaited::Snapshot, snapshot) => self.check_snapshot(snapshot?),
            (awaited, Ok(content)) => match content_patch(&content, &self.snapshot) {
                None => self.conclude(Ok(())),
                Some(patch) if awaited == Awaited::Content => {
                    let key = Key::new(SNAPSHOT_CONTENT, "", content.name());
                    Ok(self.ask(Awaited::RetainedContent, SnapshotStep::Patch(key, patch)))
                }
                Some(_) => self.conclude(Err(Obstacle::Final(SnapshotFault::ContentNotRetained))),
            },
            (Awaited::Content | Awaited::RetainedContent, Err(error)) => self.conclude(Err(error.into())),
        }
    }

    fn check_claim(&mut self, claim: Value) -> Result<SnapshotStep, Obstacle> {
        if claim.is_terminating() || !VolumeClaim::new(&claim).is_bound() {
            return Err(Obstacle::Passing(SnapshotFault::ClaimNotBound));
        }
        if !VolumeClaim::new(&claim).names(&self.volume.name) {
            return Err(Obstacle::Final(SnapshotFault::OtherVolume));
        }
        self.live_claim = claim;
        Ok(self.ask(Awaited::Volume, SnapshotStep::Read(self.volume.clone())))
    }

    /// Whether a POST of this attempt has created the snapshot, although it seemed to fail.
    fn has_created(&self, snapshot: &Value) -> bool {
        self.earlier_names.as_ref().is_some_and(|names| !names.contains(snapshot.name()))
            && snapshot.annotation(TAKEN_FOR) == Some(&taken_for(&self.live_claim, &self.receiver_uid))
    }

    fn continue_or_create(&mut self, listed: &[Value]) -> SnapshotStep {
        let own = listed
            .iter()
            .find(|it| self.has_created(it) || can_continue(it, &self.live_claim, &self.receiver_uid));
        if let Some(snapshot) = own {
            self.snapshot = snapshot.clone();
            return self.begin_round();
        }
        self.earlier_names = Some(listed.iter().map(|snapshot| snapshot.name().into()).collect());
        let body = safe_point(&self.live_claim, &self.class, &self.receiver_uid);
        self.ask(Awaited::NewSnapshot, SnapshotStep::Create(self.snapshot_key(), body))
    }

    /// The content is retained before it is ready, because the user may not wait for that.
    fn check_snapshot(&mut self, snapshot: Value) -> Result<SnapshotStep, Obstacle> {
        if snapshot.name() != self.snapshot.name() {
            return Err(Obstacle::Passing(SnapshotFault::OtherResponse));
        }
        self.snapshot = snapshot;
        match Snapshot::new(&self.snapshot).bound_content() {
            Some(name) => {
                Ok(self.ask(Awaited::Content, SnapshotStep::Read(Key::new(SNAPSHOT_CONTENT, "", name))))
            }
            None => self.conclude(Err(Obstacle::Passing(SnapshotFault::NoContent))),
        }
    }

    /// Ends a round. `retained` says whether the content is.
    fn conclude(&mut self, retained: Result<(), Obstacle>) -> Result<SnapshotStep, Obstacle> {
        if is_cut(&self.snapshot) {
            return retained.map(|()| SnapshotStep::Done(Ok(())));
        }
        // An error stays in the status until the snapshot is ready, so it does not show that waiting is in vain.
        let last_error = Snapshot::new(&self.snapshot).error().map(String::from);
        Err(Obstacle::Passing(SnapshotFault::NotReady { last_error }))
    }

    fn ask(&mut self, awaited: Awaited, request: SnapshotStep) -> SnapshotStep {
        self.awaited = awaited;
        request
    }

    /// The name is empty as long as there is no snapshot.
    fn snapshot_key(&self) -> Key {
        Key::new(SNAPSHOT, &self.claim.namespace, self.snapshot.name())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn attempt() -> SnapshotAttempt {
        SnapshotAttempt::new("shop", "data", "disk", Value::Null, "", Duration::from_secs(120))
    }

    #[test]
    fn error_in_the_status_ends_no_wait() {
        let mut attempt = attempt();
        attempt.snapshot = json!({"metadata": {"name": "copy"}, "status": {"error": {"message": "quota"}}});
        let steps = [0, 119, 120].map(|seconds| {
            attempt.begin_round();
            attempt.step(Ok(attempt.snapshot.clone()), Duration::from_secs(seconds))
        });
        assert!(
            matches!(&steps, [SnapshotStep::Wait, SnapshotStep::Wait, SnapshotStep::Done(Err(cause))] if cause.ends_with("quota"))
        );
    }

    /// Plays a round up to the list of snapshots.
    fn after_listing(attempt: &mut SnapshotAttempt, listed: Value) -> SnapshotStep {
        attempt.begin_round();
        attempt
            .step(Ok(json!({"spec": {"volumeName": "disk"}, "status": {"phase": "Bound"}})), Duration::ZERO);
        attempt.step(Ok(json!({"spec": {"persistentVolumeReclaimPolicy": "Retain"}})), Duration::ZERO);
        attempt.step(Ok(listed), Duration::ZERO)
    }

    #[test]
    fn failed_post_is_repeated_unless_it_arrived() {
        let mut attempt = attempt();
        let snapshot = |name| json!({"metadata": {"name": name, "annotations": {TAKEN_FOR: ","}}});
        for code in [429, 504] {
            assert!(matches!(
                after_listing(&mut attempt, json!([snapshot("old")])),
                SnapshotStep::Create(..)
            ));
            assert_eq!(
                attempt.step(Err(RequestError::status(code, String::new())), Duration::ZERO),
                SnapshotStep::Wait
            );
        }
        let step = after_listing(&mut attempt, json!([snapshot("old"), snapshot("new")]));
        assert!(matches!(step, SnapshotStep::Read(key) if key.name == "new"));
    }
}
