//! Finds gc-daemon in the cluster, forwards its port with kubectl, and queries its HTTP endpoints.

use std::io::{self, BufRead, BufReader};
use std::process::{Child, ChildStdout, Command, Stdio};

use gc_client::{Client, Config, Options, Request};
use gc_core::api::escape_into;
use gc_graph::Coordinate;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::cluster::Cluster;
use crate::connection::Connection;
use crate::failure::Failure;

/// The default port of gc-daemon's `--metrics-bind-address`, where it also serves the web UI and the journal.
const PORT: u16 = 10_262;

/// A client for the HTTP endpoints of gc-daemon.
pub(crate) struct Daemon {
    url: String,
    client: Client,
}

impl Daemon {
    pub(crate) fn new(url: &str) -> Result<Daemon, Failure> {
        let client = Client::new(&Config::plain(url), &Options::default());
        let client = client.map_err(|error| Failure::Other(format!("--daemon {url}: {error}")))?;
        Ok(Daemon { url: url.to_owned(), client })
    }

    pub(crate) fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Failure> {
        let failed = |why: String| Failure::Other(format!("--daemon {}: {why}", self.url));
        let answer = self.client.send_ok(&Request::get(path, "application/json"));
        let answer = answer.map_err(|error| failed(error.to_string()))?;
        serde_json::from_slice(&answer.body)
            .map_err(|error| failed(format!("the answer is not from gc-daemon: {error}")))
    }

    /// Asks gc-daemon for the objects that match `text`. [`gc_core::explain::search`] describes the matching.
    pub(crate) fn search(&self, text: &str) -> Result<Vec<Coordinate>, Failure> {
        let mut path = "/ui/search?text=".to_owned();
        escape_into(&mut path, text);
        self.get(&path)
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
    /// Forwards the local `port` to the gc-daemon leader; 0 means any free port. The error is a message for the user.
    pub(crate) fn start(
        cluster: &Cluster,
        connection: &Connection,
        port: u16,
    ) -> Result<PortForward, String> {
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
        let mut child =
            kubectl.stdout(Stdio::piped()).spawn().map_err(|error| format!("cannot run kubectl: {error}"))?;
        let output = BufReader::new(child.stdout.take().ok_or("kubectl has no output")?);
        let mut forward = PortForward { pod, url: String::new(), child, output };
        let url = |line: String| {
            Some(format!("http://{}", line.strip_prefix("Forwarding from ")?.split(' ').next()?))
        };
        let url = (&mut forward.output).lines().map_while(Result::ok).find_map(url);
        forward.url = url.ok_or_else(|| format!("kubectl cannot forward a port to {}", forward.pod))?;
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
fn find_leader(cluster: &Cluster, namespace: &str) -> Result<String, String> {
    let path = cluster.built_in("", "pods").ok_or("pods are not served")?.path(namespace, "");
    let pods = cluster.list_objects(&format!("{path}?labelSelector=app.kubernetes.io%2Fname%3Dgc-daemon"));
    let pods = pods.map_err(|error| format!("cannot search for gc-daemon: {error}"))?;
    let lease = cluster.read_built_in("coordination.k8s.io", "leases", namespace, "gc-daemon");
    let holder = lease["spec"]["holderIdentity"].as_str().unwrap_or_default();
    let host = holder.split('_').next().unwrap_or_default();
    // The Lease identifies its holder by host name: the pod's name, or the node's name if the pod uses `hostNetwork`.
    let leads = |pod: &&Value| pod["metadata"]["name"] == host || pod["spec"]["nodeName"] == host;
    let leader = pods.iter().filter(|pod| pod["status"]["phase"] == "Running").max_by_key(leads);
    let name = leader.and_then(|pod| pod["metadata"]["name"].as_str());
    name.map(str::to_owned).ok_or_else(|| format!("gc-daemon does not run in the namespace {namespace}"))
}
