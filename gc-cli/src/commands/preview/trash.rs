//! Finds out which of the deleted Secrets the trash would keep.

use gc_api::NamespaceFilter;
use gc_graph::Uid;
use gc_trash::Index;
use jiff::SignedDuration;

use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::cluster::port_forward::{self, DaemonPod, ForwardError, PortForward};
use crate::cluster::{Cluster, ClusterView};
use crate::loss::{Consequences, parts_of_trash};
use crate::output::json::time;
use crate::output::report::Report;

/// What a running trash says about itself.
struct RunningTrash {
    pod: DaemonPod,
    index: Index,
    scratch_namespaces: Vec<String>,
    age: SignedDuration,
}

/// Adds the Secrets to [`Consequences::kept_until`]. In any doubt, a Secret counts as destroyed.
pub(super) fn add_kept_secrets(
    cluster: &ClusterView,
    connection: &Connection,
    consequences: &mut Consequences,
    out: &mut Report<'_>,
) {
    let losses = consequences.assessment.losses.iter().filter(|loss| loss.is_in_object);
    let secrets: Vec<Uid> = losses.map(|loss| loss.object.clone()).collect();
    if secrets.is_empty() || !parts_of_trash(cluster, &consequences.assessment).is_empty() {
        return;
    }
    let found = port_forward::find_labelled(cluster, connection, port_forward::TRASH_LABEL);
    let may_exist = !matches!(found, Err(ForwardError::NotRunning { .. } | ForwardError::PodsNotServed));
    // A collector can have the trash too.
    let pod = found.or_else(|_| port_forward::find(cluster, connection));
    let Some(trash) = pod.ok().and_then(|pod| RunningTrash::ask(cluster, pod)) else {
        if may_exist {
            out.warn(
                "a trash may keep the deleted Secrets, but none could be asked; ask an administrator".into(),
            );
        }
        return;
    };
    if !trash.records_secrets(cluster.now_s()) || trash.is_among(cluster, &consequences.assessment.deleted) {
        return;
    }
    let until = time(cluster.now_s().saturating_add(trash.age.as_secs()));
    for uid in secrets {
        let Some(secret) = cluster.inventory.graph().get(&uid) else { continue };
        if !NamespaceFilter::matches(&trash.scratch_namespaces, secret.namespace()) {
            consequences.kept_until.insert(uid, until.clone());
        }
    }
}

impl RunningTrash {
    fn ask(cluster: &Cluster, pod: DaemonPod) -> Option<RunningTrash> {
        let daemon = Daemon::behind(PortForward::to(cluster, &pod).ok()?);
        let index: Index = daemon.get("/debug/trash").ok()?;
        let scratch = daemon.flag("scratch-namespaces")?;
        let scratch_namespaces = scratch.split_terminator(',').map(String::from).collect();
        let age = daemon.flag("trash-max-age")?.parse().ok()?;
        // Without the key, the entries cannot be read.
        let (namespace, name) = index.state.key_secret.split_once('/')?;
        cluster.get_metadata(cluster.built_in("", "secrets")?, namespace, name).for_advice()?;
        Some(RunningTrash { pod, index, scratch_namespaces, age })
    }

    fn records_secrets(&self, now_s: i64) -> bool {
        let gaps = self.index.state.all_gaps(now_s);
        let mut current = gaps.iter().filter(|gap| now_s <= gap.to_s);
        let has_gap = current.any(|gap| gap.resources.is_empty() || gap.resources.contains("secrets"));
        self.index.state.cursors.contains_key("secrets") && !has_gap
    }

    /// Whether the deletion takes the trash's pod, its namespace or its key.
    fn is_among(&self, cluster: &ClusterView, deleted: &[Uid]) -> bool {
        let mut nodes = deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
        nodes.any(|node| match node.kind() {
            "Pod" => node.namespace() == self.pod.namespace && node.name() == self.pod.name,
            "Namespace" => node.name() == self.pod.namespace,
            "Secret" => self.index.state.key_secret.split_once('/') == Some((node.namespace(), node.name())),
            _ => false,
        })
    }
}
