//! Finds out whether the volumes of deleted claims can still be saved. gc-daemon sees only their metadata, so the plugin
//! reads their claims and reclaim policies.

use std::ops::ControlFlow;

use gc_client::Fields;
use gc_core::journal::{DeletedVolume, Fate, retain_command};
use gc_graph::{Coordinate, Uid};
use gc_loss::{Reclaim, bound_claim};
use gc_why::shell_word;
use serde::Serialize;
use serde_json::{Value, json};

use crate::cluster::Cluster;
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
}

struct Volume {
    object: Coordinate,
    claim: Option<Uid>,
    policy: Reclaim,
}

pub(super) fn assess(cluster: &Cluster, items: Vec<DeletedVolume>, style: &Style) -> Vec<Assessed> {
    let is_gone = |item: &DeletedVolume| matches!(item.fate, Fate::Destroyed | Fate::VolumeDeleted);
    let volumes = if items.iter().all(is_gone) { None } else { list_volumes(cluster) };
    let assess = |mut item: DeletedVolume| {
        let (risk, policy) = match &volumes {
            Some(volumes) if !is_gone(&item) => compare(&mut item, volumes),
            _ if item.retain_command.is_empty() => (Risk::Gone, None),
            _ => (Risk::CanBeSaved, None),
        };
        item.retain_command = match &item.volume {
            _ if risk != Risk::CanBeSaved => String::new(),
            Some(volume) => retain_all(style, [volume]),
            None => {
                ["kubectl patch pv", "kubectl get pvc"].iter().fold(item.retain_command, |command, start| {
                    command.replacen(start, &format!("{start}{}", style.cluster_flags), 1)
                })
            }
        };
        Assessed {
            item,
            risk,
            reclaim_policy: policy.map(|policy| format!("{policy:?}")).unwrap_or_default(),
        }
    };
    items.into_iter().map(assess).collect()
}

/// The command that sets the policy `Retain` on all `volumes`.
pub(super) fn retain_all<'a>(style: &Style, volumes: impl IntoIterator<Item = &'a Coordinate>) -> String {
    let names: Vec<String> = volumes.into_iter().map(|volume| shell_word(&volume.name)).collect();
    retain_command(&names.join(" ")) + &style.cluster_flags
}

/// Corrects `item` by the volumes that exist: a volume need not be named after its claim.
fn compare(item: &mut DeletedVolume, volumes: &[Volume]) -> (Risk, Option<Reclaim>) {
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
            (if volume.policy.destroys_data() { Risk::CanBeSaved } else { Risk::None }, Some(volume.policy))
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
    let resource = cluster.built_in("", "persistentvolumes")?;
    let fields = Fields::new([["spec", "claimRef"], ["spec", "persistentVolumeReclaimPolicy"]]).ok()?;
    let mut volumes = Vec::new();
    let listed = cluster.client.list_fields(resource, "", Some(&fields), &mut |meta| {
        let field =
            |index: usize| meta.fields.get(index).and_then(|field| field.value()).unwrap_or(&Value::Null);
        let volume = json!({ "spec": { "claimRef": field(0), "persistentVolumeReclaimPolicy": field(1) } });
        let [api_version, kind, name] = ["v1", "PersistentVolume", meta.name].map(str::to_owned);
        let object =
            Coordinate { api_version, kind, name, uid: Uid::new(meta.uid), namespace: String::new() };
        volumes.push(Volume { object, claim: bound_claim(&volume), policy: Reclaim::of(&volume) });
        ControlFlow::Continue(())
    });
    cluster.noting(resource, listed).map(|()| volumes)
}
