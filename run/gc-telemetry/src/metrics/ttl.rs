//! The metrics of the TTL controllers. The label `profile` is the name of a profile, such as `jobs.batch`.

use gc_core::ttl::Profile;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

use super::registry::{Labels, register};

/// The metrics of the TTL controllers. A profile appears in them when its controller starts.
#[derive(Clone, Debug)]
pub struct TtlMetrics {
    /// The deletion delay histogram that kube-controller-manager also exports. It has no labels and covers only
    /// `batch/v1` Jobs.
    batch_job_lateness: Family<Labels<0>, Histogram>,
    lateness: Family<Labels<1>, Histogram>,
    outcomes: Family<Labels<2>, Counter>,
    jobs: Family<Labels<2>, Gauge>,
}

/// Histograms with the buckets of kube-controller-manager: 14 bounds, from 0.1 s to 819 s.
fn lateness_histograms<const N: usize>() -> Family<Labels<N>, Histogram> {
    Family::new_with_constructor(|| Histogram::new(exponential_buckets(0.1, 2.0, 14)))
}

impl TtlMetrics {
    pub(crate) fn register(registry: &mut Registry) -> TtlMetrics {
        let name = "ttl_after_finished_controller_job_deletion_duration_seconds";
        let help = "The time it took to delete the job since it became eligible for deletion";
        let batch_job_lateness = register(registry, name, help, lateness_histograms());
        let help = "The time it took to delete an object since its TTL had expired, by profile";
        let lateness = register(registry, "gc_ttl_deletion_duration_seconds", help, lateness_histograms());
        let help = "How attempts at objects whose TTL had expired ended, by profile and outcome";
        let outcomes = register(registry, "gc_ttl_attempts", help, Family::default());
        let help = "Finished objects that wait for their TTL, by profile and state; a second old at most";
        let jobs = register(registry, "gc_ttl_jobs", help, Family::default());
        TtlMetrics { batch_job_lateness, lateness, outcomes, jobs }
    }

    /// Initializes the time series of a profile to zero.
    pub fn begin(&self, profile: &str) {
        if profile == Profile::batch_job().name() {
            drop(self.batch_job_lateness.get_or_create(&[]));
        }
        drop(self.lateness.get_or_create(&[("profile", profile.into())]));
        for outcome in ["deleted", "refused"] {
            drop(self.outcomes.get_or_create(&[("profile", profile.into()), ("outcome", outcome.into())]));
        }
    }

    /// Counts a finished attempt under its outcome.
    pub fn outcome(&self, profile: &str, outcome: &'static str) {
        self.outcomes.get_or_create(&[("profile", profile.into()), ("outcome", outcome.into())]).inc();
    }

    /// Records how long after the end of its TTL an object was deleted.
    pub fn late(&self, profile: &str, lateness_ms: i64) {
        let seconds = lateness_ms as f64 / 1e3;
        if profile == Profile::batch_job().name() {
            self.batch_job_lateness.get_or_create(&[]).observe(seconds);
        }
        self.lateness.get_or_create(&[("profile", profile.into())]).observe(seconds);
    }

    /// Sets the number of objects in each state.
    pub fn jobs(&self, profile: &str, counts: [(&str, i64); 5]) {
        for (state, count) in counts {
            self.jobs.get_or_create(&[("profile", profile.into()), ("state", state.into())]).set(count);
        }
    }
}
