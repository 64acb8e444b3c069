//! Helpers to register metrics.

use prometheus_client::registry::{Metric, Registry};

/// The names and values of labels.
pub(super) type Labels<const N: usize> = [(&'static str, String); N];

/// Adds a metric to the registry, and returns it.
pub(super) fn register<M: Metric + Clone>(registry: &mut Registry, name: &str, help: &str, metric: M) -> M {
    registry.register(name, help, metric.clone());
    metric
}
