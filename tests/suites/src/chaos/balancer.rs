//! gc-daemon behind a TCP balancer that loses connections without a word. No cascade may have to wait for a timeout.

use std::time::{Duration, Instant};

use gc_client::{ApiResource, Propagation};

use crate::chaos::scenario_run::{Figures, Setup};
use crate::support::api::Api;
use crate::support::collector::Collector;
use crate::support::failure::{Result, ensure};
use crate::support::interrupt::sleep;
use crate::support::poll::eventually;
use crate::support::proxy::{Mode, Proxy};
use crate::support::rig::Rig;
use crate::support::{kinds, kubeconfig};

/// Each timeout of gc-daemon that a lost connection could run into is at least this long.
const CASCADE_MAX: Duration = Duration::from_secs(10);
const DEADLINE: Duration = Duration::from_secs(180);
/// The number of custom kinds. Each has its own watch.
const KINDS: usize = 4;

/// The balancer forgets a connection that has had no data for a minute. The watch of a quiet kind has no event for longer.
pub fn forgets_idle(setup: &mut Setup<'_>) -> Result<Figures> {
    const IDLE_MAX: Duration = Duration::from_secs(60);
    let scene = Scene::start(setup, KINDS, 1)?;
    scene.proxy.set(Mode::ForgetIdle(IDLE_MAX));
    sleep(IDLE_MAX + Duration::from_secs(1))?;
    scene.measure(Duration::ZERO)
}

/// One of three API servers is frozen, and the balancer keeps choosing it.
pub fn keeps_frozen_server(setup: &mut Setup<'_>) -> Result<Figures> {
    /// Their DELETE requests need new connections.
    const DEPENDENTS: usize = 20;
    const PINGS_CONNECT_WITHIN: Duration = Duration::from_secs(20);
    /// A ping reaches the frozen server within 16 s, and times out after 10 s. Then all watches connect again.
    const NOTICED_WITHIN: Duration = Duration::from_secs(40);
    let scene = Scene::start(setup, 15, DEPENDENTS)?;
    sleep(PINGS_CONNECT_WITHIN)?;
    scene.proxy.freeze_third();
    sleep(NOTICED_WITHIN)?;
    scene.measure(Duration::from_secs(5))
}

/// Owners with dependents, and a collector that reaches the server through the proxy.
struct Scene {
    collector: Collector,
    proxy: Proxy,
    families: Vec<Family>,
    rig: Rig,
}

/// The paths of an owner and its dependents.
struct Family {
    owner: String,
    dependents: Vec<String>,
}

impl Scene {
    fn start(setup: &Setup<'_>, owners: usize, dependents: usize) -> Result<Scene> {
        let rig = Rig::start(setup.rig.binaries().clone())?;
        let api = rig.api();
        let resources: Vec<ApiResource> = (0..KINDS).map(custom_resource).collect();
        for resource in &resources {
            api.define(resource, &kinds::simple_definition(resource))?;
        }
        let mut families = Vec::new();
        for (number, resource) in resources.iter().cycle().take(owners).enumerate() {
            families.push(create_family(api, resource, &format!("owner-{number}"), dependents)?);
        }
        let proxy = Proxy::start(rig.address(), setup.seed)?;
        let proxied = setup.dir.join("daemon.kubeconfig");
        kubeconfig::redirect(&rig.daemon_kubeconfig(), &proxied, proxy.address)?;
        let mut launcher = setup.launcher(proxied);
        // Only a leader has an orphan record, which all deletions need.
        launcher.settings.add_flags(&["--leader-elect"]);
        Ok(Scene { collector: launcher.start()?, proxy, families, rig })
    }

    /// Deletes one owner after the other, with a pause after each cascade.
    fn measure(self, pause: Duration) -> Result<Figures> {
        let api = self.rig.api();
        let mut longest = Duration::ZERO;
        for Family { owner, dependents } in &self.families {
            let began = Instant::now();
            api.delete(owner, Propagation::Background)?;
            for dependent in dependents {
                eventually(&format!("{dependent} is deleted"), DEADLINE, || api.is_gone(dependent))?;
            }
            longest = longest.max(began.elapsed());
            sleep(pause)?;
        }
        let note =
            format!("the longest of {} cascades takes {:.1} s", self.families.len(), longest.as_secs_f64());
        ensure(longest < CASCADE_MAX, || note.clone())?;
        Ok(Figures {
            notes: vec![note],
            peak_bytes: self.collector.process.peak_bytes()?,
            ..Figures::default()
        })
    }
}

fn custom_resource(number: usize) -> ApiResource {
    kinds::namespaced("balancer.example", "v1", &format!("things{number}"), &format!("Thing{number}"))
}

fn create_family(api: &Api, resource: &ApiResource, name: &str, count: usize) -> Result<Family> {
    let owner = [api.create_owned(resource, "default", name, &[])?];
    let mut dependents = Vec::new();
    for number in 0..count {
        let dependent = format!("{name}-{number}");
        api.create_owned(resource, "default", &dependent, &owner)?;
        dependents.push(resource.path("default", &dependent));
    }
    Ok(Family { owner: resource.path("default", name), dependents })
}
