//! Measures a steady stream of Jobs that a client deletes without a policy, which for Jobs means Orphan.

use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, bounded, unbounded};
use gc_client::{Method, Reflector, ReflectorOptions, WatchEvent};

use crate::bench::median;
use crate::bench::testbed::Running;
use crate::support::api::Api;
use crate::support::failure::{Doing, Result, ensure};
use crate::support::{kinds, threads};

/// The first Jobs only start the stream, and are not measured.
const WARM_UP_JOBS: usize = 5;
/// The measured Jobs take a little more than the minute between two sweeps, so that their requests include one.
pub const JOBS: usize = WARM_UP_JOBS + 62;
const INTERVAL: Duration = Duration::from_secs(1);
const DEADLINE: Duration = Duration::from_secs(120);

pub struct StreamCost {
    pub median_seconds: f64,
    /// All requests of the collector, including its lists and the renewals of its Lease.
    pub requests_each: f64,
}

/// Deletes the Jobs with these paths.
pub fn delete(api: &Api, running: &mut Running, jobs: &[String]) -> Result<StreamCost> {
    let (_stop, stopped) = bounded(0);
    let deletions = watch_deletions(api, stopped)?;
    let requests = |running: &Running| running.collector.metric("rest_client_requests_total", "");
    let mut requests_before = 0.0;
    let mut sent_at = Vec::new();
    for job in jobs {
        if sent_at.len() == WARM_UP_JOBS {
            requests_before = requests(running)?;
        }
        running.rest(INTERVAL)?;
        sent_at.push(Instant::now());
        let response = api.send(Method::DELETE, job, "application/json", "", &[])?;
        ensure(response.code == 200, || format!("DELETE {job}: {}", response.code))?;
    }

    let mut seconds = Vec::new();
    for _ in jobs {
        let (path, gone_at) = deletions.recv_timeout(DEADLINE).doing(|| "a Job is not deleted".into())?;
        if let Some(number) = jobs.iter().position(|job| *job == path).filter(|it| WARM_UP_JOBS <= *it) {
            seconds.push(gone_at.saturating_duration_since(sent_at[number]).as_secs_f64());
        }
    }
    let measured = f64::from(u32::try_from(seconds.len()).unwrap_or(u32::MAX));
    Ok(StreamCost {
        median_seconds: median(&seconds).unwrap_or_default(),
        requests_each: (requests(running)? - requests_before) / measured,
    })
}

/// The path of each Job that is gone, and when the watch has shown that.
fn watch_deletions(api: &Api, stopped: Receiver<()>) -> Result<Receiver<(String, Instant)>> {
    let (sender, deletions) = unbounded();
    let reflector = Reflector::new(api.client().clone(), kinds::job(), ReflectorOptions::default());
    threads::spawn("jobs", move || {
        reflector.run(&stopped, &mut |event| {
            if let WatchEvent::Deleted(job) = event
                && sender.send((kinds::job().path(job.namespace, job.name), Instant::now())).is_err()
            {
                return ControlFlow::Break(());
            }
            ControlFlow::Continue(())
        });
    })?;
    Ok(deletions)
}
