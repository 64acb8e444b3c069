//! Which volumes a deletion puts at stake.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_volumes::managed_reason;
use gc_volumes::{Volume, placeholder_reason};
use serde_json::Value;

use crate::record::Record;

/// A volume that the trash keeps for longer than this is safe while the user chooses a deletion.
const CHOICE_S: i64 = 120;
/// The same for the time of a restore.
const RESTORE_S: i64 = 3_600;

/// The UIDs of the claims and volumes of a deletion.
pub struct Storage<'a>(BTreeSet<&'a str>);

impl<'a> Storage<'a> {
    /// `None` if there is neither a claim nor a volume among `members`.
    pub fn among(members: &[&'a Record]) -> Option<Storage<'a>> {
        let uids: BTreeSet<&str> = members.iter().filter(|it| holds_data(it)).map(|it| &*it.uid).collect();
        (!uids.is_empty()).then_some(Storage(uids))
    }

    /// Whether a live volume is one of these, or belongs to one of these claims.
    pub fn has(&self, volume: &Value) -> bool {
        let volume = Volume::new(volume);
        self.0.contains(volume.uid) || volume.claim_uid().is_some_and(|claim| self.0.contains(claim))
    }
}

fn holds_data(record: &Record) -> bool {
    (record.is_core("PersistentVolumeClaim") || record.is_core("PersistentVolume")) && !record.is_routine
}

/// Whether a live volume has to be retained before the user has said whether it is needed.
pub(crate) fn needs_retain_before_choice(volume: &Volume<'_>, now_s: i64) -> bool {
    volume.is_at_risk(now_s, CHOICE_S)
}

/// Whether a live volume has to be retained now, or its data may be gone before a restore has bound it.
pub fn needs_retain_for_restore(volume: &Volume<'_>, now_s: i64) -> bool {
    // A terminating volume cannot be bound. With Retain, the object goes without its disk, and can be created again.
    let is_unusable = volume.is_terminating() && volume.policy.destroys_data();
    is_unusable || volume.is_at_risk(now_s, RESTORE_S)
}

/// Why the data of a live volume may not outlive its claim. `None` if it does.
pub fn danger(volume: &Value, now_s: i64) -> Option<String> {
    if needs_retain_for_restore(&Volume::new(volume), now_s) {
        return Some("its reclaim policy destroys the data".into());
    }
    let is_changed = Volume::new(volume).retained_from().is_some();
    placeholder_reason(volume)
        .map(String::from)
        .or_else(|| managed_reason(volume, &[]).filter(|_| is_changed))
}

/// The disks that may belong to an accident, and that its restore lacks.
pub struct LeftOut<'a> {
    /// Those that the command has retained.
    pub retained: Vec<Volume<'a>>,
    /// Those that went into the trash at the time of the deletion.
    pub kept: Vec<Volume<'a>>,
}

impl<'a> LeftOut<'a> {
    /// `needed` are the objects that are restored. `is_time_of_deletion` gets seconds since the Unix epoch.
    pub fn find(
        needed: &[&Record],
        retained: &[&'a Value],
        kept: &'a [Value],
        is_time_of_deletion: impl Fn(i64) -> bool,
    ) -> LeftOut<'a> {
        let storage = Storage::among(needed);
        let is_left = |object: &&Value| !storage.as_ref().is_some_and(|storage| storage.has(object));
        let retained: Vec<Volume<'_>> = retained.iter().copied().filter(is_left).map(Volume::new).collect();
        let mut kept: Vec<Volume<'_>> = kept.iter().filter(is_left).map(Volume::new).collect();
        kept.retain(|volume| volume.record.is_some_and(|record| is_time_of_deletion(record.since_s)));
        kept.retain(|volume| retained.iter().all(|other| other.uid != volume.uid));
        LeftOut { retained, kept }
    }
}

/// What has to happen before a terminating claim or volume can go, so that it can be created again.
#[derive(Debug, PartialEq, Eq)]
pub enum Release {
    /// Its claim is gone, or is handled as a member of the deletion.
    Nothing,
    /// The pods of the claim must go on running, because of this [`danger`].
    NotYet(String),
    /// The pods of the claim may be stopped.
    StopPods {
        /// Whether only the volume was deleted, so that the user has to delete the claim too.
        needs_deletion: bool,
    },
}

impl Release {
    /// `record` is the whole `volume`, or its claim. `claim` is the object that has the name of that claim now.
    pub fn decide(
        record: &Record,
        volume: &Value,
        claim: &Value,
        members: &[&Record],
        now_s: i64,
    ) -> Release {
        let Some(uid) = Volume::new(volume).claim_uid().filter(|uid| *uid == claim.uid()) else {
            return Release::Nothing;
        };
        if record.uid != uid && members.iter().any(|member| member.uid == uid) {
            return Release::Nothing;
        }
        match danger(volume, now_s) {
            Some(danger) => Release::NotYet(danger),
            None => Release::StopPods { needs_deletion: !claim.is_terminating() },
        }
    }
}

/// The `pods` of a claim that the deletion of `members` does not stop by itself.
pub fn surviving_pods(mut pods: Vec<Value>, members: &[&Record]) -> Vec<Value> {
    pods.retain(|pod| members.iter().all(|member| member.uid != pod.uid()));
    pods
}

/// The live objects that go while a claim is released, and that nothing would make again. They must be saved before the
/// user is told to delete anything.
pub fn companions(volume: &Value, claim: &Value, pods: &[Value]) -> Vec<Value> {
    // Otherwise nothing would name the disk any more.
    let volume = Some(volume).filter(|volume| volume.is_terminating());
    let claim = Some(claim).filter(|claim| !claim.is_terminating());
    let bare_pods = pods.iter().filter(|pod| pod.controller().is_none());
    volume.into_iter().chain(claim).chain(bare_pods).cloned().collect()
}
