//! Selects an object by its UID.

use std::sync::Arc;

use gc_api::Target;
use gc_graph::Uid;
use gc_journal::journal::Record;

use super::target_in;
use crate::cluster::ClusterView;
use crate::output::failure::Failure;

pub(super) fn is_uid(word: &str) -> bool {
    let is_valid = |(index, it): (usize, char)| match index {
        8 | 13 | 18 | 23 => it == '-',
        _ => it.is_ascii_hexdigit(),
    };
    word.len() == 36 && word.chars().enumerate().all(is_valid)
}

/// Finds the object with `uid`. The API server has no lookup by UID, so this asks gc-daemon if `--daemon` was given, and
/// falls back to listing all objects.
pub(super) fn target_with_uid(cluster: &mut ClusterView, uid: &str) -> Result<Target, Failure> {
    if let Some(daemon) = &cluster.daemon {
        let records: Vec<Record> = daemon.get(&format!("/debug/journal?uid={uid}"))?;
        if records.iter().any(|record| !record.gone.is_empty()) {
            return Err(Failure::unknown_uid(uid));
        }
        if let Some(found) = daemon.search(uid)?.pop()
            && let Some(resource) = cluster.kinds.resource_at(&found)
            && cluster
                .get_metadata(resource, &found.namespace, &found.name)
                .for_advice()
                .is_some_and(|it| it.uid == uid)
        {
            return Ok(target_in(resource, &found.namespace, &found.name));
        }
    }
    cluster.list_all()?;
    let node = cluster.inventory.graph().get(&Uid::new(uid));
    let found = node.and_then(|node| {
        Some(target_in(&Arc::new(cluster.inventory.resource(node)?.clone()), node.namespace(), node.name()))
    });
    let found = found.ok_or_else(|| Failure::unknown_uid(uid))?;
    // The search has succeeded, so its failed lists do not matter. The command lists again what it needs.
    if !cluster.gaps.failures().is_empty() {
        cluster.forget();
    }
    Ok(found)
}
