//! The metrics of `--keep-volumes-for` and `--trash-dir`.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use super::registry::{Labels, register};

/// All are 0 without these flags.
#[derive(Debug)]
pub struct TrashMetrics {
    /// The volumes that are kept without a claim.
    pub kept_volumes: Gauge,
    /// Their capacity.
    pub kept_bytes: Gauge,
    /// The volumes whose time was over.
    pub freed_volumes: Counter,
    /// 1 if the admission policy is not known to stop the release of marked volumes.
    pub volumes_not_kept: Gauge,
    /// The size of the trash.
    pub bytes: Gauge,
    /// The resources whose deletions are not being recorded.
    pub unrecorded: Gauge,
    no_longer_kept: Family<Labels<1>, Gauge>,
}

impl TrashMetrics {
    /// Sets, for each storage class, how many volumes have lost their mark for lack of evidence.
    pub fn set_no_longer_kept<'a>(&self, counts: impl Iterator<Item = (&'a str, usize)>) {
        self.no_longer_kept.clear();
        for (class, count) in counts.filter(|(_, count)| 0 < *count) {
            self.no_longer_kept.get_or_create(&[("storage_class", class.to_owned())]).set(count as i64);
        }
    }

    pub(super) fn register(registry: &mut Registry) -> TrashMetrics {
        let help = "Kept volumes that were released to be destroyed";
        let freed_volumes = register(registry, "gc_freed_volumes", help, Counter::default());
        let help = "Bound volumes that have lost their mark because a later volume may get their storage";
        let no_longer_kept = register(registry, "gc_volumes_no_longer_kept", help, Family::default());
        let mut gauge = |name: &str, help: &str| register(registry, name, help, Gauge::default());
        TrashMetrics {
            kept_volumes: gauge("gc_kept_volumes", "Volumes without a claim that --keep-volumes-for keeps"),
            kept_bytes: gauge("gc_kept_volume_bytes", "The capacity of the volumes in gc_kept_volumes"),
            freed_volumes,
            no_longer_kept,
            volumes_not_kept: gauge(
                "gc_volumes_not_kept",
                "1 if the admission policy of --keep-volumes-for does not work",
            ),
            bytes: gauge("gc_trash_bytes", "What the files of --trash-dir count towards its limit"),
            unrecorded: gauge(
                "gc_trash_unrecorded_resources",
                "Resources whose deletions do not reach --trash-dir",
            ),
        }
    }
}
