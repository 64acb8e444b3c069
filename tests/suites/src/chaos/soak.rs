//! `cargo xtask soak` (R12): runs one gc-daemon under load, and checks for leaks of memory, threads and files.
//!
//! In each round, users create and delete objects, new kinds are defined and removed, and in every other round the API
//! server restarts. Then everything is deleted, so that gc-daemon is in the same state after each round.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::{Duration, Instant};

use gc_client::{ApiResource, Propagation};
use gc_tests::random::Random;
use serde_json::json;

use crate::chaos::comparison::compare;
use crate::chaos::live_bytes::LiveBytes;
use crate::chaos::plan::{Kind, families};
use crate::chaos::users::Users;
use crate::support::api::Api;
use crate::support::cargo::build_release_daemon;
use crate::support::collector::{Duty, Launcher, Program, Supervisor};
use crate::support::dirs::RunDir;
use crate::support::failure::{Failure, Result, ensure};
use crate::support::flags;
use crate::support::interrupt;
use crate::support::kinds;
use crate::support::poll::Poll;
use crate::support::rig::{Rig, binaries_of};
use crate::support::suite::Tally;
use crate::support::threads::in_parallel;

/// The time limit for each step. It is long, because this command does not measure speed, and the machine may be busy.
const DEADLINE: Duration = Duration::from_secs(300);
/// The minimum duration of a round.
const ROUND: Duration = Duration::from_secs(30);
/// The number of objects in a round, and the time in which users create them.
const OBJECTS: (usize, Duration) = (2_000, Duration::from_secs(10));
/// The number of kinds that are defined and removed in a round.
const NEW_KINDS: usize = 3;
/// The owners that one batch deletes with each policy to fill the caches, and the most batches that this may take.
const BATCH_OWNERS: usize = 1_000;
const BATCHES_MAX: usize = 20;
/// The allowed growth of memory. In a run of half an hour, a leak of 20 bytes per object exceeds this limit.
const MEMORY_GROWTH_MAX: f64 = (1 << 20) as f64;
/// The allowed growth of each count, such as threads or open files. The limit is not zero, because retries, and watches
/// of removed kinds, can last into the next round. In a run of half an hour, a leak of one item every second round
/// exceeds the limit.
const COUNT_GROWTH_MAX: f64 = 10.0;

/// Runs the soak test for `--minutes`. Returns true if no leak was found.
pub fn run(flags: &flags::Soak) -> Result<bool> {
    let daemon = flags.daemon.clone().map_or_else(build_release_daemon, Ok)?;
    let dir = RunDir::new("gc-soak")?;
    let rig = Rig::start(binaries_of(&flags.servers, &[])?)?;
    rig.api().define(&Kind::Widget.resource(), &kinds::simple_definition(&Kind::Widget.resource()))?;
    let mut daemon =
        Supervisor::new(Launcher::new(Program::Daemon(daemon), rig.daemon_kubeconfig(), dir.path()));
    daemon.launcher.settings.duty = Duty::Namespaces;
    let live_bytes = LiveBytes::install(&dir, &mut daemon.launcher.settings)?;
    daemon.start()?;
    let mut soak = Soak { daemon, rig, random: Random::new(0), live_bytes };
    soak.fill_caches()?;

    let (start, mut samples) = (Instant::now(), Vec::new());
    for _ in 0..60 * flags.minutes / ROUND.as_secs() {
        let began = Instant::now();
        let round = samples.len();
        soak.round(round).map_err(|failure| failure.context(format!("round {round}")))?;
        interrupt::sleep(ROUND.saturating_sub(began.elapsed()))?;
        let sample = soak.sample()?;
        eprintln!("soak: {} s: {sample:?}", start.elapsed().as_secs());
        samples.push(sample);
    }
    Ok(report(&samples))
}

struct Soak {
    daemon: Supervisor,
    rig: Rig,
    random: Random,
    live_bytes: LiveBytes,
}

/// The measurements after one round, by name: memory, threads, open files, and the sizes of the graph and the caches.
type Sample = BTreeMap<String, f64>;

impl Soak {
    /// A cache that is still filling looks like a leak, and the rounds would need over an hour to fill them all.
    fn fill_caches(&mut self) -> Result<()> {
        let api = self.rig.api().clone();
        api.create_namespace(FILLING)?;
        let mut before = Sample::new();
        for batch in 0..BATCHES_MAX {
            in_parallel(4, BATCH_OWNERS, |number| delete_owners(&api, &format!("{batch}-{number}")))?;
            self.daemon.eventually("the batch is gone", DEADLINE, || {
                let left = api.list(&kinds::config_map().path(FILLING, ""))?.len();
                Ok(Poll::done_if_ok(ensure(left == 0, || format!("{left} objects are left"))))
            })?;
            let mut after = self.sample()?;
            after.retain(|name, _| is_limited(name));
            eprintln!("soak: filling: {after:?}");
            // A full cache evicts many entries at once, so its size still changes a little.
            let mut growths = after.iter().map(|(name, size)| size - before.get(name).unwrap_or(&0.0));
            if growths.all(|growth| growth < BATCH_OWNERS as f64 / 2.0) {
                return Ok(());
            }
            before = after;
        }
        Err(Failure::new(format!("a cache is still growing after {BATCHES_MAX} batches: {before:?}")))
    }

    fn round(&mut self, round: usize) -> Result<()> {
        let namespace = format!("soak-{round}");
        let api = self.rig.api().clone();
        api.create_namespace(&namespace)?;
        let new_kinds = define_new_kinds(&api, &namespace, round)?;
        let plan = families(&mut self.random, OBJECTS.0, &namespace);
        let users = Users::new(&api, &namespace, &plan, OBJECTS.1);
        users.run_during(|| if round % 2 == 1 { self.restart_server() } else { Ok(()) })?;
        self.daemon.eventually("everything is as planned", DEADLINE, || {
            let comparison = compare(&users)?;
            Ok(if comparison.is_done() { Poll::Done(()) } else { Poll::NotYet(comparison.describe()) })
        })?;
        for kind in &new_kinds {
            api.undefine(kind)?;
        }
        users.clean_up()?;
        let path = kinds::namespace().path("", &namespace);
        api.delete(&path, Propagation::Background)?;
        self.daemon.eventually("the namespace is deleted", DEADLINE, || api.is_gone(&path))
    }

    fn restart_server(&mut self) -> Result<()> {
        thread::sleep(OBJECTS.1 / 2);
        self.rig.restart_apiserver()?;
        self.rig.wait_until_ready(DEADLINE)
    }

    fn sample(&mut self) -> Result<Sample> {
        let collector = self.daemon.running()?;
        let process = &collector.process;
        let memory = match self.live_bytes.read() {
            Some(bytes) => (format!("allocated {MEMORY}"), bytes as f64),
            None => (format!("resident {MEMORY}"), process.anonymous_bytes()? as f64),
        };
        let mut sample = Sample::from([
            memory,
            ("threads".to_owned(), process.threads()? as f64),
            ("open files".to_owned(), process.open_files()? as f64),
        ]);
        let metrics = collector.page("/metrics")?;
        let sizes = metrics.lines().filter(|line| SIZES.iter().any(|name| line.starts_with(name)));
        let sizes = sizes.filter_map(|line| line.rsplit_once(' '));
        sample.extend(sizes.filter_map(|(name, value)| Some((name.to_owned(), value.parse().ok()?))));
        Ok(sample)
    }
}

const MEMORY: &str = "memory";
/// The namespace of the objects that fill the caches.
const FILLING: &str = "filling";
/// The metrics with the sizes of the graph and of all caches.
const SIZES: [&str; 2] = ["gc_graph_nodes", "gc_cache_entries"];
/// Caches with a size limit. They evict in batches, so their entry counts are not checked. The check of
/// memory still covers them.
const LIMITED: [&str; 5] =
    ["absent_owners", "journal", "orphaned_owners", "unconfirmed_absences", "waiting_owners"];

/// This cache keeps the name of each deleted namespace, one in each round, until it has more than `PRUNED_ABOVE` entries.
const PRUNED: &str = "cascade_objects";
const PRUNED_ABOVE: f64 = 128.0;

fn is_limited(name: &str) -> bool {
    LIMITED.iter().any(|cache| name.contains(cache))
}

/// Leaves an entry in the journal and in each cache of owners.
fn delete_owners(api: &Api, suffix: &str) -> Result<()> {
    let kind = kinds::config_map();
    for (prefix, policy) in [("orphan", Propagation::Orphan), ("foreground", Propagation::Foreground)] {
        let name = format!("{prefix}-{suffix}");
        let owner = api.create_bare(&kind, FILLING, &json!({ "name": name }))?;
        if policy == Propagation::Foreground {
            let absent = kinds::owner_reference(&kind, &format!("absent-{suffix}"), suffix, false);
            let owners = [kinds::reference_to(&kind, &owner, true), absent];
            api.create_bare(&kind, FILLING, &json!({ "name": suffix, "ownerReferences": owners }))?;
        }
        api.delete(&kind.path(FILLING, &name), policy)?;
    }
    Ok(())
}

/// Creates CRDs with new names, and one dependent object of each new kind.
fn define_new_kinds(api: &Api, namespace: &str, round: usize) -> Result<Vec<ApiResource>> {
    let owner = api.create_bare(&kinds::config_map(), namespace, &json!({ "name": "owner" }))?;
    let reference = kinds::reference_to(&kinds::config_map(), &owner, true);
    let kind = |number: usize| {
        let kind = format!("Round{round}n{number}");
        let kind = kinds::namespaced("soak.example", "v1", &kind.to_lowercase(), &kind);
        api.define(&kind, &kinds::simple_definition(&kind))?;
        api.create_bare(&kind, namespace, &json!({ "name": "dependent", "ownerReferences": [reference] }))?;
        Ok(kind)
    };
    (0..NEW_KINDS).map(kind).collect()
}

/// Prints the median of each measurement in the second and the last quarter of the run, and returns whether the growth
/// is within the limits. The first quarter is skipped, because buffers and connections are still being added.
fn report(samples: &[Sample]) -> bool {
    let quarter = samples.len() / 4;
    if quarter == 0 {
        println!("FAILED: {} rounds are too few to compare; raise --minutes", samples.len());
        return false;
    }
    let (second, last) = (&samples[quarter..2 * quarter], &samples[samples.len() - quarter..]);
    let names: BTreeSet<&String> = last.iter().flat_map(BTreeMap::keys).collect();
    let mut tally = Tally::default();
    for name in names {
        let (before, after) = (median(second, name), median(last, name));
        let margin = if name.ends_with(MEMORY) { MEMORY_GROWTH_MAX } else { COUNT_GROWTH_MAX };
        let awaits_pruning = name.contains(PRUNED) && after <= PRUNED_ABOVE;
        let has_passed = is_limited(name) || awaits_pruning || after <= before + margin;
        let verdict = if has_passed { "ok" } else { "FAILED" };
        println!("{verdict} {name}: {before} in the second quarter, {after} in the last");
        tally.add(has_passed);
    }
    tally.finish()
}

fn median(samples: &[Sample], name: &str) -> f64 {
    let values = samples.iter().map(|sample| sample.get(name).copied().unwrap_or_default());
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r12_cache_that_is_not_pruned_fails() {
        let samples = |per_round: u32| -> Vec<Sample> {
            (0..120).map(|round| Sample::from([(PRUNED.to_owned(), f64::from(per_round * round))])).collect()
        };
        assert!(report(&samples(1)));
        assert!(!report(&samples(2)));
    }

    #[test]
    fn r12_growth_after_the_first_quarter_fails() {
        let samples = |threads: fn(usize) -> usize| -> Vec<Sample> {
            (0..40).map(|round| Sample::from([("threads".to_owned(), threads(round) as f64)])).collect()
        };
        assert!(report(&samples(|round| 60 + 9 * (round % 2))));
        assert!(!report(&samples(|round| 60 + round)));
    }
}
