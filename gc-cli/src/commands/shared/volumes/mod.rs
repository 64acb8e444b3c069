//! The requests about volumes that several commands send. `gc_loss::volume` decides what they contain.

mod offer;
mod patch;

use std::collections::BTreeSet;

use gc_client::{Error, ListQuery};
use gc_loss::volume::{DiskLoss, REUSE_WARNING, Volume, is_denied_by_trash};

pub(crate) use self::offer::RetainOffers;
pub(crate) use self::patch::{PatchError, patch_volume};
use crate::cluster::Cluster;

/// Whether the API server is seen to stop the release of this marked volume. Its label stays after an uninstall, and so
/// proves nothing.
pub(crate) fn is_release_stopped(cluster: &Cluster, volume: &Volume<'_>) -> bool {
    let Some(resource) = cluster.built_in("", "persistentvolumes") else { return false };
    let probe = volume.release_probe().to_string();
    let reply = cluster.client.check_status_patch(resource, "", volume.name, probe.as_bytes());
    matches!(reply, Err(Error::Status(status)) if is_denied_by_trash(&status.message))
}

/// Whether the driver has destroyed the disk by itself. Most drivers cannot, and then no request is sent.
pub(crate) fn disk_loss(cluster: &Cluster, volume: &Volume<'_>) -> Option<DiskLoss> {
    let wanted = volume.driver_object()?;
    let query = ListQuery { name: &wanted.name, is_metadata_enough: true, ..ListQuery::default() };
    let mut objects = Vec::new();
    let listed = cluster.kinds.resolve_in_group(&wanted.group, &wanted.kind).and_then(|resource| {
        cluster.noting(resource, cluster.client.list_selected(resource, query, &mut |it| objects.push(it)))
    });
    wanted.loss(listed.map(|_| &objects[..]))
}

/// Ends the sentence before a command that frees volumes.
pub(crate) fn before_freeing(text: &str, may_be_used_again: bool) -> String {
    if may_be_used_again { format!("{text} (warning: {REUSE_WARNING}):") } else { format!("{text}:") }
}

/// The sentence for claims that look like those of replicas, because their names differ only in a number. Patroni was
/// seen to lose rows in this way, also in a recovery by hand.
pub(crate) fn replica_risk<'a>(claims: impl Iterator<Item = &'a str>) -> Option<&'static str> {
    let names: BTreeSet<&str> = claims.collect();
    let stems: BTreeSet<String> =
        names.iter().map(|name| name.replace(|it: char| it.is_ascii_digit(), "")).collect();
    (stems.len() < names.len())
        .then_some("If a replica with an older disk starts first, the others can drop their newest writes.")
}
