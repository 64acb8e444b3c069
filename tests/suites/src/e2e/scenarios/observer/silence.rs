//! The only API server of gc-daemon freezes, and then shuts down. In both cases, its watches stay open.

use super::launcher;
use crate::e2e::world::{DEADLINE, World};
use crate::support::api::Api;
use crate::support::collector::sum_of_samples;
use crate::support::dirs::RunDir;
use crate::support::failure::{Result, ensure};
use crate::support::poll::{Poll, eventually};

const SILENT: &str = "ready: the API server does not answer";

pub fn is_reported(world: &mut World<'_>) -> Result<()> {
    let rig = world.cluster().as_rig()?;
    let dir = RunDir::new("gc-silence")?;
    let replica = rig.start_replica(rig.etcd_address())?;
    eventually("the second API server is ready", 2 * DEADLINE, || {
        Ok(Poll::done_if_ok(replica.api.text("/readyz")))
    })?;
    let kubeconfig = rig.dir().join("replica-admin.kubeconfig");
    let other_watches = open_watches(&replica.api)?;
    // A dry run leaves the objects of other scenarios alone.
    let daemon =
        launcher(world, kubeconfig, &dir)?.start_with(|settings| settings.add_flags(&["--dry-run"]))?;
    // gc-daemon is ready before it has opened all watches. A watch that is still connecting to the frozen server would
    // time out, and /status would report that instead of the silence.
    let expected = other_watches + daemon.metric("gc_kind_synced", "")?;
    eventually("all watches are open", DEADLINE, || {
        let open = open_watches(&replica.api)?;
        Ok(Poll::done_if_ok(ensure(expected <= open, || format!("{open} of {expected}"))))
    })?;

    replica.process.signal("STOP")?;
    world.wait_for_instance_page(&daemon, "/status", SILENT)?;
    let log = daemon.process.whole_log();
    ensure(!log.contains("no API server responds"), || {
        format!("the report has waited for the pause:\n{log}")
    })?;
    replica.process.signal("CONT")?;
    world.wait_for_instance_page(&daemon, "/status", "ready: yes")?;

    replica.process.signal("TERM")?;
    world.wait_for_instance_page(&daemon, "/status", SILENT)
}

fn open_watches(api: &Api) -> Result<f64> {
    Ok(sum_of_samples(&api.metrics()?, "apiserver_longrunning_requests", "verb=\"WATCH\""))
}
