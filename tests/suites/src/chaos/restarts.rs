//! Restarts an API server with hundreds of CustomResourceDefinitions at random moments. For several seconds after each
//! start, discovery returns no custom resources (S8). No object may be deleted because of that.

use std::time::{Duration, Instant};

use gc_client::{ApiResource, Propagation};
use gc_tests::random::Random;
use serde_json::json;

use crate::chaos::scenario_run::{Figures, Setup};
use crate::e2e::{HOLD, State};
use crate::support::api::Api;
use crate::support::collector::Supervisor;
use crate::support::failure::{Failure, Result, ensure};
use crate::support::interrupt::sleep;
use crate::support::kinds::{self, simple_definition};
use crate::support::poll::{Poll, eventually};
use crate::support::rig::Rig;

/// The number of CRDs. After a start, the server needs about six seconds until it serves all of them.
const DEFINITIONS: usize = 300;
/// How many owners a round deletes with the Orphan policy, and how many with the Foreground policy.
const OWNERS: usize = 6;
/// The timeout of each wait: for a restarted server to become ready, for a resource to be served, and for an object to
/// be deleted.
const DEADLINE: Duration = Duration::from_secs(180);
/// The upper bound of the random waits between restarts. It is longer than the server needs to serve all CRDs, so that
/// a restart can happen at any stage of the server's startup.
const WAIT_MS_MAX: u64 = 9_000;

/// How many times a CRD is changed after a server restart. Together, the changes take about as long as the server needs
/// to complete its discovery data.
const CHANGES: usize = 12;
const CHANGE_INTERVAL: Duration = Duration::from_millis(500);

/// Which processes are restarted in a round.
#[derive(Clone, Copy, Debug)]
enum Restart {
    /// Only the API server. gc-daemon keeps running.
    Server,
    /// The API server and gc-daemon at the same time, then gc-daemon again a moment later.
    Together,
    /// The API server and gc-daemon, each at a random moment.
    Apart,
}

/// An owner (a ConfigMap) and its dependent (a custom object). Holds the paths of both, and the UID of the dependent.
struct Family {
    owner: String,
    dependent: String,
    uid: String,
}

struct Scene {
    daemon: Supervisor,
    api: Api,
    rig: Rig,
    random: Random,
    resources: Vec<ApiResource>,
}

/// Checks that, despite restarts, orphaned dependents survive, and owners in foreground deletion wait for their
/// blocking dependents.
pub fn restarts(setup: &mut Setup<'_>) -> Result<Figures> {
    let start = Instant::now();
    let mut scene = Scene::new(setup)?;
    let mut figures = Figures::default();
    figures.notes.push(format!("{DEFINITIONS} definitions in {:.0} s", start.elapsed().as_secs_f64()));
    let start = Instant::now();
    for round in 0..setup.restarts {
        let restart = [Restart::Server, Restart::Together, Restart::Apart][round as usize % 3];
        let began = Instant::now();
        let outcome = scene.round(round, restart);
        outcome.map_err(|failure| failure.context(format!("round {round}, {restart:?}")))?;
        eprintln!("chaos: round {round}, {restart:?}: {:.0} s", began.elapsed().as_secs_f64());
        figures.peak_bytes = figures.peak_bytes.max(scene.daemon.running()?.process.peak_bytes()?);
    }
    let (rounds, families) = (setup.restarts, setup.restarts as usize * OWNERS);
    figures.notes.push(format!("{rounds} rounds of restarts in {:.0} s", start.elapsed().as_secs_f64()));
    figures.notes.push(format!("{families} orphaned objects alive, {families} owners went last"));
    Ok(figures)
}

impl Scene {
    fn new(setup: &Setup<'_>) -> Result<Scene> {
        let rig = Rig::start(setup.rig.binaries().clone())?;
        let api = rig.api().clone();
        let resource = |n: usize| {
            let group = format!("g{}.restarts.example", n / 10);
            kinds::namespaced(&group, "v1", &format!("things{n}"), &format!("Thing{n}"))
        };
        let resources: Vec<ApiResource> = (0..DEFINITIONS).map(resource).collect();
        for resource in &resources {
            api.create_definition(&simple_definition(resource))?;
        }
        // Run gc-daemon as an administrator, so that it sees the earliest, incomplete discovery responses. Its service
        // account would be rejected until the server has loaded the RBAC roles.
        let daemon = Supervisor::new(setup.launcher(rig.admin_kubeconfig()));
        let random = Random::new(setup.seed);
        let mut scene = Scene { daemon, api, rig, random, resources };
        scene.wait_until_served()?;
        scene.daemon.start()?;
        Ok(scene)
    }

    fn round(&mut self, round: u32, restart: Restart) -> Result<()> {
        let orphaned = self.families(round, "orphaned")?;
        let blocked = self.families(round, "blocked")?;
        self.delete_and_restart(restart, &orphaned, &blocked)?;
        self.wait_until_served()?;
        for family in &orphaned {
            self.wait_until_gone(&family.owner)?;
        }
        // The orphaned dependents must survive a restart of gc-daemon, although the new process does not know that
        // their owners were deleted with the Orphan policy.
        self.daemon.respawn()?;
        self.settle(round)?;
        for family in &orphaned {
            self.expect_dependent(family, "its owner was deleted with Orphan", |state| !state.being_deleted)?;
        }
        for family in &blocked {
            self.expect_dependent(family, "it carries a finalizer", |_| true)?;
            let Family { owner, dependent, .. } = family;
            let is_waiting = self.state(owner)?.is_some_and(|state| state.has("foregroundDeletion"));
            ensure(is_waiting, || format!("ORDER: {owner} went before {dependent}"))?;
            let change = json!({ "metadata": { "finalizers": null } });
            self.api.merge_patch(dependent, &change)?;
        }
        for family in &blocked {
            self.wait_until_gone(&family.owner)?;
            self.wait_until_gone(&family.dependent)?;
        }
        Ok(())
    }

    fn delete_and_restart(
        &mut self,
        restart: Restart,
        orphaned: &[Family],
        blocked: &[Family],
    ) -> Result<()> {
        let delete = |scene: &Scene| {
            let orphaned = orphaned.iter().map(|family| (family, Propagation::Orphan));
            let blocked = blocked.iter().map(|family| (family, Propagation::Foreground));
            orphaned
                .chain(blocked)
                .try_for_each(|(family, policy)| scene.api.delete(&family.owner, policy).map(drop))
        };
        match restart {
            Restart::Server => {
                delete(self)?;
                self.rig.restart_apiserver()?;
                self.change_a_definition()
            }
            Restart::Together => {
                self.daemon.kill();
                delete(self)?;
                self.rig.restart_apiserver()?;
                self.daemon.respawn()?;
                self.wait_random_time()?;
                self.daemon.respawn()
            }
            Restart::Apart => {
                self.rig.restart_apiserver()?;
                self.rig.wait_until_ready(DEADLINE)?;
                self.wait_random_time()?;
                delete(self)?;
                self.daemon.respawn()?;
                self.wait_random_time()?;
                self.rig.restart_apiserver()
            }
        }
    }

    /// Patches a CRD repeatedly, which makes gc-daemon run discovery. Otherwise gc-daemon would rarely run discovery
    /// while the server is starting.
    fn change_a_definition(&mut self) -> Result<()> {
        let path = kinds::definition_path(&self.resources[0]);
        for change in 0..CHANGES {
            let annotations = json!({ "change": change.to_string() });
            // Ignore errors, because the server may still be starting.
            self.api.merge_patch(&path, &json!({ "metadata": { "annotations": annotations } })).ok();
            sleep(CHANGE_INTERVAL)?;
        }
        Ok(())
    }

    /// Creates `OWNERS` ConfigMaps, each with one dependent of a random custom kind. If `what` is "blocked", the
    /// dependents have a finalizer.
    fn families(&mut self, round: u32, what: &str) -> Result<Vec<Family>> {
        (0..OWNERS).map(|n| self.family(&format!("{what}-{round}-{n}"), what == "blocked")).collect()
    }

    fn family(&mut self, name: &str, is_held: bool) -> Result<Family> {
        let config_maps = kinds::config_map();
        let owner = self.api.create_bare(&config_maps, "default", &json!({ "name": name }))?;
        let resource = &self.resources[self.random.below(self.resources.len())];
        let reference = kinds::reference_to(&config_maps, &owner, true);
        let finalizers = if is_held { vec![HOLD] } else { Vec::new() };
        let metadata = json!({ "name": name, "ownerReferences": [reference], "finalizers": finalizers });
        let dependent = State::of(&self.api.create_bare(resource, "default", &metadata)?);
        let (owner, path) = (config_maps.path("default", name), resource.path("default", name));
        Ok(Family { owner, dependent: path, uid: dependent.uid })
    }

    fn wait_random_time(&mut self) -> Result<()> {
        sleep(Duration::from_millis(self.random.number_below(WAIT_MS_MAX)))
    }

    fn wait_until_served(&mut self) -> Result<()> {
        self.rig.wait_until_ready(DEADLINE)?;
        for resource in &self.resources {
            let path = resource.path("default", "none");
            // Retry on errors: until the resource is served, the server returns a 404 without a `Status` body.
            eventually(&format!("{path} is served"), DEADLINE, || Ok(Poll::done_if_ok(self.api.get(&path))))?;
        }
        Ok(())
    }

    /// Creates garbage and waits until it is deleted, which shows that gc-daemon has processed the earlier events.
    fn settle(&mut self, round: u32) -> Result<()> {
        let name = format!("garbage-{round}");
        let family = self.family(&name, false)?;
        self.api.delete(&family.owner, Propagation::Background)?;
        self.wait_until_gone(&family.dependent)
    }

    fn state(&self, path: &str) -> Result<Option<State>> {
        Ok(self.api.get(path)?.map(|object| State::of(&object)))
    }

    fn wait_until_gone(&mut self, path: &str) -> Result<()> {
        let (api, what) = (&self.api, format!("{path} is deleted"));
        let gone = self.daemon.eventually(&what, DEADLINE, || {
            // Retry on errors, because the API server may be restarting.
            Ok(api.is_gone(path).unwrap_or_else(|failure| Poll::NotYet(failure.to_string())))
        });
        gone.map_err(|failure| failure.with_log(&self.daemon.log_tail()))
    }

    fn expect_dependent(&self, family: &Family, why: &str, is: impl Fn(&State) -> bool) -> Result<()> {
        let Family { dependent, uid, .. } = family;
        match self.state(dependent)?.filter(|state| state.uid == *uid) {
            Some(state) if is(&state) => Ok(()),
            Some(state) => Err(Failure::new(format!("WRONG DELETE: {dependent} is {state}, but {why}"))),
            None => Err(Failure::new(format!("WRONG DELETE: {dependent} is gone, but {why}"))),
        }
    }
}
