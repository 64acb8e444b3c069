//! `cargo xtask assumptions`: tests every assumption in `docs/dev/assumptions.md` against real API servers.
//!
//! All checks share two kube-apiservers with one etcd. Some checks run continuously through all phases: the second
//! server starts, its watch cache becomes stale, etcd is paused, and the second server stops.

mod ask;
mod discovery;
mod etcd_proxy;
mod extension;
mod leases;
mod past;
mod reads;
mod restore;
mod servers;
mod watches;
mod writes;

use std::thread::{self, Scope, ScopedJoinHandle};
use std::time::Duration;

use crate::assumptions::etcd_proxy::EtcdProxy;
use crate::assumptions::servers::{DEADLINE, Servers};
use crate::support::api::Api;
use crate::support::dirs;
use crate::support::failure::Result;
use crate::support::flags;
use crate::support::poll::eventually;
use crate::support::rig::{Replica, Rig, binaries_of};
use crate::support::suite::{self, Tally};
use crate::support::threads;

const PAGE: &str = include_str!("../../../../docs/dev/assumptions.md");
/// How many times etcd is paused, and for how long. A pause is shorter than kube-apiserver's timeouts for etcd, which
/// are at least 2 s.
const ETCD_PAUSES: (usize, Duration) = (3, Duration::from_millis(1500));

/// A check of one assumption about the API server. Some checks confirm a guarantee, and others confirm that a guarantee
/// is missing.
struct Check {
    /// The name used in `docs/dev/assumptions.md`.
    name: &'static str,
    run: Run,
}

/// A check that runs on the shared servers. If it passes, it returns a short summary for the report.
type OnServers = fn(&Servers) -> Result<String>;

/// When a check runs.
#[derive(Clone, Copy)]
enum Run {
    /// Starts before the second server answers, and may continue until that server has stopped.
    Throughout(OnServers),
    /// While both servers are ready, in parallel with the other `Healthy` checks.
    Healthy(OnServers),
    /// After the `Healthy` checks, one at a time, because each makes the second server's watch cache stale.
    Stale(OnServers),
    /// At the very end, on the first server only.
    Last(fn(&mut Rig, &Api) -> Result<String>),
}

static ALL: [Check; 39] = [
    Check { name: "delete-preconditions", run: Run::Healthy(writes::delete_preconditions) },
    Check { name: "delete-on-a-stale-server", run: Run::Stale(writes::on_a_stale_server) },
    Check { name: "patch-preconditions", run: Run::Healthy(writes::patch_preconditions) },
    Check { name: "uids", run: Run::Healthy(writes::uids) },
    Check { name: "object-versions", run: Run::Healthy(writes::object_versions) },
    Check { name: "named-404", run: Run::Throughout(reads::named_404) },
    Check { name: "unreadable-kinds", run: Run::Healthy(reads::unreadable_kinds) },
    Check { name: "reads-are-current", run: Run::Throughout(reads::reads_are_current) },
    Check { name: "lists-are-current", run: Run::Throughout(reads::lists_are_current) },
    Check { name: "pages", run: Run::Healthy(reads::pages) },
    Check { name: "metadata-lists", run: Run::Healthy(reads::metadata_lists) },
    Check { name: "watches", run: Run::Throughout(watches::watches) },
    Check { name: "deleted-events", run: Run::Healthy(watches::deleted_events) },
    Check { name: "old-and-future-versions", run: Run::Healthy(watches::old_and_future_versions) },
    Check { name: "versions-grow", run: Run::Throughout(reads::versions_grow) },
    Check { name: "deletion-is-final", run: Run::Healthy(writes::deletion_is_final) },
    Check { name: "deletion-policies", run: Run::Healthy(writes::deletion_policies) },
    Check { name: "background-delete-refused", run: Run::Healthy(writes::background_delete_refused) },
    Check { name: "refused-with-404", run: Run::Healthy(writes::refused_with_404) },
    Check { name: "strategic-merge", run: Run::Healthy(writes::strategic_merge) },
    Check { name: "json-patch", run: Run::Healthy(writes::json_patch) },
    Check { name: "dry-run", run: Run::Healthy(writes::dry_run) },
    Check { name: "leases", run: Run::Healthy(leases::leases) },
    Check { name: "discovery-when-ready", run: Run::Throughout(discovery::discovery_when_ready) },
    Check { name: "discovery-while-starting", run: Run::Throughout(discovery::discovery_while_starting) },
    Check { name: "definitions-while-starting", run: Run::Throughout(discovery::definitions_while_starting) },
    Check { name: "definitions-outlive-objects", run: Run::Healthy(discovery::definitions_outlive_objects) },
    Check { name: "established-definitions", run: Run::Healthy(discovery::established_definitions) },
    Check { name: "aggregated-api-down", run: Run::Healthy(discovery::aggregated_api_down) },
    Check {
        name: "aggregated-discovery-shrinks",
        run: Run::Healthy(discovery::aggregated_discovery_shrinks),
    },
    Check { name: "date-header", run: Run::Healthy(reads::date_header) },
    Check { name: "open-watch-is-behind", run: Run::Stale(watches::open_watch_is_behind) },
    Check { name: "page-on-a-stale-server", run: Run::Stale(reads::page_on_a_stale_server) },
    Check { name: "ended-watch-is-behind", run: Run::Stale(watches::ended_watch_is_behind) },
    Check { name: "quiet-watch", run: Run::Throughout(watches::quiet_watch) },
    Check { name: "past-lists", run: Run::Last(past::lists) },
    Check { name: "past-events", run: Run::Last(past::events) },
    Check { name: "past-of-definitions", run: Run::Last(past::definitions) },
    Check { name: "restored-etcd", run: Run::Last(restore::restored_etcd) },
];

/// Runs the checks. Returns whether all passed.
pub fn run(flags: &flags::Assumptions) -> Result<bool> {
    if flags.list {
        PAGE.lines().filter(|line| line.starts_with("| ")).for_each(|line| println!("{line}"));
        return Ok(true);
    }
    let chosen = suite::choose(&ALL, |check| check.name, &flags.only)?;
    let mut rig = Rig::start(binaries_of(&flags.servers, &[])?)?;
    let failed = check_all(&mut rig, &chosen).inspect_err(|_| dirs::keep())?;
    Ok(Tally { passed: (chosen.len() - failed) as u64, failed: failed as u64 }.finish())
}

/// Runs the checks and returns how many failed.
fn check_all(rig: &mut Rig, chosen: &[&'static Check]) -> Result<usize> {
    let api = Api::load(&rig.admin_kubeconfig())?;
    servers::prepare(&api)?;
    let proxy = EtcdProxy::start(rig.etcd_address())?;
    let mut replica = rig.start_replica(proxy.address)?;
    let servers = Servers::new(rig, &replica, proxy)?;
    let mut failed = thread::scope(|scope| -> Result<usize> {
        let throughout = start(scope, &servers, chosen, |run| match run {
            Run::Throughout(check) => Some(check),
            _ => None,
        });
        let throughout = throughout.inspect_err(|_| servers.end())?;
        let failed = go_through_phases(rig, &mut replica, &servers, chosen);
        servers.end();
        Ok(failed? + count_failed(throughout))
    })?;
    for check in chosen {
        if let Run::Last(run) = check.run {
            failed += usize::from(!suite::run(check.name, || run(rig, &api)));
        }
    }
    Ok(failed)
}

/// Waits for the second server, and runs the `Healthy` checks and then the `Stale` checks. Then pauses etcd and stops
/// the second server, to expose the running `Throughout` checks to these faults. Returns how many `Healthy` and `Stale`
/// checks failed.
fn go_through_phases(
    rig: &mut Rig,
    replica: &mut Replica,
    servers: &Servers,
    chosen: &[&'static Check],
) -> Result<usize> {
    eventually("the second server is ready", DEADLINE, || {
        replica.process.check_alive()?;
        ask::get(&servers.second, "/readyz").poll()
    })?;
    let mut failed = thread::scope(|scope| {
        let healthy = start(scope, servers, chosen, |run| match run {
            Run::Healthy(check) => Some(check),
            _ => None,
        });
        healthy.map(count_failed)
    })?;
    for check in chosen {
        if let Run::Stale(run) = check.run {
            failed += usize::from(!suite::run(check.name, || run(servers)));
        }
    }
    let (count, pause) = ETCD_PAUSES;
    for _ in 0..count {
        rig.etcd.signal("STOP")?;
        thread::sleep(pause);
        rig.etcd.signal("CONT")?;
        thread::sleep(pause);
    }
    replica.process.terminate(DEADLINE)?;
    Ok(failed)
}

type Running<'scope> = ScopedJoinHandle<'scope, bool>;

/// Starts the chosen checks of one phase, each in a thread of its own.
fn start<'scope>(
    scope: &'scope Scope<'scope, '_>,
    servers: &'scope Servers,
    chosen: &[&'static Check],
    of_phase: impl Fn(Run) -> Option<OnServers>,
) -> Result<Vec<Running<'scope>>> {
    let checks = chosen.iter().filter_map(|check| Some((check.name, of_phase(check.run)?)));
    checks
        .map(|(name, run)| threads::spawn_scoped(scope, name, move || suite::run(name, || run(servers))))
        .collect()
}

/// Waits for the checks and returns how many failed.
fn count_failed(running: Vec<Running<'_>>) -> usize {
    running.into_iter().map(ScopedJoinHandle::join).filter(|passed| !matches!(passed, Ok(true))).count()
}
