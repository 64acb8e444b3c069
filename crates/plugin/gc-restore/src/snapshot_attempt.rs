//! Takes the snapshot of one disk at a safe point, or continues with that of an interrupted run.

use std::time::Duration;

use gc_api::ObjectExt;
use gc_api::json::items;
use gc_fence::rescue;
use gc_loss::volume::Volume;
use serde_json::Value;

use crate::key::{CLAIM, Key, SNAPSHOT_CONTENT, VOLUME};
use crate::live::RequestError;
use crate::object::set;
use crate::snapshots::{BESIDE_EMPTY, GROUP, can_continue, content_patch, is_cut, safe_point};

/// The snapshot controller also reports errors that its next attempt clears, such as conflicts.
const ERROR_PATIENCE: Duration = Duration::from_secs(15);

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
    Passing(String),
    /// The snapshot's status has this error.
    Reported(String),
    Final(String),
}

impl From<RequestError> for Obstacle {
    fn from(RequestError { code, message }: RequestError) -> Obstacle {
        if matches!(code, 400 | 401 | 403 | 422) {
            Obstacle::Final(message)
        } else {
            Obstacle::Passing(message)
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
    is_beside_empty_disk: bool,
    awaited: Awaited,
    live_claim: Value,
    /// Null until it is created or found.
    snapshot: Value,
    /// Since when the snapshot has shown an error without a break.
    failing_since: Option<Duration>,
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
            is_beside_empty_disk: false,
            awaited: Awaited::Claim,
            live_claim: Value::Null,
            snapshot: Value::Null,
            failing_since: None,
        }
    }

    /// Records on the snapshot whether the application also gets an empty disk, which it can copy over this one.
    #[must_use]
    pub fn beside_empty_disk(self, is_beside_empty_disk: bool) -> SnapshotAttempt {
        SnapshotAttempt { is_beside_empty_disk, ..self }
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
            Err(Obstacle::Reported(cause)) => {
                let since = *self.failing_since.get_or_insert(now);
                let has_time = now < self.timeout.min(since + ERROR_PATIENCE);
                if has_time { SnapshotStep::Wait } else { SnapshotStep::Done(Err(cause)) }
            }
            Err(Obstacle::Passing(cause) | Obstacle::Final(cause)) => SnapshotStep::Done(Err(cause)),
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
                Err(Obstacle::Final("the server has not stored the policy Retain of its volume".into()))
            }
            (Awaited::RetainedVolume, Err(error)) if !matches!(error.code, 404 | 409) => {
                Err(Obstacle::Final(format!("cannot retain its volume: {}", error.message)))
            }
            (Awaited::Volume | Awaited::RetainedVolume, volume) => {
                volume?;
                Ok(self.ask(Awaited::EarlierSnapshots, SnapshotStep::List(self.snapshot_key())))
            }
            (Awaited::EarlierSnapshots, earlier) => Ok(self.continue_or_create(&earlier.unwrap_or_default())),
            (Awaited::NewSnapshot, created) => {
                // The name is generated, so a second request could take a second snapshot.
                self.snapshot = created.map_err(|error| Obstacle::Final(error.message))?;
                Ok(self.begin_round())
            }
            (Awaited::Snapshot, snapshot) => self.check_snapshot(snapshot?),
            (awaited, Ok(content)) => match content_patch(&content, &self.snapshot) {
                None => self.conclude(Ok(())),
                Some(patch) if awaited == Awaited::Content => {
                    let key = Key::new(SNAPSHOT_CONTENT, "", content.name());
                    Ok(self.ask(Awaited::RetainedContent, SnapshotStep::Patch(key, patch)))
                }
                Some(_) => {
                    let cause = "the server has not stored the policy Retain of its content";
                    self.conclude(Err(Obstacle::Final(cause.into())))
                }
            },
            (Awaited::Content | Awaited::RetainedContent, Err(error)) => self.conclude(Err(error.into())),
        }
    }

    fn check_claim(&mut self, claim: Value) -> Result<SnapshotStep, Obstacle> {
        if claim.is_terminating() || claim["status"]["phase"] != "Bound" {
            return Err(Obstacle::Passing("the claim is not bound, or is terminating".into()));
        }
        if claim["spec"]["volumeName"] != self.volume.name {
            return Err(Obstacle::Final("the claim has another volume".into()));
        }
        self.live_claim = claim;
        Ok(self.ask(Awaited::Volume, SnapshotStep::Read(self.volume.clone())))
    }

    fn continue_or_create(&mut self, earlier: &Value) -> SnapshotStep {
        // Without its mark, `undo --finish` would not know that the snapshot may be the last copy.
        let mut marked = items(earlier)
            .iter()
            .filter(|it| !self.is_beside_empty_disk || it.annotation(BESIDE_EMPTY).is_some());
        if let Some(snapshot) = marked.find(|it| can_continue(it, &self.live_claim, &self.receiver_uid)) {
            self.snapshot = snapshot.clone();
            return self.begin_round();
        }
        let mut body = safe_point(&self.live_claim, &self.class, &self.receiver_uid);
        if self.is_beside_empty_disk {
            set(&mut body, &["metadata", "annotations", BESIDE_EMPTY], "true");
        }
        self.ask(Awaited::NewSnapshot, SnapshotStep::Create(self.snapshot_key(), body))
    }

    /// The content is retained before it is ready, because the user may not wait for that.
    fn check_snapshot(&mut self, snapshot: Value) -> Result<SnapshotStep, Obstacle> {
        if snapshot.name() != self.snapshot.name() {
            return Err(Obstacle::Passing("the response is not the snapshot".into()));
        }
        self.snapshot = snapshot;
        match self.snapshot["status"]["boundVolumeSnapshotContentName"].as_str() {
            Some(name) => {
                Ok(self.ask(Awaited::Content, SnapshotStep::Read(Key::new(SNAPSHOT_CONTENT, "", name))))
            }
            None => self.conclude(Err(Obstacle::Passing("it has no content".into()))),
        }
    }

    /// Ends a round. `retained` says whether the content is.
    fn conclude(&mut self, retained: Result<(), Obstacle>) -> Result<SnapshotStep, Obstacle> {
        if is_cut(&self.snapshot) {
            return retained.map(|()| SnapshotStep::Done(Ok(())));
        }
        if let Some(error) = self.snapshot["status"]["error"]["message"].as_str() {
            return Err(Obstacle::Reported(error.into()));
        }
        self.failing_since = None;
        Err(Obstacle::Passing("it was not ready within --timeout".into()))
    }

    fn ask(&mut self, awaited: Awaited, request: SnapshotStep) -> SnapshotStep {
        self.awaited = awaited;
        request
    }

    /// The name is empty as long as there is no snapshot.
    fn snapshot_key(&self) -> Key {
        Key::new((GROUP, "VolumeSnapshot"), &self.claim.namespace, self.snapshot.name())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_an_error_that_lasts_ends_the_wait() {
        let mut attempt =
            SnapshotAttempt::new("shop", "data", "disk", Value::Null, "", Duration::from_secs(120));
        attempt.snapshot = json!({"metadata": {"name": "copy"}});
        let mut round = |seconds, error: Option<&str>| {
            attempt.begin_round();
            let snapshot = json!({"metadata": {"name": "copy"}, "status": {"error": {"message": error}}});
            attempt.step(Ok(snapshot), Duration::from_secs(seconds))
        };
        for (seconds, error) in
            [(0, Some("conflict")), (1, None), (20, Some("conflict")), (34, Some("quota"))]
        {
            assert_eq!(round(seconds, error), SnapshotStep::Wait);
        }
        assert_eq!(round(35, Some("quota")), SnapshotStep::Done(Err("quota".into())));
    }
}
