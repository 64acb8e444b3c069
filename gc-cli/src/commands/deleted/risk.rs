//! Finds out whether the volumes of deleted claims can still be saved. gc-daemon sees only their metadata, so the plugin
//! reads their claims and reclaim policies.

use gc_api::ObjectExt;
use gc_core::journal::{DeletedVolume, Fate};
use gc_graph::{Coordinate, Uid};
use gc_loss::volume::Advice;
use gc_loss::{Reclaim, bound_claim, volume};
use gc_print::Command;
use serde::Serialize;
use serde_json::Value;

use crate::cluster::Cluster;
use crate::commands::shared::volumes::disk_loss;
use crate::output::style::Style;

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Risk {
    /// The volume is gone, or the claim is gone and no volume is known.
    Gone,
    /// The volume exists, and its policy is not known to be `Retain`.
    CanBeSaved,
    /// The volume is retained or has another claim, or the terminating claim has no volume.
    None,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Assessed {
    #[serde(flatten)]
    pub(super) item: DeletedVolume,
    pub(super) risk: Risk,
    /// Empty if the volume is gone or cannot be read.
    pub(super) reclaim_policy: String,
    /// Whether a new claim may get the storage of the volume, also with the policy Retain.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_exposed_despite_retain: bool,
    /// When gc-daemon frees the volume at the earliest.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) kept_until: Option<String>,
    /// The same in words, or why its data is not kept.
    #[serde(skip)]
    pub(super) expiry: Option<String>,
}

struct Volume {
    object: Coordinate,
    claim: Option<Uid>,
    policy: Reclaim,
    fate: volume::Fate,
    is_exposed: bool,
    whole: Value,
}

pub(super) fn assess(cluster: &Cluster, items: Vec<DeletedVolume>, style: &Style) -> Vec<Assessed> {
    let is_gone = |item: &DeletedVolume| matches!(item.fate, Fate::Destroyed | Fate::VolumeDeleted);
    let volumes = if items.iter().all(is_gone) { None } else { list_volumes(cluster) };
    let assess = |mut item: DeletedVolume| {
        let (mut risk, volume) = match &volumes {
            Some(volumes) if !is_gone(&item) => compare(&mut item, volumes),
            _ if item.retain_command.is_empty() => (Risk::Gone, None),
            _ => (Risk::CanBeSaved, None),
        };
        let loss = volume.and_then(|it| disk_loss(cluster, &volume::Volume::new(&it.whole)));
        if loss.as_ref().is_some_and(|loss| loss.is_certain) {
            risk = Risk::Gone;
        }
        let promise = volume.map(|it| it.fate).filter(|fate| fate.until().is_some() && loss.is_none());
        let command = if risk == Risk::CanBeSaved { retain(&item) } else { None };
        item.retain_command = command.map(|it| style.renderer.line(&it)).unwrap_or_default();
        Assessed {
            item,
            risk,
            reclaim_policy: volume.map(|volume| format!("{:?}", volume.policy)).unwrap_or_default(),
            is_exposed_despite_retain: volume.is_some_and(|volume| volume.is_exposed),
            kept_until: promise.and_then(volume::Fate::until),
            expiry: promise.map(|fate| fate.describe(cluster.now_s())).or(loss.map(|loss| loss.to_string())),
        }
    };
    items.into_iter().map(assess).collect()
}

/// The command that sets the policy `Retain` on all `volumes`.
pub(super) fn retain_all<'a>(volumes: impl IntoIterator<Item = &'a Coordinate>) -> Command {
    let names: Vec<&str> = volumes.into_iter().map(|volume| volume.name.as_str()).collect();
    Command::patch_volumes(&names, &Advice::Retain)
}

/// The same for one item. If its volume is unknown, the command reads the name from the claim.
pub(super) fn retain(item: &DeletedVolume) -> Option<Command> {
    if let Some(volume) = &item.volume {
        return Some(retain_all([volume]));
    }
    let claim = item.claim.as_ref()?;
    let get = Command::kubectl("get pvc").select_cluster().word(&claim.name).namespace(&claim.namespace);
    let name = get.word("-o").portable("jsonpath={.spec.volumeName}");
    Some(Command::kubectl("patch pv").select_cluster().output_of(name).volume_patch(&Advice::Retain))
}

/// Corrects `item` by the volumes that exist: a volume need not be named after its claim.
fn compare<'a>(item: &mut DeletedVolume, volumes: &'a [Volume]) -> (Risk, Option<&'a Volume>) {
    let claim = item.claim.as_ref().map(|claim| &claim.uid);
    let bound = volumes.iter().find(|volume| claim.is_some() && volume.claim.as_ref() == claim);
    let named = volumes
        .iter()
        .find(|volume| item.volume.as_ref().is_some_and(|named| named.uid == volume.object.uid));
    let volume =
        if matches!(item.fate, Fate::VolumeTerminating | Fate::VolumeReclaiming) { named } else { bound };
    match (volume, named, item.fate) {
        (Some(volume), ..) => {
            item.volume = Some(volume.object.clone());
            item.fate = if item.fate == Fate::ClaimDeleted { Fate::VolumeRemains } else { item.fate };
            (if volume.policy.destroys_data() { Risk::CanBeSaved } else { Risk::None }, Some(volume))
        }
        (None, Some(_), _) => (Risk::None, None),
        (None, None, _) if item.volume.is_some() => {
            item.fate = Fate::VolumeDeleted;
            (Risk::Gone, None)
        }
        (None, None, Fate::ClaimTerminating | Fate::NamespaceTerminating) => (Risk::None, None),
        (None, None, _) => (Risk::Gone, None),
    }
}

/// `None` if the volumes cannot be listed.
fn list_volumes(cluster: &Cluster) -> Option<Vec<Volume>> {
    let (resource, mut volumes) = (cluster.built_in("", "persistentvolumes")?, Vec::new());
    let listed = cluster.client.list_objects(resource, "", &mut |volume| {
        let [api_version, kind, name] = ["v1", "PersistentVolume", volume.name()].map(str::to_owned);
        let object =
            Coordinate { api_version, kind, name, uid: volume.graph_uid(), namespace: String::new() };
        let parsed = volume::Volume::new(&volume);
        let fate = parsed.fate(cluster.now_s());
        let is_exposed = parsed.is_exposed_despite_retain();
        volumes.push(Volume {
            object,
            claim: bound_claim(&volume),
            policy: parsed.policy,
            fate,
            is_exposed,
            whole: volume.clone(),
        });
    });
    cluster.noting(resource, listed).map(|()| volumes)
}
