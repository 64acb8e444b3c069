//! Finds gc-daemon in the cluster, and reaches its port through the API server.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_api::json::{Json, text};
use gc_client::Error;
use gc_client::ListQuery;
use gc_forward::PodPort;
use serde_json::{Value, json};

use crate::cluster::connection::Connection;
use crate::cluster::{Cluster, leases};
use crate::output::text::shorten;

/// The default port of gc-daemon's `--metrics-bind-address`, where it also serves the web UI and the journal.
const PORT: u16 = 10_262;
/// The label `app.kubernetes.io/name` of an instance that runs only the trash.
pub(crate) const TRASH_LABEL: &str = "gc-daemon-trash";
/// The namespace that is searched first. Only administrators can create pods there.
const DEFAULT_NAMESPACE: &str = "kube-system";
/// The maximum number of service accounts that are checked, because tenants can create any number of pods.
const ACCOUNTS_MAX: usize = 20;

/// Why no port can be forwarded to gc-daemon.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ForwardError {
    #[error("pods are not served")]
    PodsNotServed,
    #[error("{}", describe_search(.0))]
    Search(Error),
    /// No pod runs in this namespace, or in any.
    #[error(
        "no running pod of gc-daemon was found{}",
        namespace.as_ref().map_or(String::new(), |name| format!(" in the namespace {name}"))
    )]
    NotRunning { namespace: Option<String> },
    #[error(
        "no running pod of gc-daemon was found in {DEFAULT_NAMESPACE}, and you may not search all \
         namespaces; name its namespace with --daemon-namespace"
    )]
    MayNotSearch,
    #[error(
        "a pod in {namespaces} has the label of gc-daemon, but nothing shows that it has gc-daemon's \
         permissions; if you trust it, name its namespace with --daemon-namespace"
    )]
    Untrusted { namespaces: String },
    /// No pod runs, but an instance on this host renews the Lease.
    #[error("no running pod of gc-daemon was found, but its Lease is held by an instance on {host}")]
    OutsidePods { host: String },
    #[error("cannot forward a port to pod/{pod}: {}", describe_forward(error))]
    Forward { pod: String, error: Error },
}

fn describe_search(error: &Error) -> String {
    match error {
        Error::Status(status) if status.code == 403 => {
            "you may not list the pods in which gc-daemon would run".into()
        }
        _ => format!("cannot search for gc-daemon: {error}"),
    }
}

fn describe_forward(error: &Error) -> String {
    match error {
        Error::Status(status) if status.code == 403 => {
            format!(
                "you need the permissions to get and to create pods/portforward ({})",
                status.message.trim_end_matches([' ', ':'])
            )
        }
        _ => error.to_string(),
    }
}

impl ForwardError {
    /// More sentences for the error of a command that has the flag `--daemon`. Empty if no address can be suggested.
    pub(crate) fn advice(&self) -> String {
        let ForwardError::OutsidePods { host } = self else { return String::new() };
        format!(
            ". On that machine, add --daemon=http://127.0.0.1:{PORT}, unless --metrics-bind-address names another \
             address. On any other, first run this in a second terminal: `ssh -N -L {PORT}:127.0.0.1:{PORT} {host}`"
        )
    }
}

/// The port of a gc-daemon in a pod. It is no local port, which other users of this machine could connect to.
#[derive(Clone)]
pub(crate) struct PortForward {
    pub(crate) pod: String,
    pub(crate) port: PodPort,
}

impl PortForward {
    /// Reaches the gc-daemon leader.
    pub(crate) fn start(cluster: &Cluster, connection: &Connection) -> Result<PortForward, ForwardError> {
        let pod = find(cluster, connection).map_err(|error| match error {
            ForwardError::NotRunning { .. } => {
                leader_host(cluster, connection).map_or(error, |host| ForwardError::OutsidePods { host })
            }
            _ => error,
        })?;
        PortForward::to(cluster, &pod)
    }

    /// Sends one request, so that the caller can do without gc-daemon if that fails. A connection would prove nothing,
    /// because the container runtime accepts it before it dials the pod.
    pub(crate) fn to(
        cluster: &Cluster,
        DaemonPod { namespace, name }: &DaemonPod,
    ) -> Result<PortForward, ForwardError> {
        let port = PodPort::new(&cluster.requests, namespace, name, PORT);
        port.get("/livez").map_err(|error| ForwardError::Forward { pod: name.clone(), error })?;
        Ok(PortForward { pod: format!("pod/{name}"), port })
    }
}

/// A running pod of gc-daemon.
pub(crate) struct DaemonPod {
    pub(crate) namespace: String,
    pub(crate) name: String,
}

/// Finds the pod of gc-daemon that holds the Lease, or else any running one, because a dry run uses no Lease.
///
/// Any tenant can give a pod gc-daemon's label. So a pod counts only if it is in kube-system or `--daemon-namespace`,
/// or if its service account may list all objects of the cluster.
pub(crate) fn find(cluster: &Cluster, connection: &Connection) -> Result<DaemonPod, ForwardError> {
    find_labelled(cluster, connection, "gc-daemon")
}

/// Like [`find`], for any value of the label `app.kubernetes.io/name`.
pub(crate) fn find_labelled(
    cluster: &Cluster,
    connection: &Connection,
    label: &str,
) -> Result<DaemonPod, ForwardError> {
    let given = connection.daemon_namespace.as_deref().filter(|it| !it.is_empty());
    let namespace = given.unwrap_or(DEFAULT_NAMESPACE);
    let mut pods = running_pods(cluster, namespace, label)?;
    if pods.is_empty() && given.is_none() {
        pods = match running_pods(cluster, "", label) {
            Ok(pods) => trusted(cluster, pods)?,
            Err(ForwardError::Search(Error::Status(status))) if status.code == 403 => {
                return Err(ForwardError::MayNotSearch);
            }
            Err(error) => return Err(error),
        };
    }
    // The Lease is usually beside the pods. A Lease elsewhere only chooses among pods that are trusted anyway.
    let namespaces: BTreeSet<&str> = pods.iter().map(|pod| pod.namespace()).collect();
    let leader = namespaces.into_iter().chain([DEFAULT_NAMESPACE, ""]).filter(|_| 1 < pods.len()).find_map(
        |namespace| {
            let mut leases = leases::in_namespace(cluster, connection, namespace).unwrap_or_default();
            leases.sort_by_key(|lease| Reverse(text(&lease["spec"]["renewTime"]).to_owned()));
            leases.iter().find_map(|lease| pods.iter().find(|pod| holds(pod, lease)))
        },
    );
    let pod = leader.or(pods.last());
    let pod = pod.ok_or_else(|| ForwardError::NotRunning { namespace: given.map(str::to_owned) })?;
    Ok(DaemonPod { namespace: pod.namespace().into(), name: pod.name().into() })
}

/// The running pods with gc-daemon's label. An empty `namespace` means all.
fn running_pods(cluster: &Cluster, namespace: &str, label: &str) -> Result<Vec<Value>, ForwardError> {
    let resource = cluster.built_in("", "pods").ok_or(ForwardError::PodsNotServed)?;
    let labels = &format!("app.kubernetes.io/name={label}");
    let query = ListQuery { namespace, labels, may_be_stale: true, ..ListQuery::default() };
    let mut pods = cluster.list_whole(resource, query).needed().map_err(ForwardError::Search)?;
    pods.retain(|pod| pod["status"]["phase"] == "Running");
    Ok(pods)
}

/// Keeps the pods whose service account may list everything, as that of gc-daemon may. Whoever can create such a pod
/// can already read all Secrets. Fails if there are pods, but none is trusted.
fn trusted(cluster: &Cluster, mut pods: Vec<Value>) -> Result<Vec<Value>, ForwardError> {
    let account_of = |pod: &Value| [pod.namespace(), pod.text("spec.serviceAccountName")].map(String::from);
    let accounts: BTreeSet<[String; 2]> = pods.iter().map(account_of).collect();
    let mut allowed = BTreeSet::new();
    for account @ [namespace, name] in accounts.iter().take(ACCOUNTS_MAX) {
        let spec = json!({
            "user": format!("system:serviceaccount:{namespace}:{name}"),
            "resourceAttributes": {"verb": "list", "group": "*", "resource": "*"},
        });
        let review = cluster.outcome(&"subjectaccessreviews", cluster.requests.review_access(&spec));
        let Some(status) = review.for_advice() else { break };
        allowed.extend((status["allowed"] == true).then_some(account));
    }
    pods.retain(|pod| allowed.contains(&account_of(pod)));
    if pods.is_empty() && !accounts.is_empty() {
        let namespaces: BTreeSet<&str> = accounts.iter().map(|[namespace, _]| namespace.as_str()).collect();
        return Err(ForwardError::Untrusted { namespaces: shorten(namespaces.into_iter().collect(), 3) });
    }
    Ok(pods)
}

/// The host of the instance that renews the Lease in kube-system or `--daemon-namespace`; a tenant could write one
/// elsewhere. The host becomes part of a suggested command, so only an ordinary name counts.
fn leader_host(cluster: &Cluster, connection: &Connection) -> Option<String> {
    let (given, _) = connection.daemon_place();
    let namespace = if given.is_empty() { DEFAULT_NAMESPACE } else { given };
    let is_renewed = |lease: &&Value| {
        let renewed = text(&lease["spec"]["renewTime"]).parse::<jiff::Timestamp>();
        let duration_s = lease["spec"]["leaseDurationSeconds"].as_i64().unwrap_or_default();
        renewed.is_ok_and(|renewed| cluster.now_s() - renewed.as_second() <= duration_s)
    };
    let is_ordinary = |host: &&str| {
        host.starts_with(|it: char| it.is_ascii_alphanumeric())
            && host.chars().all(|it| it.is_ascii_alphanumeric() || ['-', '.'].contains(&it))
    };
    let leases = leases::in_namespace(cluster, connection, namespace).ok()?;
    leases.iter().filter(is_renewed).map(host_of).find(is_ordinary).map(str::to_owned)
}

/// A Lease identifies its holder by host name: the pod's name, or the node's name with `hostNetwork`.
fn host_of(lease: &Value) -> &str {
    let holder = text(&lease["spec"]["holderIdentity"]);
    holder.rsplit_once('_').map_or(holder, |(host, _)| host)
}

fn holds(pod: &Value, lease: &Value) -> bool {
    let host = host_of(lease);
    !host.is_empty() && (pod.name() == host || pod["spec"]["nodeName"] == host)
}
