//! Tells people which storage classes are kept. Each instance does, also a standby.

use std::ops::ControlFlow;
use std::sync::Arc;

use gc_client::{Fields, MetaRef, ReflectorOptions, WatchEvent};
use gc_controllers::{Watch, update_status};
use gc_retain::{ClassReport, Survey};
use gc_threads::{ThreadError, lock};
use gc_volumes::Volume;
use log::{Level, log};
use serde_json::{Value, json};

use super::RetentionController;
use super::watches::{field, watched_volume};

/// The survey, and what was reported of it.
#[derive(Debug, Default)]
pub(crate) struct ClassSurvey {
    survey: Survey,
    /// Half of a list would give wrong reports.
    are_volumes_listed: bool,
    are_classes_listed: bool,
    has_changed: bool,
    reported: Vec<ClassReport>,
}

impl ClassSurvey {
    pub(crate) fn observe_volume(&mut self, event: &WatchEvent<MetaRef<'_>>) {
        match event {
            WatchEvent::ListStarted => {
                self.survey.clear_volumes();
                self.are_volumes_listed = false;
            }
            WatchEvent::Listed(volume) | WatchEvent::Applied(volume) => {
                self.survey.add_volume(&Volume::new(&watched_volume(volume)));
            }
            WatchEvent::Deleted(volume) => self.survey.remove_volume(volume.name),
            WatchEvent::ListDone(_) => self.are_volumes_listed = true,
            _ => return,
        }
        self.has_changed = true;
    }

    fn observe_class(&mut self, event: &WatchEvent<MetaRef<'_>>) {
        match event {
            WatchEvent::ListStarted => {
                self.survey.clear_classes();
                self.are_classes_listed = false;
            }
            WatchEvent::Listed(class) | WatchEvent::Applied(class) => {
                self.survey.add_class(watched_class(class));
            }
            WatchEvent::Deleted(class) => self.survey.remove_class(class.name),
            // Without the permission to list classes, the volumes still show most of it.
            WatchEvent::ListDone(_) | WatchEvent::Failed(_) => self.are_classes_listed = true,
            _ => return,
        }
        self.has_changed = true;
    }
}

impl RetentionController {
    pub(crate) fn watch_classes(self: &Arc<Self>) -> Result<Watch, ThreadError> {
        let options = ReflectorOptions {
            fields: Fields::new(CLASS_FIELDS.map(<[&str]>::to_vec)).ok(),
            ..ReflectorOptions::default()
        };
        let this = Arc::clone(self);
        Watch::start(&self.context.client, &self.classes, options, move |event| {
            update_status(&this.classes_status, &this.classes, &event);
            lock(&this.survey).observe_class(&event);
            ControlFlow::Continue(())
        })
    }

    /// Logs what has changed, and updates `/status` and the metric.
    pub(crate) fn report_classes(&self) {
        let mut state = lock(&self.survey);
        if !(state.has_changed && state.are_volumes_listed && state.are_classes_listed) {
            return;
        }
        state.has_changed = false;
        let reports = state.survey.reports(&self.settings);
        if reports == state.reported {
            return;
        }
        for report in &reports {
            let is_known =
                state.reported.iter().any(|it| it.name == report.name && it.message == report.message);
            if !is_known {
                let level = if report.is_warning { Level::Warn } else { Level::Info };
                log!(level, "storage class {}: {}", report.name, report.message);
            }
        }
        self.reported.set_no_longer_kept(reports.iter().map(|it| (it.name.as_str(), it.no_longer_kept)));
        let mut status = self.reported.status();
        status.clear_classes();
        for report in &reports {
            status.add_class(&report.name, report.is_kept, &report.message);
        }
        state.reported = reports;
    }
}

/// The fields of [`watched_class`], in its order.
const CLASS_FIELDS: [&[&str]; 4] =
    [&["metadata", "creationTimestamp"], &["provisioner"], &["parameters"], &["reclaimPolicy"]];

fn watched_class(class: &MetaRef<'_>) -> Value {
    json!({
        "metadata": {"name": class.name, "creationTimestamp": field(class, 0)},
        "provisioner": field(class, 1),
        "parameters": field(class, 2),
        "reclaimPolicy": field(class, 3),
    })
}
