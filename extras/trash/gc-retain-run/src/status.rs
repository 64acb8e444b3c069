//! What `/status` says about the volumes of the trash.

use std::collections::BTreeMap;

use gc_telemetry::problems::{Problem, Problems, current_time};
use gc_telemetry::reporter::Sections;
use serde::Serialize;

/// What the controller of `--keep-volumes-for` has found.
#[derive(Debug, Default)]
pub(crate) struct VolumeReports {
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
    pub(crate) fn turn_on(&mut self) {
        self.is_on = true;
    }

    /// Records whether another instance handles the volumes.
    pub(crate) fn set_standby(&mut self, is_standby: bool) {
        self.is_standby = is_standby;
    }

    /// Records why volumes are not kept, or that nothing speaks against it. Returns whether that is news.
    pub(crate) fn set_not_kept(&mut self, reason: Option<String>) -> bool {
        let is_news = self.not_kept != reason;
        self.not_kept = reason;
        is_news
    }

    /// Whether the last check has found that volumes are not kept.
    pub(crate) fn are_not_kept(&self) -> bool {
        self.not_kept.is_some()
    }

    /// Records the problem of a volume. Returns whether it is new.
    pub(crate) fn report(&mut self, volume: &str, message: &str) -> bool {
        let is_new = self.by_volume.get(volume).is_none_or(|problem| problem.message != message);
        if is_new {
            let problem = Problem { since: current_time(), ..Problem::of(&volume, message.into()) };
            self.by_volume.insert(volume.into(), problem);
        }
        is_new
    }

    /// Records that a volume has no problem, or is gone.
    pub(crate) fn clear(&mut self, volume: &str) {
        self.by_volume.remove(volume);
    }

    /// Forgets what [`VolumeReports::add_class`] has recorded.
    pub(crate) fn clear_classes(&mut self) {
        self.classes.clear();
    }

    /// Records whether the volumes of a storage class are kept.
    pub(crate) fn add_class(&mut self, name: &str, is_kept: bool, message: &str) {
        self.classes.push(ClassStatus { name: name.into(), is_kept, message: message.into() });
    }

    /// Adds the section about the trash, if the controller runs.
    pub(crate) fn add_to(&self, sections: &mut Sections) {
        if !self.is_on {
            return;
        }
        let status = TrashStatus {
            volumes_not_kept: self.not_kept.clone().unwrap_or_default(),
            volume_problems: Problems::new(self.by_volume.len(), self.by_volume.values().cloned()),
            is_standby: self.is_standby,
            storage_classes: self.classes.clone(),
        };
        sections.add_field("trash", &status);
        sections.head.extend(self.not_kept.clone());
        for class in &self.classes {
            sections.head.push(format!("storage class {}: {}", class.name, class.message));
        }
        if self.is_standby {
            let advice =
                "ask the leader whether the admission policy works, and which volumes need attention";
            sections.head.push(advice.to_owned());
        } else {
            sections.lists.push(("volumes that need attention", status.volume_problems));
        }
    }
}
