//! The scenarios, in the order in which they run.

use std::time::{Duration, Instant};

use crate::chaos::plan::{KINDS, Kind};
use crate::chaos::scenario_run::{Fault, Figures, ScenarioRun, Setup, Victim};
use crate::chaos::{balancer, fairness, hanging_start, hostile, restarts, rotation, tenant};
use crate::support::failure::{Failure, Result};
use crate::support::interrupt::sleep;
use crate::support::proxy::Mode;

/// The limit for the random wait before a fault. It is short, so that the users are still active when the fault begins.
/// In `mixed`, a killed process also stays down for this long.
const FAULT_DELAY_MAX: Duration = Duration::from_millis(1_500);

pub struct Scenario {
    /// The name that `--only` selects.
    pub name: &'static str,
    /// Printed by `--list`.
    pub description: &'static str,
    pub run: Run,
    /// Long scenarios run only with `--minutes`, or if `--only` selects them.
    pub is_long: bool,
}

/// How a scenario runs.
#[derive(Clone, Copy)]
pub enum Run {
    /// Injects a fault while users create and delete objects.
    WithUsers(Fault),
    Alone(fn(&mut Setup<'_>) -> Result<Figures>),
}

pub const ALL: &[Scenario] = &[
    with_users("mixed", "gc-daemon, etcd and the API server are killed and paused in random order", mixed),
    with_users("apiserver-killed", "the API server is down for 20 s", apiserver_killed),
    with_users("proxy-truncates", "connections are closed, truncated and paused", proxy_truncates),
    long("proxy-falls-silent", "connections end in the middle of a response, but stay open", |run| {
        // Allow extra time, because gc-daemon notices a dead watch only when its next bookmark is overdue.
        run.recovery = Duration::from_secs(120);
        through_proxy(run)?;
        run.set_proxy(Mode::FallSilent)
    }),
    long("proxy-forgets", "all connections stay open, but forward nothing any more", |run| {
        through_proxy(run)?;
        run.proxy.forget();
        run.note("all connections forgotten");
        Ok(())
    }),
    long("half-frozen", "every second connection stays open, but forwards nothing any more", half_frozen),
    long_alone(
        "balancer-forgets-idle",
        "connections without data for a minute are lost",
        balancer::forgets_idle,
    ),
    long_alone(
        "balancer-keeps-frozen",
        "a third of old and new connections is silent",
        balancer::keeps_frozen_server,
    ),
    long_alone(
        "hanging-start",
        "the first lists of 600 kinds in 60 groups hang",
        hanging_start::hanging_start,
    ),
    with_users("token-rotates", "a token is revoked and replaced", rotation::token),
    with_users("certificate-rotates", "the client certificate is replaced", rotation::certificate),
    with_users("authority-rotates", "the server's certificate authority is replaced", rotation::authority),
    alone("list-of-300-mb", "a list of 300 MB, and an object of 300 MB", hostile::long_list),
    alone("fair-hanging-kind", "owners whose conversion webhook never responds", fairness::hanging_kind),
    alone("fair-busy-kind", "owners that are answered with 429", fairness::busy_kind),
    alone("fair-slow-reads", "an owner that takes the API server seconds to read", fairness::slow_reads),
    alone("fair-absent-owners", "objects with a thousand absent owners each", fairness::absent_owners),
    alone("fair-large-cascade", "an owner with thousands of dependents", fairness::large_cascade),
    alone("fair-rewritten-owners", "objects that get new owners all the time", fairness::rewritten_owners),
    alone("fair-nested-owners", "objects that own each other and are never deleted", tenant::nested_owners),
    alone("fair-large-objects", "objects whose changes take the API server seconds", tenant::large_objects),
    alone("fair-huge-objects", "objects with as many owners as etcd can store", tenant::huge_objects),
    alone("fair-foreign-dependents", "dependents in another namespace", tenant::foreign_dependents),
    alone(
        "fair-cluster-scoped-owner",
        "dependents that name it again and again",
        tenant::cluster_scoped_owner,
    ),
    alone("fair-impossible-names", "one owner with thousands of invalid names", tenant::impossible_names),
    alone("fair-shared-dependents", "orphaned owners with the same dependents", tenant::shared_dependents),
    alone("fair-full-objects", "objects whose deletion the API server cannot store", tenant::full_objects),
    alone("fair-long-names", "owners whose names are too long for a URL", tenant::long_names),
    alone("restarts", "an API server with 300 definitions restarts", restarts::restarts),
];

const fn alone(
    name: &'static str,
    description: &'static str,
    run: fn(&mut Setup<'_>) -> Result<Figures>,
) -> Scenario {
    Scenario { name, description, run: Run::Alone(run), is_long: false }
}

const fn long_alone(
    name: &'static str,
    description: &'static str,
    run: fn(&mut Setup<'_>) -> Result<Figures>,
) -> Scenario {
    Scenario { is_long: true, ..alone(name, description, run) }
}

const fn with_users(name: &'static str, description: &'static str, fault: Fault) -> Scenario {
    Scenario { name, description, run: Run::WithUsers(fault), is_long: false }
}

const fn long(name: &'static str, description: &'static str, fault: Fault) -> Scenario {
    Scenario { is_long: true, ..with_users(name, description, fault) }
}

/// gc-daemon, etcd and the API server are each killed once and paused once, in random order. gc-daemon must recover
/// from each fault before the next one, so that a later fault cannot hide a failure.
fn mixed(run: &mut ScenarioRun<'_, '_>) -> Result<()> {
    run.daemon.start()?;
    let mut faults = Vec::new();
    for victim in [Victim::Daemon, Victim::Etcd, Victim::ApiServer] {
        faults.extend([(victim, "killed"), (victim, "paused")]);
    }
    while !faults.is_empty() {
        let (victim, what) = faults.swap_remove(run.random.below(faults.len()));
        run.wait_random_time(FAULT_DELAY_MAX)?;
        match what {
            "killed" => run.kill(victim, FAULT_DELAY_MAX)?,
            _ => run.pause(victim, run.setup.pause)?,
        }
        run.collects("default", Kind::ConfigMap)?;
        run.note(format!("{victim:?} {what}"));
    }
    Ok(())
}

/// The API server is down for 20 s, so the back-off between watch retries grows long. gc-daemon must still delete
/// garbage soon after the server is ready again.
fn apiserver_killed(run: &mut ScenarioRun<'_, '_>) -> Result<()> {
    const AWAY: Duration = Duration::from_secs(20);
    const COLLECTS_WITHIN: Duration = Duration::from_secs(12);
    run.daemon.start()?;
    run.wait_random_time(FAULT_DELAY_MAX)?;
    run.kill(Victim::ApiServer, AWAY)?;
    let canary = run.canary("default", Kind::ConfigMap)?;
    let took = run.wait_for_canary(&canary, COLLECTS_WITHIN)?;
    let (away_s, took_s) = (AWAY.as_secs(), took.as_secs_f64());
    run.note(format!("the first garbage after {away_s} s is deleted in {took_s:.1} s"));
    Ok(())
}

fn through_proxy(run: &mut ScenarioRun<'_, '_>) -> Result<()> {
    run.daemon.launcher.kubeconfig = run.setup.proxied_kubeconfig(&run.proxy)?;
    run.daemon.start()?;
    run.wait_random_time(FAULT_DELAY_MAX)
}

/// As if one of two API servers behind a round-robin balancer froze, and the balancer stopped choosing it.
fn half_frozen(run: &mut ScenarioRun<'_, '_>) -> Result<()> {
    const PINGS_CONNECT_WITHIN: Duration = Duration::from_secs(20);
    through_proxy(run)?;
    sleep(PINGS_CONNECT_WITHIN)?;
    run.proxy.forget_half();
    let frozen_at = Instant::now();
    for kind in KINDS {
        run.collects("default", kind)?;
    }
    run.note(format!("each kind is collected again after {:.1} s", frozen_at.elapsed().as_secs_f64()));
    Ok(())
}

fn proxy_truncates(run: &mut ScenarioRun<'_, '_>) -> Result<()> {
    through_proxy(run)?;
    for mode in [Mode::Cut, Mode::Truncate, Mode::Stall] {
        run.set_proxy(mode)?;
        run.collects("default", Kind::ConfigMap)?;
    }
    Ok(())
}

impl ScenarioRun<'_, '_> {
    /// Switches the proxy to `mode` for the duration `Setup::pause`, then back to normal.
    fn set_proxy(&mut self, mode: Mode) -> Result<()> {
        let (pause, before) = (self.setup.pause, self.proxy.accepted());
        self.proxy.set(mode);
        let outcome = if mode == Mode::Stall { self.quiet(pause) } else { sleep(pause) };
        self.proxy.set(Mode::Pass);
        outcome?;
        let new = self.proxy.accepted() - before;
        if new == 0 && matches!(mode, Mode::Cut | Mode::Truncate) {
            return Err(Failure::new("gc-daemon has not connected again, so no connection was closed"));
        }
        self.note(format!("{mode:?} for {} s, {new} new connections", pause.as_secs()));
        Ok(())
    }
}
