//! Measures how fast cascading deletions are, and what they cost.

use std::thread;
use std::time::{Duration, Instant};

use gc_client::Propagation;
use serde_json::json;

use crate::bench::load::{self, CreatedObject, Shape};
use crate::bench::request_counts::RequestCounts;
use crate::bench::testbed::{Contender, Running, Testbed};
use crate::bench::{CONTENDERS, Plan, Results, median};
use crate::support::api::Api;
use crate::support::collector::WORKERS;
use crate::support::failure::{Failure, Result, ensure};
use crate::support::interrupt;
use crate::support::kinds;
use crate::support::poll::retry;

/// How often to check whether a cascade has finished. The interval is much shorter than any cascade, but long enough
/// that polling puts little load on the server.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The timeout of a cascade, with a margin for busy machines. kube-controller-manager needs up to 20 s, or a minute
/// with its default rate limit.
const DEADLINE: Duration = Duration::from_secs(300);
/// The timeout for creating the first object of a new CRD. The server usually accepts it after a second or two.
const SERVED_WITHIN: Duration = Duration::from_secs(30);

const WARM_UP_OBJECTS: usize = 2_000;

/// A cascade whose rate or duration is measured.
#[derive(Clone, Copy)]
struct Cascade {
    row: &'static str,
    shape: Shape,
    policy: Propagation,
}

/// Runs the selected cascade benchmarks.
pub fn measure(testbed: &mut Testbed<'_>, plan: &Plan, results: &mut Results) -> Result<()> {
    plan.print_progress("warm-up: plain DELETEs");
    plain(testbed, WARM_UP_OBJECTS, false)?;
    let [one, many] = if plan.is_quick { [(1, 1_000), (100, 10)] } else { [(1, 5_000), (500, 10)] };
    let shape = |(owners, dependents_per_owner), blocking| Shape { owners, dependents_per_owner, blocking };
    let cascades = [
        Cascade { row: "background", shape: background(plan), policy: Propagation::Background },
        Cascade { row: "foreground-one", shape: shape(one, true), policy: Propagation::Foreground },
        Cascade { row: "foreground-many", shape: shape(many, true), policy: Propagation::Foreground },
        Cascade { row: "orphan-one", shape: shape(one, false), policy: Propagation::Orphan },
    ];
    for (round, who) in plan.turns() {
        if who == Contender::Ours && plan.selects(rows_of("background")) {
            limits(testbed, plan, round, results)?;
        }
        for cascade in cascades.iter().filter(|cascade| plan.selects(rows_of(cascade.row))) {
            plan.print_progress(&format!("{who}: {}, round {round}", cascade.row));
            cascade.run(testbed, plan, who, results)?;
        }
        if plan.selects(&["definition"]) {
            plan.print_progress(&format!("{who}: definition, round {round}"));
            results.add("definition", who, definition(testbed, who)?);
        }
    }
    let (plain_rate, watched_rate) = (median(&results.plain_rates), median(&results.watched_rates));
    for who in CONTENDERS {
        let rate = results.median("background", who);
        for (row, limit) in [("plain-delete", plain_rate), ("watched-delete", watched_rate)] {
            if let (Some(rate), Some(limit)) = (rate, limit) {
                results.add(row, who, 100.0 * rate / limit);
            }
        }
    }
    if plan.selects(&["background-limited"]) {
        let shape = shape((30, 20), false);
        let cascade = Cascade { row: "background-limited", shape, policy: Propagation::Background };
        for who in [Contender::Ours, Contender::Limited] {
            plan.print_progress(&format!("{who}: background-limited"));
            cascade.run(testbed, plan, who, results)?;
        }
    }
    Ok(())
}

/// The report rows that are measured in the same cascade as `row`.
fn rows_of(row: &'static str) -> &'static [&'static str] {
    match row {
        "background" => &["background", "requests-per-dependent", "plain-delete", "watched-delete"],
        "foreground-one" => &["foreground-one"],
        "foreground-many" => &["foreground-many"],
        _ => &["orphan-one", "orphan-memory", "orphan-cpu"],
    }
}

fn background(plan: &Plan) -> Shape {
    Shape { owners: if plan.is_quick { 200 } else { 1_000 }, dependents_per_owner: 20, blocking: false }
}

impl Cascade {
    fn run(
        self,
        testbed: &mut Testbed<'_>,
        plan: &Plan,
        who: Contender,
        results: &mut Results,
    ) -> Result<()> {
        let namespace = testbed.fresh_name();
        let owners = testbed.loader.fill(&namespace, self.shape)?;
        let mut running = testbed.start_quiet(who)?;
        let requests = RequestCounts::now(testbed.api())?;
        let (cpu, resident) = (running.cpu()?, running.resident()?);
        let (took, peak) = self.time(testbed, &namespace, &owners, &mut running)?;
        let dependents = self.shape.dependents() as f64;
        let cpu = running.cpu()?.saturating_sub(cpu).as_secs_f64();
        if self.policy == Propagation::Orphan {
            results.add("orphan-one", who, took.as_secs_f64());
            results.add("orphan-memory", who, (peak - resident).max(0.0));
            results.add("orphan-cpu", who, cpu);
            check_orphans(testbed.api(), &namespace, self.shape.dependents())?;
            drop(running);
            testbed.loader.sweep(testbed.api(), &namespace)?;
        } else {
            results.add(self.row, who, dependents / took.as_secs_f64());
        }
        let requests = RequestCounts::now(testbed.api())?.since(&requests);
        if self.row == "background" {
            let own = requests.for_single("configmaps") - owners.len() as f64;
            results.add("requests-per-dependent", who, own / dependents);
        }
        if self.policy != Propagation::Orphan {
            let verbs = requests.by_verb("configmaps");
            let note = format!("{who}, {}: {:.2} s, {cpu:.2} CPU-s, {verbs}", self.row, took.as_secs_f64());
            results.note(&note);
        }
        plan.print_progress(&format!("{who}: {} in {:.2} s", self.row, took.as_secs_f64()));
        Ok(())
    }

    /// Deletes the owners, and waits until the namespace has no ConfigMaps left. An Orphan cascade has a single owner,
    /// and ends when that owner is gone. Returns the elapsed time, and the collector's peak resident memory during that
    /// time.
    fn time(
        self,
        testbed: &Testbed<'_>,
        namespace: &str,
        owners: &[CreatedObject],
        running: &mut Running,
    ) -> Result<(Duration, f64)> {
        let began = Instant::now();
        testbed.loader.delete(namespace, owners, self.policy)?;
        let mut peak = 0_f64;
        loop {
            interrupt::check()?;
            peak = peak.max(running.resident()?);
            let left = if self.policy == Propagation::Orphan {
                let owner = kinds::config_map().path(namespace, &owners[0].name);
                usize::from(testbed.api().get(&owner)?.is_some())
            } else {
                load::remaining(testbed.api(), namespace)?
            };
            let took = began.elapsed();
            if left == 0 {
                return Ok((took, peak));
            }
            if DEADLINE < took {
                let failure = Failure::new(format!("{}: {left} objects left after {took:?}", self.row));
                return Err(failure.with_log(&running.collector.process.log_tail()));
            }
            running.rest(POLL_INTERVAL)?;
        }
    }
}

/// Returns an error if an orphan is missing or still has an owner reference.
fn check_orphans(api: &Api, namespace: &str, expected: usize) -> Result<()> {
    let (mut count, mut bound) = (0, 0);
    load::for_each_object(api, &kinds::config_map(), namespace, |item| {
        count += 1;
        bound += usize::from(item["metadata"]["ownerReferences"].is_array());
    })?;
    ensure((count, bound) == (expected, 0), || {
        format!("{count} of {expected} orphans are there, {bound} of them with a reference")
    })
}

/// Measures how fast the API server handles direct DELETE requests, without and with a watching gc-daemon. These rates
/// are the baseline for the `background` cascade, so they are measured right before gc-daemon runs that cascade.
fn limits(testbed: &mut Testbed<'_>, plan: &Plan, round: u32, results: &mut Results) -> Result<()> {
    let count = background(plan).dependents();
    plan.print_progress(&format!("the server alone: plain DELETEs, round {round}"));
    results.plain_rates.push(plain(testbed, count, false)?);
    plan.print_progress(&format!("the same, watched: round {round}"));
    results.watched_rates.push(plain(testbed, count, true)?);
    Ok(())
}

/// Deletes `count` objects directly, with the collector's service account, and returns the requests per second. If
/// `is_watched` is true, gc-daemon runs and receives the watch events, but has nothing to delete.
fn plain(testbed: &mut Testbed<'_>, count: usize, is_watched: bool) -> Result<f64> {
    let namespace = testbed.fresh_name();
    let objects =
        testbed.loader.fill(&namespace, Shape { owners: count, dependents_per_owner: 0, blocking: false })?;
    let running = is_watched.then(|| testbed.start_quiet(Contender::Ours)).transpose()?;
    let began = Instant::now();
    testbed.peer.delete_plainly(&namespace, &objects, WORKERS as usize)?;
    let took = began.elapsed();
    drop(running);
    match load::remaining(testbed.api(), &namespace)? {
        0 => Ok(count as f64 / took.as_secs_f64()),
        left => Err(Failure::new(format!("{left} objects are left after each was deleted"))),
    }
}

/// Defines a new kind, creates an owner and a dependent of that kind, and deletes the owner. Returns the seconds until
/// the dependent is gone.
fn definition(testbed: &mut Testbed<'_>, who: Contender) -> Result<f64> {
    let running = testbed.start_quiet(who)?;
    let namespace = testbed.fresh_name();
    testbed.loader.fill(&namespace, Shape { owners: 0, dependents_per_owner: 0, blocking: false })?;
    let group = format!("{namespace}.example.com");
    let resource = kinds::namespaced(&group, "v1", "widgets", "Widget");
    let api = testbed.api();
    api.create_definition(&kinds::simple_definition(&resource))?;
    let create_owner = || api.create_bare(&resource, &namespace, &json!({ "name": "owner" }));
    let owner = retry(POLL_INTERVAL, SERVED_WITHIN, create_owner)?;
    api.create_owned(&resource, &namespace, "dependent", &[kinds::reference_to(&resource, &owner, false)])?;
    let began = Instant::now();
    testbed.api().delete(&resource.path(&namespace, "owner"), Propagation::Background)?;
    while testbed.api().get(&resource.path(&namespace, "dependent"))?.is_some() {
        interrupt::check()?;
        if began.elapsed() > DEADLINE {
            return Err(
                Failure::new("definition: nothing happens").with_log(&running.collector.process.log_tail())
            );
        }
        thread::sleep(POLL_INTERVAL);
    }
    let took = began.elapsed();
    drop(running);
    testbed.api().delete(&kinds::definition_path(&resource), Propagation::Background)?;
    Ok(took.as_secs_f64())
}
