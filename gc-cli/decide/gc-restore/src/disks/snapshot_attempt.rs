//! Takes the snapshot of one disk at a safe point, or continues with that of an interrupted run.

use std::collections::BTreeSet;
use std::time::Duration;

use gc_api::{Error, ObjectExt, Target};
use gc_claims::{Snapshot, VolumeClaim};
use gc_fence::rescue;
use gc_read::Api;
use gc_volumes::Volume;
use serde_json::Value;

use crate::disks::findings::SnapshotFault;
use crate::disks::snapshots::{TAKEN_FOR, can_continue, content_patch, is_cut, safe_point, taken_for};
use crate::key::{CLAIM, Key, SNAPSHOT, SNAPSHOT_CONTENT, VOLUME};

/// The requests of a [`SnapshotAttempt`] that its caller sends. Each write returns the stored object.
#[expect(clippy::missing_errors_doc, reason = "each method returns the error of its request")]
pub trait SnapshotRequests {
    /// The VolumeSnapshots of a namespace. The attempts of one round may share a list.
    fn snapshots_in(&self, namespace: &str) -> Result<Vec<Value>, Error>;
    /// Creates an object in the resource and the namespace of `target`.
    fn create(&self, target: &Target, object: &Value) -> Result<Value, Error>;
    /// Sends a merge patch, which has both preconditions.
    fn patch(&self, target: &Target, patch: &Value) -> Result<Value, Error>;
}

/// Why a disk has no safe point yet.
enum Obstacle {
    Passing(SnapshotFault),
    Final(SnapshotFault),
}

impl From<Error> for Obstacle {
    fn from(error: Error) -> Obstacle {
        match &error {
            Error::Invalid { cause, .. } => Obstacle::Final(SnapshotFault::Request(cause.clone())),
            _ if has_code(&error, &[400, 401, 403, 422]) => {
                Obstacle::Final(SnapshotFault::Request(error.to_string()))
            }
            _ => Obstacle::Passing(SnapshotFault::Request(error.to_string())),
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
    /// `None` until it is created or found.
    snapshot: Option<Value>,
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
            snapshot: None,
            earlier_names: None,
        }
    }

    /// The VolumeSnapshot, once it is created or found.
    pub fn snapshot(&self) -> Option<&Value> {
        self.snapshot.as_ref()
    }

    /// Gets as far as it can without waiting. `now` is the time since the first round.
    ///
    /// Returns `None` if the caller has to call it again after a pause. An error says why the disk is not known to have a
    /// snapshot that lasts.
    pub fn round(
        &mut self,
        api: &Api,
        requests: &dyn SnapshotRequests,
        now: Duration,
    ) -> Option<Result<(), String>> {
        match self.take_snapshot(api, requests) {
            Ok(()) => Some(Ok(())),
            Err(Obstacle::Passing(_)) if now < self.timeout => None,
            Err(Obstacle::Passing(cause) | Obstacle::Final(cause)) => Some(Err(cause.to_string())),
        }
    }

    fn take_snapshot(&mut self, api: &Api, requests: &dyn SnapshotRequests) -> Result<(), Obstacle> {
        if self.snapshot.is_none() {
            let claim = self.bound_claim(api)?;
            // The PV is retained first, because some storage systems destroy the snapshots with it.
            self.retain_volume(api, requests)?;
            // A reply that cannot be parsed is null. The next round then finds the snapshot in the list.
            self.snapshot = Some(self.find_or_create(api, requests, &claim)?).filter(|it| !it.is_null());
        }

        let Some(name) = self.snapshot.as_ref().map(Value::name) else {
            return Err(Obstacle::Passing(SnapshotFault::OtherResponse));
        };
        let snapshot = read(api, &Key::new(SNAPSHOT, &self.claim.namespace, name))?;
        if snapshot.name() != name {
            return Err(Obstacle::Passing(SnapshotFault::OtherResponse));
        }
        let snapshot = self.snapshot.insert(snapshot);

        // The content is retained before the snapshot is cut, because the user may not wait for that.
        let retained = retain_content(api, requests, snapshot);
        if !is_cut(snapshot) {
            // An error stays in the status until the snapshot is ready, so it does not show that waiting is in vain.
            let last_error = Snapshot::new(snapshot).error().map(String::from);
            return Err(Obstacle::Passing(SnapshotFault::NotReady { last_error }));
        }
        retained
    }

    /// Reads the PVC, and checks that it is bound to the rescued PV.
    fn bound_claim(&self, api: &Api) -> Result<Value, Obstacle> {
        let claim = read(api, &self.claim)?;
        if claim.is_terminating() || !VolumeClaim::new(&claim).is_bound() {
            return Err(Obstacle::Passing(SnapshotFault::ClaimNotBound));
        }
        if !VolumeClaim::new(&claim).names(&self.volume.name) {
            return Err(Obstacle::Final(SnapshotFault::OtherVolume));
        }
        Ok(claim)
    }

    fn retain_volume(&self, api: &Api, requests: &dyn SnapshotRequests) -> Result<(), Obstacle> {
        let volume = read(api, &self.volume)?;
        if !rescue::needs_retain(&volume) {
            return Ok(());
        }
        match requests.patch(&api.locate(&self.volume.reference())?, &rescue::retain(&volume)) {
            Ok(stored) if Volume::new(&stored).policy.destroys_data() => {
                Err(Obstacle::Final(SnapshotFault::VolumeNotRetained))
            }
            Ok(_) => Ok(()),
            // The next round reads the PV again.
            Err(error) if has_code(&error, &[404, 409]) => Err(error.into()),
            Err(Error::Invalid { cause, .. }) => Err(Obstacle::Final(SnapshotFault::RetainRefused(cause))),
            Err(error) => Err(Obstacle::Final(SnapshotFault::RetainRefused(error.to_string()))),
        }
    }

    /// Continues with the snapshot of an interrupted run, or of an earlier POST that only seemed to fail.
    fn find_or_create(
        &mut self,
        api: &Api,
        requests: &dyn SnapshotRequests,
        claim: &Value,
    ) -> Result<Value, Obstacle> {
        let listed = match requests.snapshots_in(&self.claim.namespace) {
            // Without the permission, only one POST is sent. A second could take a second snapshot.
            Err(error) if has_code(&error, &[403]) && self.earlier_names.is_none() => Vec::new(),
            listed => listed?,
        };
        let own = listed
            .iter()
            .find(|it| self.has_created(it, claim) || can_continue(it, claim, &self.receiver_uid));
        if let Some(snapshot) = own {
            return Ok(snapshot.clone());
        }
        self.earlier_names = Some(listed.iter().map(|snapshot| snapshot.name().into()).collect());
        let target = api.locate(&Key::new(SNAPSHOT, &self.claim.namespace, "").reference())?;
        Ok(requests.create(&target, &safe_point(claim, &self.class, &self.receiver_uid))?)
    }

    /// Whether a POST of this attempt has created the snapshot, although it seemed to fail.
    fn has_created(&self, snapshot: &Value, claim: &Value) -> bool {
        self.earlier_names.as_ref().is_some_and(|names| !names.contains(snapshot.name()))
            && snapshot.annotation(TAKEN_FOR) == Some(&taken_for(claim, &self.receiver_uid))
    }
}

fn retain_content(api: &Api, requests: &dyn SnapshotRequests, snapshot: &Value) -> Result<(), Obstacle> {
    let Some(name) = Snapshot::new(snapshot).bound_content() else {
        return Err(Obstacle::Passing(SnapshotFault::NoContent));
    };
    let key = Key::new(SNAPSHOT_CONTENT, "", name);
    let Some(patch) = content_patch(&read(api, &key)?, snapshot) else { return Ok(()) };
    let stored = requests.patch(&api.locate(&key.reference())?, &patch)?;
    // A webhook can undo the patch.
    if content_patch(&stored, snapshot).is_some() {
        return Err(Obstacle::Final(SnapshotFault::ContentNotRetained));
    }
    Ok(())
}

fn read(api: &Api, key: &Key) -> Result<Value, Error> {
    let Target { resource, namespace, name } = api.locate(&key.reference())?;
    api.get(&resource, &namespace, &name).needed()
}

fn has_code(error: &Error, codes: &[u16]) -> bool {
    matches!(error, Error::Status(status) if codes.contains(&status.code))
}
