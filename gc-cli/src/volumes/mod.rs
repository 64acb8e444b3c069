//! The requests about volumes that several commands send. `gc_volumes` decides what they contain.

mod contents;
mod groups;
mod mounting_pods;
pub(crate) mod mounts;
mod offer;
mod patch;
pub(crate) mod wake;

use std::collections::{BTreeMap, BTreeSet};

use gc_api::json::Json;
use gc_api::{ObjectExt, Reference};
use gc_client::Error;
use gc_print::{Command, age};
use gc_restore::waiting_siblings;
use gc_volumes::{Phase, Volume, is_denied_by_trash};
use serde_json::Value;

pub(crate) use self::mounting_pods::MountingPods;
pub(crate) use self::offer::{Claims, RetainOffers, retain};
pub(crate) use self::patch::{PatchError, patch_volume};
use crate::cluster::Cluster;
use crate::output::report::Report;
use crate::output::style::Style;

/// Whether the API server is seen to stop the release of this marked volume. Its label stays after an uninstall, and so
/// proves nothing.
pub(crate) fn is_release_stopped(cluster: &Cluster, volume: &Volume<'_>) -> bool {
    let Some(resource) = cluster.built_in("", "persistentvolumes") else { return false };
    let reply = cluster.requests.check_status_patch(resource, volume.name, &volume.release_probe());
    matches!(reply, Err(Error::Status(status)) if is_denied_by_trash(&status.message))
}

/// The command that ends the rescue of these volumes. It asks before it destroys anything.
pub(crate) fn finish_command<'a>(volumes: impl IntoIterator<Item = &'a str>) -> Command {
    Command::plugin("undo --finish").words(volumes.into_iter().map(|name| format!("pv/{name}")))
}

/// The command that gives a whole volume its claim back, together with those of its replicas among `others`.
pub(crate) fn restore_command(volume: &Value, others: &[Value]) -> Command {
    let volumes = [volume].into_iter().chain(waiting_siblings(volume, others));
    Command::plugin("restore").words(BTreeSet::from_iter(volumes.map(|it| format!("pv/{}", it.name()))))
}

/// Leads to the volumes that still name a deleted claim, after the sources have forgotten that. Returns whether there is
/// one.
pub(crate) fn advise_restoring(cluster: &Cluster, claim: &Reference, out: &mut Report<'_>) -> bool {
    let is_left = |object: &Value| {
        let volume = Volume::new(object);
        let is_nearby = volume.claim.is_some_and(|old| old.namespace == claim.namespace);
        is_nearby && volume.phase != Phase::Bound && volume.claim_uid().is_some() && !volume.is_terminating()
    };
    // A tenant may not list volumes, and is sent to an administrator anyway.
    let left = cluster.list_volumes(is_left).for_advice().unwrap_or_default();
    let own = Vec::from_iter(
        left.iter().filter(|it| Volume::new(it).claim.is_some_and(|old| old.name == claim.name)),
    );
    for object in own.iter().take(out.style.shown_max()) {
        let volume = Volume::new(object);
        let expiry = volume.fate(cluster.now_s()).until().map(|time| format!(", until {time}"));
        let text = format!(
            "{} has left persistentvolume/{} ({}){}. To get that data back, pass the claim's manifest to restore -f, or \
             without one, run:",
            claim.shown(""),
            volume.name,
            describe_life(&volume),
            expiry.unwrap_or_default()
        );
        out.advise(&text, restore_command(object, &left));
    }
    !own.is_empty()
}

/// When a volume was created, and how long it was in use. That tells an original from an empty disk of a sync.
pub(crate) fn describe_life(volume: &Volume<'_>) -> String {
    let usage = volume.used_for_s().map(|used_s| format!(", in use for up to {}", age(used_s)));
    format!("created {}{}", volume.object.text("metadata.creationTimestamp"), usage.unwrap_or_default())
}

/// Names claims, each given as its namespace and its name, as in "persistentvolumeclaim/data -n shop".
pub(crate) fn name_claims<'a>(claims: impl IntoIterator<Item = [&'a str; 2]>, style: &Style) -> String {
    let mut by_namespace: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for [namespace, name] in claims {
        by_namespace.entry(namespace).or_default().insert(name.into());
    }
    let mut by_names: BTreeMap<BTreeSet<String>, Vec<String>> = BTreeMap::new();
    for (namespace, names) in by_namespace {
        by_names.entry(names).or_default().push(namespace.into());
    }
    let shown = by_names.iter().take(style.shown_max());
    let mut parts = Vec::new();
    for (names, namespaces) in shown {
        let kind = if names.len() == 1 { "persistentvolumeclaim/" } else { "persistentvolumeclaims " };
        parts.push(format!("{kind}{} -n {}", style.list(names), style.list(namespaces)));
    }
    let hidden: usize =
        by_names.iter().skip(parts.len()).map(|(names, places)| names.len() * places.len()).sum();
    if 0 < hidden {
        parts.push(format!("and {hidden} more elsewhere"));
    }
    parts.join("; ")
}

/// Like [`name_claims`], for the claims of volumes. A volume without one has its own name.
pub(crate) fn name_claims_of<'a>(volumes: impl IntoIterator<Item = &'a Volume<'a>>, style: &Style) -> String {
    let (bound, free): (Vec<&Volume<'_>>, Vec<_>) =
        volumes.into_iter().partition(|volume| volume.claim.is_some());
    let claims = bound.iter().filter_map(|volume| volume.claim).map(|claim| [claim.namespace, claim.name]);
    let free: Vec<String> = free.iter().map(|volume| format!("persistentvolume/{}", volume.name)).collect();
    let mut parts = vec![name_claims(claims, style), style.list(&free)];
    parts.retain(|part| !part.is_empty());
    parts.join("; ")
}

/// The sentence that says when the trash begins to destroy these volumes. `None` if it destroys none.
pub(crate) fn expiry(volumes: &[Volume<'_>], now_s: i64, style: &Style) -> Option<String> {
    let earliest = volumes.iter().filter_map(|volume| volume.fate(now_s).until()).min()?;
    let expiring = volumes.iter().filter(|volume| volume.fate(now_s).until().is_some());
    Some(format!(
        "The trash has the old data of {}, and destroys it from {earliest} on.",
        name_claims_of(expiring, style)
    ))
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
