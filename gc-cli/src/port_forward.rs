//! Finds gc-daemon in the cluster, and forwards its port with kubectl.

use std::fmt;
use std::io::{self, BufRead, BufReader};
use std::process::{Child, ChildStdout, Command, Stdio};

use serde_json::Value;

use crate::cluster::Cluster;
use crate::connection::Connection;

/// The default port of gc-daemon's `--metrics-bind-address`, where it also serves the web UI and the journal.
const PORT: u16 = 10_262;

/// Why no port can be forwarded to gc-daemon.
pub(crate) enum ForwardError {
    PodsNotServed,
    Search(gc_client::Error),
    NotRunning { namespace: String },
    CannotRunKubectl(io::Error),
    NoOutput,
    KubectlFailed { pod: String },
}

impl fmt::Display for ForwardError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ForwardError::PodsNotServed => f.write_str("pods are not served"),
            ForwardError::Search(error) => write!(f, "cannot search for gc-daemon: {error}"),
            ForwardError::NotRunning { namespace } => {
                write!(f, "gc-daemon does not run in the namespace {namespace}")
            }
            ForwardError::CannotRunKubectl(error) => write!(f, "cannot run kubectl: {error}"),
            ForwardError::NoOutput => f.write_str("kubectl has no output"),
            ForwardError::KubectlFailed { pod } => write!(f, "kubectl cannot forward a port to {pod}"),
        }
    }
}

/// A running `kubectl port-forward`. Dropping it kills the process.
pub(crate) struct PortForward {
    pub(crate) pod: String,
    pub(crate) url: String,
    child: Child,
    output: BufReader<ChildStdout>,
}

impl PortForward {
    /// Forwards the local `port` to the gc-daemon leader; 0 means any free port.
    pub(crate) fn start(
        cluster: &Cluster,
        connection: &Connection,
        port: u16,
    ) -> Result<PortForward, ForwardError> {
        let namespace = &connection.daemon_namespace;
        let pod = format!("pod/{}", find_leader(cluster, namespace)?);
        let mut kubectl = Command::new("kubectl");
        kubectl.args([
            "port-forward",
            "--address=127.0.0.1",
            "--namespace",
            namespace,
            &pod,
            &format!("{port}:{PORT}"),
        ]);
        kubectl.args(connection.kubectl_arguments());
        let mut child = kubectl.stdout(Stdio::piped()).spawn().map_err(ForwardError::CannotRunKubectl)?;
        let output = BufReader::new(child.stdout.take().ok_or(ForwardError::NoOutput)?);
        let mut forward = PortForward { pod, url: String::new(), child, output };
        let url = |line: String| {
            Some(format!("http://{}", line.strip_prefix("Forwarding from ")?.split(' ').next()?))
        };
        let url = (&mut forward.output).lines().map_while(Result::ok).find_map(url);
        forward.url = url.ok_or_else(|| ForwardError::KubectlFailed { pod: forward.pod.clone() })?;
        Ok(forward)
    }

    /// Blocks until kubectl exits, and discards its output. kubectl prints a line for each connection, so it would
    /// block on a full pipe if nothing read the output.
    pub(crate) fn wait(&mut self) {
        let _ = io::copy(&mut self.output, &mut io::sink());
    }
}

impl Drop for PortForward {
    fn drop(&mut self) {
        // Ignore errors, because `drop` cannot return them.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Finds the gc-daemon pod that holds the Lease. Falls back to any running gc-daemon pod, because dry-run mode uses no
/// Lease. Only `namespace` is searched, because any tenant could give a pod gc-daemon's label.
fn find_leader(cluster: &Cluster, namespace: &str) -> Result<String, ForwardError> {
    let path = cluster.built_in("", "pods").ok_or(ForwardError::PodsNotServed)?.path(namespace, "");
    let pods = cluster.list_objects(&format!("{path}?labelSelector=app.kubernetes.io%2Fname%3Dgc-daemon"));
    let pods = pods.map_err(ForwardError::Search)?;
    let lease = cluster.read_built_in("coordination.k8s.io", "leases", namespace, "gc-daemon");
    let holder = lease["spec"]["holderIdentity"].as_str().unwrap_or_default();
    let host = holder.split('_').next().unwrap_or_default();
    // The Lease identifies its holder by host name: the pod's name, or the node's name if the pod uses `hostNetwork`.
    let leads = |pod: &&Value| pod["metadata"]["name"] == host || pod["spec"]["nodeName"] == host;
    let leader = pods.iter().filter(|pod| pod["status"]["phase"] == "Running").max_by_key(leads);
    let name = leader.and_then(|pod| pod["metadata"]["name"].as_str());
    name.map(str::to_owned).ok_or_else(|| ForwardError::NotRunning { namespace: namespace.to_owned() })
}
