//! Which volumes a deletion puts at stake.

use std::collections::BTreeSet;

use gc_loss::{Reclaim, Reprieve, managed_reason, placeholder_reason};
use serde_json::Value;

use crate::object::{text, uid_of};
use crate::record::Record;

/// A volume that gc-daemon keeps for longer than this is safe for the time of an undo.
const REPRIEVE_MIN_S: i64 = 3_600;

/// The UIDs of the claims and volumes of a deletion.
pub struct Storage<'a>(BTreeSet<&'a str>);

impl<'a> Storage<'a> {
    /// `None` if there is neither a claim nor a volume among `members`.
    pub fn among(members: &[&'a Record]) -> Option<Storage<'a>> {
        let is_storage =
            |it: &&&Record| it.is_core("PersistentVolumeClaim") || it.is_core("PersistentVolume");
        let uids: BTreeSet<&str> =
            members.iter().filter(is_storage).filter(|it| !it.is_routine).map(|it| &*it.uid).collect();
        (!uids.is_empty()).then_some(Storage(uids))
    }

    /// Whether a live volume is one of these, or belongs to one of these claims.
    pub fn has(&self, volume: &Value) -> bool {
        self.0.contains(uid_of(volume)) || self.0.contains(text(&volume["spec"]["claimRef"]["uid"]))
    }
}

/// Whether a live volume has to be retained now, or its data may be gone before a restore has bound it.
pub fn needs_rescue(volume: &Value, now_s: i64) -> bool {
    let lasts = |it: Reprieve| now_s + REPRIEVE_MIN_S < it.countdown_at(volume, now_s).until_s;
    Reclaim::of(volume).destroys_data() && !Reprieve::of(volume).is_some_and(lasts)
}

/// Why the data of a live volume may not outlive its claim. `None` if it does.
pub fn danger(volume: &Value, now_s: i64) -> Option<String> {
    if needs_rescue(volume, now_s) {
        return Some("its reclaim policy destroys the data".into());
    }
    let is_changed = volume["metadata"]["annotations"][gc_loss::KeptVolume::ANNOTATION].is_string();
    placeholder_reason(volume)
        .map(String::from)
        .or_else(|| managed_reason(volume, &[]).filter(|_| is_changed))
}
