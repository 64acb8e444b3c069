//! What `/status` says about the volumes of the trash.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::problems::{Problem, Problems, current_time};

/// What the controller of `--keep-volumes-for` has found.
#[derive(Debug, Default)]
pub struct VolumeReports {
    is_on: bool,
    is_standby: bool,
    not_kept: Option<String>,
    by_volume: BTreeMap<String, Problem>,
    classes: Vec<ClassStatus>,
}

/// Whether the volumes of a storage class are kept.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ClassStatus {
    pub name: String,
    pub is_kept: bool,
    pub message: String,
}

/// The section `trash` of `/status`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TrashStatus {
    /// Why the volumes of deleted claims are not kept. Empty if no reason is known.
    pub volumes_not_kept: String,
    /// The volumes that need a person.
    pub volume_problems: Problems,
    /// Whether the two fields above say nothing, because only the leader checks the policy and the volumes.
    pub is_standby: bool,
    pub storage_classes: Vec<ClassStatus>,
}

impl VolumeReports {
    /// Gives `/status` its section about the trash.
    pub fn turn_on(&mut self) {
        self.is_on = true;
    }

    /// Records whether another instance handles the volumes.
    pub fn set_standby(&mut self, is_standby: bool) {
        self.is_standby = is_standby;
    }

    /// Records why volumes are not kept, or that nothing speaks against it. Returns whether that is news.
    pub fn set_not_kept(&mut self, reason: Option<String>) -> bool {
        let is_news = self.not_kept != reason;
        self.not_kept = reason;
        is_news
    }

    /// Whether the last check has found that volumes are not kept.
    pub fn are_not_kept(&self) -> bool {
        self.not_kept.is_some()
    }

    /// Records the problem of a volume. Returns whether it is new.
    pub fn report(&mut self, volume: &str, message: &str) -> bool {
        let is_new = self.by_volume.get(volume).is_none_or(|problem| problem.message != message);
        if is_new {
            let problem = Problem { since: current_time(), ..Problem::of(&volume, message.into()) };
            self.by_volume.insert(volume.into(), problem);
        }
        is_new
    }

    /// Records that a volume has no problem, or is gone.
    pub fn clear(&mut self, volume: &str) {
        self.by_volume.remove(volume);
    }

    /// Forgets what [`VolumeReports::add_class`] has recorded.
    pub fn clear_classes(&mut self) {
        self.classes.clear();
    }

    /// Records whether the volumes of a storage class are kept.
    pub fn add_class(&mut self, name: &str, is_kept: bool, message: &str) {
        self.classes.push(ClassStatus { name: name.into(), is_kept, message: message.into() });
    }

    pub(crate) fn status(&self) -> Option<TrashStatus> {
        self.is_on.then(|| TrashStatus {
            volumes_not_kept: self.not_kept.clone().unwrap_or_default(),
            volume_problems: Problems::new(self.by_volume.len(), self.by_volume.values().cloned()),
            is_standby: self.is_standby,
            storage_classes: self.classes.clone(),
        })
    }
}
