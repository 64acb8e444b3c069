//! Finds the trash in a cluster, or the reason why it cannot be reached.

use gc_api::ObjectExt;
use gc_client::Error;
use gc_client::ListQuery;
use gc_print::{Command, Renderer};

use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::cluster::port_forward::{self, ForwardError, PortForward, TRASH_LABEL};
use crate::cluster::{Cluster, both};
use crate::output::failure::Failure;

/// The default of gc-daemon's `--trash-key-secret`, and the Secret of a release with the usual name.
pub(super) const DEFAULT_KEY_SECRET: &str = "kube-system/gc-daemon-trash";
/// The admission policy for volumes, which every trash has.
const POLICY: &str = "gc-daemon-trash";
const OTHER_WAYS: &str = "or name its address or a copy of its directory with --trash";

/// `None` if nothing points to a trash.
pub(super) fn find(cluster: &Cluster, connection: &Connection) -> Result<Option<Daemon>, Failure> {
    // Most clusters have no trash, and it takes all of these searches to show that.
    let ((own_pod, collector), stopped) = both(
        || {
            both(
                || port_forward::find_labelled(cluster, connection, TRASH_LABEL),
                || port_forward::find(cluster, connection),
            )
        },
        || why_not_running(cluster, connection),
    );
    let not_found = match own_pod {
        Ok(pod) => return Ok(Some(Daemon::behind(PortForward::to(cluster, &pod).map_err(Failure::of)?))),
        Err(error) => error,
    };
    // A collector can have the trash too.
    if let Some(daemon) =
        collector.ok().and_then(|pod| PortForward::to(cluster, &pod).ok()).map(Daemon::behind)
        && daemon.flag("trash-dir").is_some_and(|directory| !directory.is_empty())
    {
        return Ok(Some(daemon));
    }
    match not_found {
        ForwardError::PodsNotServed => Ok(None),
        ForwardError::NotRunning { .. } => stopped.map_or(Ok(None), Err),
        ForwardError::Search(Error::Status(status)) if status.code == 403 => {
            Err(Failure::hidden("you may not list the pods in which it would run"))
        }
        error => Err(Failure::of(error)),
    }
}

/// Looks for the parts of a trash that are there while no pod of it runs.
fn why_not_running(cluster: &Cluster, connection: &Connection) -> Option<Failure> {
    if let Some(namespace) = namespace_of_stateful_set(cluster) {
        let label = format!("app.kubernetes.io/name={TRASH_LABEL}");
        let look = Command::kubectl("-n").words([&namespace, "describe", "statefulsets,pods", "-l", &label]);
        let look = connection.select_cluster(Renderer::default()).line(&look);
        return Some(
            Failure::new("its pod is not running")
                .hint(format!("to see why, run: `{look}`"))
                .hint(OTHER_WAYS),
        );
    }
    let (namespace, name) = DEFAULT_KEY_SECRET.split_once('/')?;
    let (has_policy, has_key) = both(
        || exists(cluster, "admissionregistration.k8s.io", "validatingadmissionpolicies", "", POLICY),
        || exists(cluster, "", "secrets", namespace, name),
    );
    let remains = if has_policy {
        format!("its admission policy {POLICY}")
    } else if has_key {
        format!("its key in the Secret {DEFAULT_KEY_SECRET}")
    } else {
        return None;
    };
    let failure = Failure::new(format!("{remains} exists, but no pod of it was found"));
    Some(failure.hint(
        "if it runs elsewhere or was deleted, name its address or a copy of its directory with --trash",
    ))
}

fn namespace_of_stateful_set(cluster: &Cluster) -> Option<String> {
    let labels = &format!("app.kubernetes.io/name={TRASH_LABEL}");
    let query = ListQuery { labels, may_be_stale: true, ..ListQuery::default() };
    let sets = cluster.list_whole(cluster.built_in("apps", "statefulsets")?, query).for_advice()?;
    Some(sets.first()?.namespace().into())
}

fn exists(cluster: &Cluster, group: &str, resource: &str, namespace: &str, name: &str) -> bool {
    let resource = cluster.built_in(group, resource);
    resource.is_some_and(|resource| cluster.get_metadata(resource, namespace, name).for_advice().is_some())
}
