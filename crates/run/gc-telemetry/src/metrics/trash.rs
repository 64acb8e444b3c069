//! The metrics of `--keep-volumes-for` and `--trash-dir`.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use super::registry::register;

/// All are 0 without these flags.
#[derive(Debug)]
#[non_exhaustive]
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
}

impl TrashMetrics {
    pub(super) fn register(registry: &mut Registry) -> TrashMetrics {
        let help = "Kept volumes that were released to be destroyed";
        let freed_volumes = register(registry, "gc_freed_volumes", help, Counter::default());
        let mut gauge = |name: &str, help: &str| register(registry, name, help, Gauge::default());
        TrashMetrics {
            kept_volumes: gauge("gc_kept_volumes", "Volumes without a claim that --keep-volumes-for keeps"),
            kept_bytes: gauge("gc_kept_volume_bytes", "The capacity of the volumes in gc_kept_volumes"),
            freed_volumes,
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
