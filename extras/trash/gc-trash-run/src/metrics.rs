//! The metrics of `--trash-dir`.

use gc_telemetry::reporter::Reporter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

/// The metrics of the controller. Both are 0 if it does not run.
#[derive(Debug, Default)]
pub struct TrashMetrics {
    /// The size of the trash.
    pub(crate) bytes: Gauge,
    /// The resources whose deletions are not being recorded.
    pub(crate) unrecorded: Gauge,
}

impl Reporter for TrashMetrics {
    fn register_metrics(&self, registry: &mut Registry) {
        let help = "What the files of --trash-dir count towards its limit";
        registry.register("gc_trash_bytes", help, self.bytes.clone());
        let help = "Resources whose deletions do not reach --trash-dir";
        registry.register("gc_trash_unrecorded_resources", help, self.unrecorded.clone());
    }
}
