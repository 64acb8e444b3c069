//! `cargo xtask differential`: makes the same random changes on two real API servers and compares the results. One
//! server has the garbage collector of kube-controller-manager, without any other controller. The other one has
//! gc-daemon, with the default configuration of the Helm chart.
//!
//! A *history* (see [`generate`]) is a sequence of changes that users and other controllers could make, with about 10
//! to 30 random steps. The steps run in *bursts*, without waiting for the collectors. After each burst, the test waits
//! until nothing changes and both collectors are idle. The objects must then have the same owner references, finalizers
//! and deletion state on both servers. If they still differ after the timeouts in [`SETTLE_TIMES`], the history fails.
//!
//! Many histories run at the same time on the same two servers, each in two namespaces of its own.
//!
//! Histories contain:
//!
//! - objects of six kinds, namespaced and cluster-scoped, built-in and custom, among them claims and Secrets
//! - correct owner references, and references with a wrong namespace, name or kind, or with a version that is not
//!   watched
//! - deletions with each propagation policy and without one, and repeated deletions
//! - changes of owner references, even while an object or its owners are being deleted
//! - finalizers of other controllers, which are removed later or never
//! - new objects under names that were used before
//! - deletions of namespaces with objects in them
//! - in three of ten histories: during every second burst, the collector is killed, and it starts again after the burst
//! - in one of ten histories: a CustomResourceDefinition is deleted with all its objects, objects get owners of the
//!   missing kind, and the definition is created again
//!
//! A run with [`MANY`] or more histories fails if one of the situations in [`Feature`] has not occurred.
//!
//! The objects of these histories are passive. Each seed also has a history with [`obstacles`], and [`operators`] counts
//! the writes while an operator reacts.
//!
//! # What is left out
//!
//! Some results depend on timing, with either collector. Histories avoid these situations. [`burst`] explains each rule
//! where it is applied:
//!
//! - *Races between a user and the collector*: while the collector may be deleting an object, the same burst does not
//!   change its owner references or finalizers, and does not delete it with the policy Orphan.
//! - *Orphaning new objects*: an owner is deleted with the policy Orphan only if its dependents existed before the
//!   burst (kubernetes/kubernetes#131307), and the collector does not restart in it. The simulation covers orphaning
//!   across a restart of gc-daemon.
//! - *Half-deleted objects*: an object can stay in the middle of a cascade because of a finalizer or an unresolvable
//!   owner reference. A burst then deletes or changes at most one of the related objects. That step must not
//!   cause any of the four races that `Burst::is_confluent` describes.
//! - *Restarts of the collector* cause one more race, see `Burst::has_non_blocking_edges`.
//! - *Deletion of a definition*: finalizers of other controllers are removed first, because they would block the
//!   deletion. Unresolvable owner references are created only afterwards, and name only the owners that went with the
//!   definition. Either collector remembers a deleted owner only if it still had a dependent, which in an earlier
//!   cascade depends on the order of two watches. A collector without that proof is right to keep the new dependent.
//!
//! Other results differ on purpose. Random histories avoid them. Scripts show them and check the results of both
//! collectors, see [`intended`] and [`evidence`]. Two special cases have the same result with both collectors, and
//! histories contain them: a second DELETE with the policy Foreground while another finalizer blocks the deletion, and
//! an owner with a name that no object can have.

mod burst;
mod dry_runs;
mod evidence;
mod generate;
mod intended;
mod model;
mod obstacles;
mod operators;
mod pair;
mod parse;
mod previews;
mod races;
mod relics;
mod side;
mod timing;
mod webhook;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use crate::differential::dry_runs::{DryRun, Races};
use crate::differential::generate::{Class, Feature, Generator};
use crate::differential::model::{Snapshot, Step, text};
use crate::differential::pair::{Pair, SettleTimes, Settled};
use crate::differential::side::Side;
use crate::support::cargo::{build_cli, build_daemon, build_release_daemon};
use crate::support::chart;
use crate::support::collector::{Launcher, Program};
use crate::support::dirs::{self, RunDir};
use crate::support::failure::Result;
use crate::support::flags::{self, CollectorKind};
use crate::support::interrupt;
use crate::support::rig::{Extras, Rig, binaries};
use crate::support::suite::Tally;

/// The histories of a batch share the wait after each burst, which saves time. A larger batch would slow the servers.
const HISTORIES_PER_BATCH: usize = 30;
/// In a run with at least this number of histories, each [`Feature`] must occur.
const MANY: u64 = 60;
/// The timeouts of the wait after each burst. A collector normally finishes within seconds, so these timeouts leave
/// time for several retries with back-off.
const SETTLE_TIMES: SettleTimes = SettleTimes {
    quiet: Duration::from_secs(1),
    stale: Duration::from_secs(15),
    deadline: Duration::from_secs(45),
};
/// Longer timeouts for histories that recreate a CRD. kube-controller-manager runs discovery only every 30 s, and
/// objects that wait for the kind have built up a long back-off by then.
const SETTLE_TIMES_WITH_DEFINITIONS: SettleTimes =
    SettleTimes { stale: Duration::from_secs(100), deadline: Duration::from_secs(150), ..SETTLE_TIMES };
/// Like the rig's default policy, but it also records the other writes.
const AUDIT_POLICY: &str = r#"{
    "apiVersion": "audit.k8s.io/v1",
    "kind": "Policy",
    "omitStages": ["RequestReceived"],
    "rules": [
        { "level": "Request", "verbs": ["delete", "deletecollection"] },
        { "level": "Metadata", "verbs": ["create", "update", "patch"], "users": ["system:serviceaccount:kube-system:gc-daemon-node"] },
        { "level": "None" }
    ]
}"#;

/// Runs the scripts and the histories. Returns whether all passed.
pub fn run(flags: &flags::Differential) -> Result<bool> {
    let run_dir = RunDir::new("gc-differential")?;
    let (mut pair, dry_run) = start(flags, &run_dir)?;
    let mut checks = Checks { cli: flags.previews.then(build_cli).transpose()?, dry_run };
    let mut counts = Counts::default();
    let outcome = compare(flags, &mut pair, &mut checks, &mut counts);
    if outcome.is_err() || counts.tally.failed > 0 {
        dirs::keep();
        println!("{}", pair.logs());
    }
    outcome?;
    if !flags.operators {
        println!("{}", counts.features());
    }
    if let Some(dry_run) = checks.dry_run {
        println!("dry runs: {} deletions compared", dry_run.compared);
    }
    Ok(counts.tally.finish())
}

/// The optional checks that `--previews` and `--dry-runs` enable. They run at the end of each history.
struct Checks {
    /// The program kubectl-gc, whose previews are checked.
    cli: Option<PathBuf>,
    dry_run: Option<DryRun>,
}

/// Starts both servers and their collectors sequentially, because processes must be started on the main thread (see
/// [`crate::support::process`]).
fn start(flags: &flags::Differential, run_dir: &RunDir) -> Result<(Pair, Option<DryRun>)> {
    // Only the cases with operators compare times.
    let build = if flags.operators { build_release_daemon } else { build_daemon };
    let daemon = flags.daemon.clone().map_or_else(build, Ok)?;
    let mut dry_run = None;
    let mut start_side = |name, collector| {
        // No controller would remove the protection finalizer of claims.
        let apiserver_flags = vec!["--disable-admission-plugins=StorageObjectInUseProtection".into()];
        let extras = Extras { apiserver_flags, audit_policy: Some(AUDIT_POLICY), ..Extras::default() };
        let rig = Rig::start_with(binaries()?, extras)?;
        let dir = run_dir.subdirectory(name)?;
        let mut kubeconfig = rig.daemon_kubeconfig();
        if flags.dry_runs && dry_run.is_none() {
            let started = DryRun::start(&rig, daemon.clone(), &run_dir.subdirectory("dry-run")?)?;
            kubeconfig.clone_from(&started.kubeconfig);
            dry_run = Some(started);
        }
        let program = match collector {
            CollectorKind::Reference => Program::Reference(rig.reference()),
            CollectorKind::Daemon => Program::Daemon(daemon.clone()),
        };
        let mut launcher = Launcher::new(program, kubeconfig, &dir);
        if collector == CollectorKind::Daemon {
            launcher.settings.flags.extend(chart::default_config(run_dir)?);
        }
        Side::start(name, rig, launcher)
    };
    let left = start_side("reference", CollectorKind::Reference)?;
    let pair = Pair { left, right: start_side("ours", flags.collector)? };
    Ok((pair, dry_run))
}

#[derive(Default)]
struct Counts {
    tally: Tally,
    histories_with: BTreeMap<Feature, u64>,
}

impl Counts {
    fn features(&self) -> String {
        let each = |feature| {
            format!("{feature:?} {}", self.histories_with.get(&feature).copied().unwrap_or_default())
        };
        format!("histories with {}", Feature::ALL.map(each).join(", "))
    }
}

fn compare(
    flags: &flags::Differential,
    pair: &mut Pair,
    checks: &mut Checks,
    counts: &mut Counts,
) -> Result<()> {
    if let Some(filter) = &flags.webhook_case {
        return webhook::run(pair, filter, &mut counts.tally);
    }
    if flags.operators {
        webhook::run(pair, "", &mut counts.tally)?;
        return operators::run(pair, &mut counts.tally);
    }
    let start = Instant::now();
    if flags.collector == CollectorKind::Daemon {
        counts.tally.failed += intended::run(pair)?;
    }
    let mut classes: BTreeMap<Class, Vec<u64>> = BTreeMap::new();
    let seeds = flags.from..flags.from.saturating_add(flags.histories);
    for seed in seeds.clone() {
        classes.entry(Class::of(seed)).or_default().push(seed);
    }
    for (class, seeds) in classes {
        for seeds in seeds.chunks(HISTORIES_PER_BATCH) {
            run_batch(pair, (class, seeds), checks, flags.print, counts)?;
            let Tally { passed, failed } = counts.tally;
            let (done, of, took_s) = (passed + failed, flags.histories, start.elapsed().as_secs());
            eprintln!("differential: {done} of {of} histories, {failed} failed, {took_s} s");
        }
    }
    let missing = Feature::ALL.into_iter().find(|feature| !counts.histories_with.contains_key(feature));
    if let Some(missing) = missing.filter(|_| flags.histories >= MANY) {
        println!("FAILED: {missing:?} has not occurred in any history, so it was not tested");
        counts.tally.add(false);
    }
    timing::run(pair, seeds)
}

/// A running history.
struct History {
    seed: u64,
    name: String,
    generator: Generator,
    /// The steps of each burst.
    bursts: Vec<Vec<Step>>,
    /// The objects after the last burst.
    end: Snapshot,
    failure: Option<String>,
    is_over: bool,
}

/// Runs histories of one class at the same time.
fn run_batch(
    pair: &mut Pair,
    (class, seeds): (Class, &[u64]),
    checks: &mut Checks,
    print: bool,
    counts: &mut Counts,
) -> Result<()> {
    let times = if class == Class::Definitions { SETTLE_TIMES_WITH_DEFINITIONS } else { SETTLE_TIMES };
    let mut histories: Vec<History> = (seeds.iter())
        .map(|&seed| History {
            seed,
            name: format!("h{seed}"),
            generator: Generator::new(seed),
            bursts: Vec::new(),
            end: Snapshot::new(),
            failure: None,
            is_over: false,
        })
        .collect();
    let names: Vec<String> = histories.iter().map(|history| history.name.clone()).collect();
    pair.begin(&names)?;
    let mut settled = Settled::default();
    loop {
        interrupt::check()?;
        let mut active = Vec::new();
        for history in &mut histories {
            if let Some(steps) = history.next(settled.left(&history.name)) {
                active.push((history.name.clone(), steps));
            }
        }
        if active.is_empty() {
            break;
        }
        let refused = pair.execute(&active)?;
        let names: Vec<String> = active.into_iter().map(|(name, _)| name).collect();
        settled = pair.settle(&names, times)?;
        for history in histories.iter_mut().filter(|history| names.contains(&history.name)) {
            history.judge(&settled, refused.get(&history.name));
        }
    }
    if let Some(dry_run) = &mut checks.dry_run {
        let races: Vec<Races<'_>> = histories.iter().map(History::races).collect();
        let wrong = dry_run.check(&pair.left, &races)?;
        add_failures(&mut histories, wrong);
    }
    if let Some(program) = &checks.cli {
        let passed = histories.iter().filter(|history| history.failure.is_none());
        let passed: Vec<(u64, String)> = passed.map(|history| (history.seed, history.name.clone())).collect();
        add_failures(&mut histories, previews::check(pair, program, &passed, times)?);
    }
    pair.end(&names)?;
    for history in &histories {
        counts.tally.add(history.failure.is_none());
        for feature in &history.generator.features {
            *counts.histories_with.entry(*feature).or_default() += 1;
        }
        if print || history.failure.is_some() {
            history.print();
        }
    }
    Ok(())
}

/// Records the failures in `wrong`, whose keys are names of histories. A history keeps its first failure.
fn add_failures(histories: &mut [History], mut wrong: BTreeMap<String, String>) {
    for history in histories {
        history.failure = history.failure.take().or_else(|| wrong.remove(&history.name));
    }
}

impl History {
    /// Returns the next burst, or `None` at the end of the history.
    fn next(&mut self, now: &Snapshot) -> Option<Vec<Step>> {
        if self.is_over {
            return None;
        }
        let steps = self.generator.burst(now);
        self.is_over = steps.is_none();
        self.bursts.extend(steps.clone());
        steps
    }

    fn judge(&mut self, settled: &Settled, refused: Option<&String>) {
        let (left, right) = (settled.left(&self.name), settled.right(&self.name));
        if let Some(refused) = refused {
            self.failure = Some(refused.clone());
        } else if left != right {
            let (left, right) = (text(left), text(right));
            self.failure =
                Some(format!("reference:\n{left}ours:\n{right}difference:\n{}", diff(&left, &right)));
        }
        self.is_over |= self.failure.is_some();
        self.end.clone_from(left);
    }

    /// The objects for which the dry run races with a user or with kube-controller-manager.
    fn races(&self) -> Races<'_> {
        Races {
            history: &self.name,
            deleted_by_users: races::deleted_by_users(&self.bursts),
            possibly_late: races::possibly_late(&self.bursts),
        }
    }

    fn print(&self) {
        let verdict = if self.failure.is_some() { "FAILED" } else { "ok" };
        println!("{verdict} seed {}\nsteps:", self.seed);
        for burst in &self.bursts {
            for step in burst {
                println!("  {step}");
            }
            println!("  (wait)");
        }
        match &self.failure {
            None => println!("both:\n{}", text(&self.end)),
            Some(failure) => {
                println!("{failure}again: cargo xtask differential --from {} --histories 1\n", self.seed);
            }
        }
    }
}

/// The lines that occur in only one of `left` and `right`.
fn diff(left: &str, right: &str) -> String {
    let only = |these: &str, those: &str, sign: char| -> String {
        let those: Vec<&str> = those.lines().collect();
        let lines = these.lines().filter(|line| !those.contains(line));
        lines.map(|line| format!("{sign} {line}\n")).collect()
    };
    only(left, right, '-') + &only(right, left, '+')
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Tests only the generator: there is no server and no collector.
    #[test]
    fn same_seed_gives_the_same_history() {
        let made = |seed: u64| {
            let mut generator = Generator::new(seed);
            let steps = generator.burst(&Snapshot::new()).unwrap();
            steps.iter().map(|step| format!("{step}\n")).collect::<String>()
        };
        assert_eq!(made(7), made(7));
        assert_ne!(made(7), made(8));
        assert!(made(7).contains("create"), "{}", made(7));
    }
}
