//! Finds the very write that began a deletion, by lists at earlier versions.

use gc_api::ObjectExt;
use gc_undo::search::first_version;
use gc_undo::{Gap, Record, is_being_deleted};
use serde_json::Value;

use crate::server::{LISTS_MAX, Past, Place, in_parallel};

impl Past {
    /// Finds the write that began the deletion of each record, and the object just before it. A record stays inexact if
    /// that has expired or cannot be read.
    pub(crate) fn pinpoint(&self, records: Vec<&mut Record>) {
        in_parallel(records, LISTS_MAX, |record| {
            let original = record.clone();
            let Some(place) = self.place_of(&original) else { return };
            let _ = self.find_beginning(place, record);
            if record.is_core("PersistentVolume") {
                let _ = self.find_last_state(place, record);
            }
        });
    }

    fn find_beginning(&self, place: Place<'_>, record: &mut Record) -> Result<(), Gap> {
        let Some(deleted_by) = record.deleted_by else { return Ok(()) };
        let was_seen_intact = record.intact_at.is_some();
        let low = record.intact_at.map_or_else(|| self.oldest(), |version| version + 1);
        first_version::<Gap>(low, deleted_by, |version| {
            let Some(object) = self.object_at(place, version, &record.uid)? else {
                // If it was only seen terminating, it did not exist yet.
                if was_seen_intact {
                    record.observe_absence(version);
                }
                return Ok(was_seen_intact);
            };
            record.observe(&object, version);
            if !is_being_deleted(&object) {
                record.set_object(&object);
            }
            Ok(is_being_deleted(&object))
        })?;
        Ok(())
    }

    /// A volume can be retained while it is terminating.
    fn find_last_state(&self, place: Place<'_>, record: &mut Record) -> Result<(), Gap> {
        let Some((deleted_by, gone_by)) = record.deleted_by.zip(record.gone_by) else { return Ok(()) };
        first_version::<Gap>(deleted_by, gone_by, |version| {
            let object = self.object_at(place, version, &record.uid)?;
            if let Some(object) = &object {
                record.set_object(object);
            }
            Ok(object.is_none())
        })?;
        Ok(())
    }

    fn object_at(&self, place: Place<'_>, version: u64, uid: &str) -> Result<Option<Value>, Gap> {
        let mut objects = Vec::new();
        self.list(place, Some(version), false, &mut |object| objects.push(object))?;
        Ok(objects.into_iter().find(|object| object.uid() == uid))
    }
}
