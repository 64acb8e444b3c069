//! Simulates the controllers of gc-protection. Users create, bind and delete a few Nodes, pods, claims and volumes under
//! the same names again and again. Watches lag and list again, requests wait and fail, and the controllers are paused
//! and restarted. `checks` has the rules for each write, and for the objects that are left when all is quiet.
//!
//! gc-daemon also checks waiting objects every two minutes. The simulation does not, so the watches alone must start
//! every attempt that is needed.

mod checks;
mod controller;
mod requests;
mod users;

use std::time::Duration;

use gc_protection::Controller;

use super::{Check, Failure, Options, Trace, Violation};
use crate::random::Random;
use crate::sim::{ApiServer, Timestamp};
use controller::Running;

/// The number of steps in which users act and faults happen.
const STORM_STEPS: u32 = 600;
/// The controllers must be idle this many steps after the storm.
const REST_STEPS_MAX: u32 = 5_000;
const NAMESPACE: &str = "default";

/// The server, and what the controllers' requests pass through.
struct Cluster<'o> {
    server: ApiServer,
    now: Duration,
    random: Random,
    has_faults: bool,
    options: &'o Options,
}

impl Cluster<'_> {
    fn time(&self) -> Timestamp {
        Timestamp::UNIX_EPOCH + self.now
    }
}

/// Runs one seed.
pub(super) fn run(seed: u64, options: &Options, mut trace: Option<Trace<'_>>) -> Result<(), Box<Failure>> {
    let (server, random) = (ApiServer::new(seed), Random::apart(seed, 0x1_05e));
    let mut cluster =
        Cluster { server, now: Duration::ZERO, random, has_faults: options.has_faults, options };
    let mut controllers =
        [Controller::Claims, Controller::Volumes, Controller::NodelessPods].map(Running::new);
    let (storm_steps, mut disturbances) = (STORM_STEPS.min(options.steps_max), 0);
    let failure = |violation, step, disturbances| {
        Box::new(Failure { seed, violation, step: u64::from(step), disturbances })
    };
    for step in 0..storm_steps + REST_STEPS_MAX {
        let is_storm = step < storm_steps;
        cluster.has_faults &= is_storm;
        cluster.now += cluster.random.millis(0, 40);
        let controller = cluster.random.below(controllers.len());
        let result = if is_storm && cluster.random.permille(200) {
            disturbances += 1;
            if options.skip.contains(&(disturbances - 1)) {
                continue;
            }
            Ok(disturb(&mut cluster, &mut controllers[controller]))
        } else if !is_storm && controllers.iter_mut().all(|running| running.is_idle(&cluster.server)) {
            return checks::at_rest(&cluster.server)
                .map_err(|violation| failure(violation, step, disturbances));
        } else {
            controllers[controller].step(&mut cluster)
        };
        let line = result.map_err(|violation| failure(violation, step, disturbances))?;
        if let Some(trace) = trace.as_mut().filter(|_| !line.is_empty()) {
            trace(&format!("{:8.3} {line}", cluster.now.as_secs_f64()));
        }
    }
    let violation =
        Violation::new(Check::NoRest, "the controllers of gc-protection are still busy".to_owned());
    Err(failure(violation, storm_steps + REST_STEPS_MAX, disturbances))
}

fn disturb(cluster: &mut Cluster<'_>, controller: &mut Running) -> String {
    match cluster.random.below(50) {
        0 => controller.restart(),
        1 => controller.lose_watch(cluster),
        2..=9 => {
            cluster.now += cluster.random.millis(1_000, 12_000);
            "the controllers are paused".into()
        }
        _ => users::act(cluster),
    }
}
