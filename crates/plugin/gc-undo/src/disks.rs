//! Which volumes a deletion puts at stake.

use std::collections::BTreeSet;

use gc_loss::{Reclaim, managed_reason, placeholder_reason};
use serde_json::Value;

use crate::object::{text, uid_of};
use crate::record::Record;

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

/// Why the data of a live volume may not outlive its claim. `None` if it does.
pub fn danger(volume: &Value) -> Option<String> {
    if Reclaim::of(volume).destroys_data() {
        return Some("its reclaim policy destroys the data".into());
    }
    let is_changed = volume["metadata"]["annotations"][gc_loss::KeptVolume::ANNOTATION].is_string();
    placeholder_reason(volume)
        .map(String::from)
        .or_else(|| managed_reason(volume, &[]).filter(|_| is_changed))
}
