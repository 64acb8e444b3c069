//! How much memory the TTL engine uses for each waiting job.

use gc_api::{Field, MetaRef};
use gc_ttl::{Engine, Limits, Profile};
use serde_json::json;
use std::sync::Arc;

/// The documentation of `Engine` promises about 200 bytes per job, and up to 300 just after its tables have grown.
#[test]
fn t2_waiting_job_takes_200_bytes() {
    for (jobs, bytes_per_job_max) in [(12_500, 200), (16_875, 300)] {
        let mut engine = Engine::new(Arc::new(Profile::batch_job()), Limits::default());
        let used = allocation_counter::measure(|| observe(&mut engine, jobs));
        let per_job = used.bytes_current / jobs;
        assert!((50..=bytes_per_job_max).contains(&per_job), "{per_job} bytes a job of {jobs}");
        let freed = allocation_counter::measure(|| engine.stop());
        assert!(freed.bytes_current < -(used.bytes_current * 9 / 10), "{} given back", freed.bytes_current);
    }
}

/// Adds finished jobs with names as long as those that a CronJob creates.
fn observe(engine: &mut Engine, jobs: i64) {
    let conditions =
        json!([{"type": "Complete", "status": "True", "lastTransitionTime": "2026-01-01T12:00:00Z"}]);
    for n in 0..jobs {
        let meta = MetaRef {
            namespace: &format!("namespace-{}", n % 100),
            name: &format!("nightly-report-{n:08}"),
            uid: &format!("a3f8c1d2-0000-4000-8000-{n:012x}"),
            fields: &[Field::Value(conditions.clone()), Field::Value(json!(3_600 + n))],
            ..MetaRef::default()
        };
        engine.observe(1_767_268_800_000, &meta, &mut Vec::new());
    }
}
