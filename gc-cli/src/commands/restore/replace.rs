//! `--replace`: shows, saves and sends what [`gc_restore::Restore::newcomers`] has decided.

use std::collections::BTreeSet;
use std::path::Path;

use gc_api::{ObjectExt, Propagation};
use gc_client::Error;
use gc_graph::Uid;
use gc_restore::Newcomer;
use gc_restore::unmount::Mounted;
use serde_json::Value;

use super::print::count;
use crate::cluster::Cluster;
use crate::driver::{DeleteOptions, Sender};
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::text;
use crate::save::{Saved, save_copies};
use crate::volumes::MountingPods;
use crate::volumes::{PatchError, patch_volume};

pub(super) fn name(cluster: &Cluster, Newcomer { key, .. }: &Newcomer) -> String {
    text::name(&key.kind, "v1", &key.namespace, &key.name, &cluster.namespace)
}

pub(super) fn description(newcomer: &Newcomer) -> &str {
    newcomer.replacement.as_ref().map_or("", |replacement| &replacement.description)
}

pub(super) fn claims(cluster: &Cluster, newcomers: &[Newcomer]) -> Vec<Mounted> {
    let keys =
        newcomers.iter().map(|newcomer| &newcomer.key).filter(|key| key.kind == "PersistentVolumeClaim");
    let mounting_pods = MountingPods::in_namespaces(cluster, keys.clone().map(|key| &*key.namespace));
    let claims = keys.map(|key| Mounted {
        namespace: key.namespace.clone(),
        claim: key.name.clone(),
        pods: mounting_pods.of(&key.namespace, &key.name),
        volume: None,
        needs_deletion: false,
    });
    claims.collect()
}

pub(super) fn show(cluster: &Cluster, newcomers: &[Newcomer], out: &mut Report<'_>) {
    if newcomers.is_empty() {
        return;
    }
    out.separate();
    out.lines("", &format!("Save and replace {}", count(newcomers.len())));
    for newcomer in newcomers {
        out.lines("  ", &format!("{}: {}", name(cluster, newcomer), description(newcomer)));
    }
    let pods = claims(cluster, newcomers).into_iter().filter_map(|claim| claim.pods).flatten();
    let pods: BTreeSet<String> = pods.map(|pod| format!("pod/{}", pod.name())).collect();
    if !pods.is_empty() {
        out.lines("  ", &format!("You will have to stop {}.", out.style.list(&pods)));
    }
}

pub(super) fn save(
    cluster: &Cluster,
    newcomers: &[Newcomer],
    path: Option<&Path>,
    out: &mut Report<'_>,
) -> Result<Saved, Failure> {
    let pods = claims(cluster, newcomers).into_iter().filter_map(|claim| claim.pods).flatten();
    let pods: Vec<Value> = pods.filter(|pod| pod.controller().is_none()).collect();
    let saved =
        save_copies(cluster, newcomers.iter().map(|it| it.object.clone()).chain(pods.iter().cloned()), path)?;
    let command = saved.undo_command().select_cluster();
    out.advise(&format!("{} To change back:", saved.summary()), command.clone().word("--replace"));
    if !pods.is_empty() {
        out.todo("To create the stopped pods again afterwards:", command.word("pods"));
    }
    out.print(cluster)?;
    Ok(saved)
}

pub(super) fn send(
    sender: &Sender,
    Newcomer { target, object, replacement, .. }: &Newcomer,
) -> Result<(), String> {
    let (replacement, metadata) = (replacement.as_ref()?, &object["metadata"]);
    let describe = |error: Error| match error {
        Error::Status(status) if status.code == 409 => {
            "it or its volume has changed since the plan was made".into()
        }
        error => error.to_string(),
    };
    for (target, patch) in &replacement.patches {
        if target.resource.kind != "PersistentVolume" {
            sender.patch(target, patch).map_err(describe)?;
            continue;
        }
        match patch_volume(sender, target, patch) {
            Ok(_) => {}
            Err(PatchError::Stale(error)) => return Err(describe(error)),
            Err(error) => return Err(format!("cannot change persistentvolume/{}: {error}", target.name)),
        }
    }
    if !replacement.deletes {
        return Ok(());
    }
    let [uid, version] = ["uid", "resourceVersion"].map(|field| metadata[field].as_str().unwrap_or_default());
    let options = DeleteOptions { policy: Propagation::Orphan, grace_period_s: None, version: Some(version) };
    sender.delete(target, &Uid::new(uid), options).map_err(describe)
}
