//! Which volumes a deletion puts at stake.

use std::collections::BTreeSet;

use gc_loss::volume::Volume;
use gc_loss::{managed_reason, placeholder_reason};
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
pub fn needs_retain_before_choice(volume: &Volume<'_>, now_s: i64) -> bool {
    volume.is_at_risk(now_s, CHOICE_S)
}

/// Whether a live volume has to be retained now, or its data may be gone before a restore has bound it.
pub fn needs_retain_for_restore(volume: &Volume<'_>, now_s: i64) -> bool {
    // A terminating volume cannot be bound. With Retain, the object goes without its disk, and can be created again.
    let is_unusable = volume.is_terminating() && volume.policy.destroys_data();
    is_unusable || volume.is_at_risk(now_s, RESTORE_S)
}

/// Like [`needs_retain_for_restore`], for a whole volume.
#[deprecated(note = "use `needs_retain_for_restore`")]
pub fn needs_rescue(volume: &Value, now_s: i64) -> bool {
    needs_retain_for_restore(&Volume::new(volume), now_s)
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
