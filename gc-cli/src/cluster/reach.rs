//! Connects to the gc-daemon that runs in the cluster.

use std::process::Stdio;

use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::cluster::port_forward::{self, DaemonPod, PortForward};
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
        let forward = PortForward::start(cluster, connection, 0).map_err(|reason| {
            let advice = reason.advice();
            Failure::new(format!(
                "this command needs gc-daemon, or its address in --daemon ({reason}){advice}"
            ))
        })?;
        Daemon::behind(forward)
    }

    /// Connects to the gc-daemon in the cluster if that is possible, and prints nothing.
    pub(crate) fn reach_quietly(cluster: &Cluster, connection: &Connection) -> Option<Daemon> {
        Daemon::in_pod_quietly(&port_forward::find(cluster, connection).ok()?, connection)
    }

    /// Connects to the gc-daemon in this pod if that is possible, and prints nothing.
    pub(crate) fn in_pod_quietly(pod: &DaemonPod, connection: &Connection) -> Option<Daemon> {
        Daemon::behind(PortForward::to(pod, connection, 0, Stdio::null()).ok()?).ok()
    }

    pub(crate) fn behind(forward: PortForward) -> Result<Daemon, Failure> {
        Ok(Daemon::new(&forward.url)?.in_pod(&forward.pod.to_string(), Box::new(forward)))
    }
}
