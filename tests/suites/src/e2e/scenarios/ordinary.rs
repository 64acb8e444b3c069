//! Ordinary work on a healthy server must not look like a fault.

use gc_client::Propagation::{self, Background, Foreground, Orphan};
use serde_json::json;

use crate::e2e::world::World;
use crate::support::api::Api;
use crate::support::collector::sum_of_samples;
use crate::support::failure::{Result, ensure};
use crate::support::kinds;
use crate::support::poll::Poll;
use crate::support::threads::in_parallel;

const OWNERS: usize = 60;
const DEPENDENTS: usize = 6;
/// The counters behind the alerts about faults, each with the beginning of a label.
const COUNTERS: [(&str, &str); 6] = [
    ("gc_absence_unconfirmed_total", ""),
    ("gc_requests_total", "code=\"<error>"),
    ("gc_requests_total", "code=\"401"),
    ("gc_requests_total", "code=\"403"),
    ("gc_requests_total", "code=\"429"),
    ("gc_requests_total", "code=\"5"),
];
/// The alerts tolerate these gauges for a while, so they only have to return to zero.
const GAUGES: [&str; 4] = [
    "gc_failing_objects",
    "gc_unanswering_resources",
    "gc_watch_cache_stalled",
    "gc_orphaning_owners_waiting",
];

/// The histograms of gc-daemon that show a slow server, each with the bucket that a healthy one stays in. A shared list
/// of a search times out after 1 s, and a 404 counts as unconfirmed if the watch is 2 s behind.
const LATENCIES: [(&str, &str); 2] =
    [("rest_client_request_duration_seconds", "le=\"1\""), ("gc_watch_lag_seconds", "le=\"1\"")];
const ROUNDS_MAX: usize = 5;

/// One whole round of work must leave the counters unchanged. On a busy machine, the server is not always healthy, and
/// the counters rise rightly. So a round is repeated if, and only if, gc-daemon has also counted a late answer.
pub fn raises_no_alert(world: &mut World<'_>) -> Result<()> {
    let mut round = 1;
    loop {
        let late_before = late_answers(world)?;
        let before = counters(world)?;
        work(world, round)?;
        let after = counters(world)?;
        let late = late_answers(world)? - late_before;
        if before == after || late == 0.0 || round == ROUNDS_MAX {
            return ensure(before == after, || {
                format!(
                    "{COUNTERS:?} have risen from {before:?} to {after:?} in round {round}, with {late} late answers"
                )
            });
        }
        eprintln!(
            "round {round} had {late} late answers, and the counters rose from {before:?} to {after:?}"
        );
        round += 1;
    }
}

/// The number of responses and watch events that took longer than on a healthy server.
fn late_answers(world: &mut World<'_>) -> Result<f64> {
    // The count and the bucket must come from the same page, or an answer in between would count as late.
    let page = world.wait_for_page("/metrics", "gc_watch_lag_seconds_count")?;
    let mut late = 0.0;
    for (histogram, bucket) in LATENCIES {
        let all = sum_of_samples(&page, &format!("{histogram}_count"), "");
        let in_time = sum_of_samples(&page, &format!("{histogram}_bucket"), bucket);
        // Without the bucket, each answer would count as late, and excuse any round.
        ensure(all == 0.0 || in_time > 0.0, || format!("{histogram} has no sample with {bucket}"))?;
        late += all - in_time;
    }
    Ok(late)
}

/// Clients delete owners together with their dependents, so the collector's reads race with its watches.
fn work(world: &mut World<'_>, round: usize) -> Result<()> {
    let namespace = world.namespace().to_owned();
    let api = world.api();
    in_parallel(8, OWNERS, |number| {
        let policy = [Background, Foreground, Orphan][number % 3];
        create_and_delete(api, &namespace, &format!("owner-{round}-{number}"), policy)
    })?;
    world.eventually("all owners are gone", |api| {
        let left = api.list(&kinds::secret().path(&namespace, ""))?.len();
        Ok(Poll::done_if_ok(ensure(left == 0, || format!("{left} are left"))))
    })?;
    world.settle()?;
    for gauge in GAUGES {
        world.wait_for_page("/metrics", &format!("\n{gauge} 0\n"))?;
    }
    Ok(())
}

fn counters(world: &mut World<'_>) -> Result<Vec<f64>> {
    COUNTERS.iter().map(|(name, label)| world.metric(name, label)).collect()
}

fn create_and_delete(api: &Api, namespace: &str, name: &str, policy: Propagation) -> Result<()> {
    let owner = api.create_bare(&kinds::secret(), namespace, &json!({ "name": name }))?;
    let mut owners = vec![kinds::reference_to(&kinds::secret(), &owner, true)];
    let dependents = Vec::from_iter((0..DEPENDENTS).map(|number| format!("{name}-{number}")));
    for name in &dependents {
        // The collector reads the owners of an object that has several.
        let metadata = json!({ "name": name, "ownerReferences": owners });
        let dependent = api.create_bare(&kinds::config_map(), namespace, &metadata)?;
        owners.push(kinds::reference_to(&kinds::config_map(), &dependent, true));
    }
    api.delete(&kinds::secret().path(namespace, name), policy)?;
    dependents
        .iter()
        .try_for_each(|name| api.delete(&kinds::config_map().path(namespace, name), policy).map(drop))
}
