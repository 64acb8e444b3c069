//! `cargo xtask chaos`: users create and delete thousands of objects on a real API server while gc-daemon, its servers
//! and its connections fail. A seed chooses the moments of the failures.
//!
//! A scenario with users has a *plan* (see [`plan`]): groups of objects whose final state does not depend on timing.
//! Each such scenario (see [`scenarios`]) has its own namespace and gc-daemon. Threads that act as users (see
//! [`users`]) carry out the plan while the scenario injects faults. After the last fault, all objects must be as
//! planned within [`RECOVERY`]. Then the scenario checks that:
//!
//! - every object whose owners are all gone is deleted, and references to deleted owners are removed
//! - every other object still exists, with the same UID and the planned references
//! - each DELETE request of gc-daemon, even a refused one, had UID and resourceVersion preconditions and was for an
//!   object that the plan expects to be deleted
//! - memory, CPU time and the number of requests are within their limits
//! - gc-daemon has not panicked or exited unexpectedly

mod balancer;
mod comparison;
mod fairness;
mod hanging_start;
mod hostile;
mod live_bytes;
mod pki;
mod plan;
mod restarts;
mod rotation;
mod scenario_run;
mod scenarios;
pub mod soak;
mod tenant;
mod users;

use std::time::{Duration, Instant};

use gc_tests::random::Random;

use crate::chaos::pki::Pki;
use crate::chaos::plan::Kind;
use crate::chaos::scenario_run::{ScenarioRun, Setup};
use crate::chaos::scenarios::{ALL, Run, Scenario};
use crate::support::cargo::build_release_daemon;
use crate::support::dirs::RunDir;
use crate::support::failure::{Result, ensure};
use crate::support::flags;
use crate::support::interrupt;
use crate::support::kinds;
use crate::support::poll;
use crate::support::rig::{Extras, Rig, binaries_of};
use crate::support::suite::{self, Tally};

/// The time allowed to reach the planned state after the last fault and the last user request.
pub const RECOVERY: Duration = Duration::from_secs(60);
/// The maximum resident memory of gc-daemon.
pub const PEAK_BYTES_MAX: u64 = 128 << 20;
/// The maximum CPU usage of gc-daemon while a fault keeps it from using the API server, as a share of one core.
pub const QUIET_CPU_MAX: f64 = 0.1;
/// The maximum CPU usage of gc-daemon when it has nothing to do, as a share of one core.
pub const IDLE_CPU_MAX: f64 = 0.05;
/// The limit for gc-daemon's requests in a scenario: a number per planned object, plus a number per second. Without
/// faults, an object needs only a few requests. While connections are cut, each of about sixty watches may restart
/// every second.
pub const REQUESTS_MAX: (usize, usize) = (12, 100);

/// With `--no-time-limits`, each deadline is this many times as long. It then only ends a scenario that hangs.
const SLOWDOWN_WITHOUT_LIMITS: u32 = 5;

/// An audit policy that records each deletion with its body, and the metadata of all other requests of gc-daemon.
const AUDIT_POLICY: &str = r#"{
    "apiVersion": "audit.k8s.io/v1",
    "kind": "Policy",
    "omitStages": ["RequestReceived"],
    "rules": [
        { "level": "Request", "verbs": ["delete", "deletecollection"] },
        { "level": "Metadata", "users": ["system:serviceaccount:kube-system:gc-daemon-node"] },
        { "level": "None" }
    ]
}"#;

/// The default number of objects per scenario, and the default duration of a process pause or a proxy fault.
const SHORT: (usize, Duration) = (1_200, Duration::from_secs(4));
/// Like `SHORT`, for runs with `--minutes`.
const LONG: (usize, Duration) = (4_000, Duration::from_secs(60));

/// The scenarios that the flags run or list.
pub fn choose(flags: &flags::Chaos) -> Result<Vec<&'static Scenario>> {
    let mut chosen = suite::choose(ALL, |scenario| scenario.name, &flags.suite.only)?;
    if flags.suite.only.is_empty() && flags.minutes.is_none() && !flags.suite.list {
        chosen.retain(|scenario| !scenario.is_long);
    }
    Ok(chosen)
}

/// Runs the scenarios. Returns whether all passed.
pub fn run(flags: &flags::Chaos) -> Result<bool> {
    let chosen = choose(flags)?;
    if flags.suite.list {
        chosen.iter().for_each(|scenario| println!("{:<22} {}", scenario.name, scenario.description));
        return Ok(true);
    }
    let daemon = flags.suite.daemon.clone().map_or_else(build_release_daemon, Ok)?;
    if flags.no_time_limits {
        poll::slow_down(SLOWDOWN_WITHOUT_LIMITS);
    }
    let run_dir = RunDir::new("gc-chaos")?;
    let pki = Pki::new(run_dir.path())?;
    let extras = Extras {
        audit_policy: Some(AUDIT_POLICY),
        apiserver_flags: pki.apiserver_flags(),
        authority: Some(pki.both_authorities()),
        ..Extras::default()
    };
    let mut rig = Rig::start_with(binaries_of(&flags.suite.servers, &[])?, extras)?;
    let api = rig.api().clone();
    let widget = Kind::Widget.resource();
    api.define(&widget, &kinds::simple_definition(&widget))?;

    let (start, mut tally) = (Instant::now(), Tally::default());
    let mut seed = flags.seed.unwrap_or_else(Random::fresh_seed);
    let is_over = || flags.minutes.is_none_or(|minutes| start.elapsed() >= Duration::from_secs(60 * minutes));
    for round in 0.. {
        let (objects, pause) = if flags.minutes.is_none() { SHORT } else { LONG };
        let objects = flags.objects.unwrap_or(objects);
        let pause = flags.pause_seconds.map_or(pause, Duration::from_secs);
        eprintln!("chaos: --seed {seed}, {objects} objects a scenario, pauses of {} s", pause.as_secs());
        for scenario in &chosen {
            let namespace = format!("chaos-{round}-{}", scenario.name);
            let dir = run_dir.subdirectory(&namespace)?;
            let mut setup = Setup {
                rig: &mut rig,
                api: &api,
                pki: &pki,
                daemon: &daemon,
                dir: &dir,
                seed,
                objects,
                pause,
                restarts: flags.restarts,
                limits_cpu: !flags.no_time_limits,
            };
            let has_passed = suite::run(scenario.name, || {
                let figures = match scenario.run {
                    Run::WithUsers(fault) => ScenarioRun::play(&mut setup, &namespace, fault),
                    Run::Alone(run) => run(&mut setup),
                }?;
                let too_much = || format!("too much memory: {figures}\n# its logs: {}", dir.display());
                ensure(figures.peak_bytes <= PEAK_BYTES_MAX, too_much)?;
                Ok(figures.to_string())
            });
            tally.add(has_passed);
            interrupt::check()?;
            if flags.minutes.is_some() && is_over() {
                break;
            }
        }
        if is_over() {
            break;
        }
        seed = seed.wrapping_add(1);
    }
    Ok(tally.finish())
}
