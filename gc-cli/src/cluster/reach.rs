//! Connects to the gc-daemon that runs in the cluster.

use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::cluster::port_forward::{self, PortForward};
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;

impl Daemon {
    /// Connects to `url`, which is the value of `--daemon`, or else to the gc-daemon in the cluster.
    pub(crate) fn reach(
        cluster: &ClusterView,
        connection: &Connection,
        url: Option<&str>,
    ) -> Result<Daemon, Failure> {
        if let Some(url) = url.filter(|url| !url.is_empty()) {
            return Daemon::new(url);
        }
        let forward = PortForward::start(cluster, connection).map_err(|reason| {
            let advice = reason.advice();
            Failure::new(format!(
                "this command needs gc-daemon, or its address in --daemon ({reason}){advice}"
            ))
        })?;
        Ok(Daemon::behind(forward))
    }

    /// Connects to the gc-daemon in the cluster if that is possible, and prints nothing.
    pub(crate) fn reach_quietly(cluster: &Cluster, connection: &Connection) -> Option<Daemon> {
        let pod = port_forward::find(cluster, connection).ok()?;
        PortForward::to(cluster, &pod).ok().map(Daemon::behind)
    }
}
