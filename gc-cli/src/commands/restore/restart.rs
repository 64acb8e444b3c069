//! The restart of the pods that have read a Secret or ConfigMap before `--replace` changed it.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_print::Command;
use gc_restore::Key;
use gc_uninstall::references::used_by_pods;
use serde_json::Value;

use crate::cluster::Cluster;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;

/// `replaced` has the Secrets and ConfigMaps that have their saved data again.
pub(super) fn advise(cluster: &Cluster, replaced: &[&Key], out: &mut Report<'_>) {
    if replaced.is_empty() {
        return;
    }
    let workloads = users_of(cluster, replaced);
    let mut text = format!(
        "Restart what has read the replaced data of {}",
        out.style.list(replaced.iter().map(|it| &it.name))
    );
    if workloads.iter().any(has_temporary_volume) {
        text += ". A pod loses its emptyDir and ephemeral volumes";
    }
    text += if workloads.is_empty() { "." } else { ":" };
    let commands = workloads.iter().map(|workload| {
        let name = format!("{}/{}", workload.kind().to_lowercase(), workload.name());
        Command::kubectl("rollout restart").mergeable(&name).namespace(workload.namespace())
    });
    out.conclude(Finding::new(Topic::Todo, text).with(commands));
}

fn users_of(cluster: &Cluster, replaced: &[&Key]) -> Vec<Value> {
    let namespaces: BTreeSet<&str> = replaced.iter().map(|key| &*key.namespace).collect();
    let mut users = Vec::new();
    for name in ["deployments", "statefulsets", "daemonsets"] {
        let Some(resource) = cluster.built_in("apps", name) else { continue };
        for namespace in &namespaces {
            let listed = cluster.list_each(resource, namespace, |workload| {
                if replaced.iter().any(|key| uses(&workload, key)) {
                    users.push(workload);
                }
            });
            listed.optional();
        }
    }
    users
}

fn uses(workload: &Value, key: &Key) -> bool {
    workload.namespace() == key.namespace
        && used_by_pods(workload).iter().any(|(kind, name)| *kind == key.kind && *name == key.name)
}

fn has_temporary_volume(workload: &Value) -> bool {
    let mut volumes = workload.items("spec.template.spec.volumes").iter();
    volumes.any(|volume| volume["emptyDir"].is_object() || volume["ephemeral"].is_object())
}
