//! What `--keep-volumes-for` adds to `/metrics` and `/status`.

use std::sync::{Mutex, MutexGuard};

use gc_telemetry::reporter::{Reporter, Sections};
use gc_threads::lock;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use crate::status::VolumeReports;

/// The metrics and the status of the controller. All metrics are 0 if it does not run.
#[derive(Debug, Default)]
pub struct RetentionReport {
    /// The volumes that are kept without a claim.
    pub(crate) kept_volumes: Gauge,
    /// Their capacity.
    pub(crate) kept_bytes: Gauge,
    /// The volumes whose time was over.
    pub(crate) freed_volumes: Counter,
    /// 1 if the admission policy is not known to stop the release of marked volumes.
    pub(crate) volumes_not_kept: Gauge,
    no_longer_kept: Family<[(&'static str, String); 1], Gauge>,
    status: Mutex<VolumeReports>,
}

impl RetentionReport {
    /// Sets, for each storage class, how many volumes have lost their mark for lack of evidence.
    pub fn set_no_longer_kept<'a>(&self, counts: impl Iterator<Item = (&'a str, usize)>) {
        self.no_longer_kept.clear();
        for (class, count) in counts.filter(|(_, count)| 0 < *count) {
            self.no_longer_kept.get_or_create(&[("storage_class", class.to_owned())]).set(count as i64);
        }
    }

    /// Locks what `/status` says about the volumes.
    pub(crate) fn status(&self) -> MutexGuard<'_, VolumeReports> {
        lock(&self.status)
    }
}

impl Reporter for RetentionReport {
    fn register_metrics(&self, registry: &mut Registry) {
        let help = "Kept volumes that were released to be destroyed";
        registry.register("gc_freed_volumes", help, self.freed_volumes.clone());
        let help = "Bound volumes that have lost their mark because a later volume may get their storage";
        registry.register("gc_volumes_no_longer_kept", help, self.no_longer_kept.clone());
        let help = "Volumes without a claim that --keep-volumes-for keeps";
        registry.register("gc_kept_volumes", help, self.kept_volumes.clone());
        let help = "The capacity of the volumes in gc_kept_volumes";
        registry.register("gc_kept_volume_bytes", help, self.kept_bytes.clone());
        let help = "1 if the admission policy of --keep-volumes-for does not work";
        registry.register("gc_volumes_not_kept", help, self.volumes_not_kept.clone());
    }

    fn add_status(&self, sections: &mut Sections, _limit: usize) {
        self.status().add_to(sections);
    }
}
