//! Finds the volumes that lose their data although neither they nor their claims are deleted.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_graph::Uid;
use gc_loss::Class;
use gc_volumes::{Reclaim, Volume, bound_claim};
use serde_json::Value;

use super::Walk;
use super::volumes::{claim_of, volume_loss};
use crate::assessment::{Loss, Remedy};
use crate::facts::Question;

const HELD_DATA: &str =
    "the data of deleted claims, which only the admission policy of the trash still keeps";

impl Walk<'_> {
    /// Until gc-daemon has reserved the volume of a deleted claim, only the admission policy keeps its disk.
    pub(super) fn visit_policy_of_trash(&mut self, policy: Uid) {
        let Some(volumes) = self.ask(Question::Volumes) else { return };
        let Some(claims) = self.ask(Question::Kind("PersistentVolumeClaim", "")) else { return };
        let (volumes, claims) = match (volumes, claims) {
            (Ok(volumes), Ok(claims)) => (volumes, claims),
            (Err(error), _) | (_, Err(error)) => {
                let loss = Loss::new(policy, Class::Volume, HELD_DATA);
                return self.held_by_policy.push(Loss { doubt: Some(error.clone()), ..loss });
            }
        };
        let claims: BTreeSet<Uid> = claims.iter().map(Value::graph_uid).collect();
        for object in volumes {
            let volume = Volume::new(object);
            let is_held =
                volume.mark().stops_release() && volume.policy == Reclaim::Delete && !volume.is_in_trash;
            let has_lost_claim = bound_claim(object).is_some_and(|claim| !claims.contains(&claim));
            if is_held && has_lost_claim {
                let remedy = Remedy::Patch(Volume::RETAIN_PATCH);
                self.held_by_policy.push(Loss { destroys: HELD_DATA, remedy, ..volume_loss(object) });
            }
        }
    }

    pub(super) fn add_losses_without_policy(&mut self) {
        let mut lost: BTreeSet<Uid> = self.result.losses.iter().map(|loss| loss.object.clone()).collect();
        for loss in self.held_by_policy.drain(..) {
            // The policy and its binding both add each volume.
            let is_new = lost.insert(loss.object.clone());
            if is_new {
                self.result.losses.push(loss);
            }
        }
    }

    /// A provisioner destroys a volume's storage also if another volume names it, whatever the policy of that one.
    pub(super) fn add_losses_of_shared_storage(&mut self) {
        let lost: BTreeSet<Uid> = self.result.losses.iter().map(|loss| loss.object.clone()).collect();
        let mut by_disk: BTreeMap<String, Vec<Volume<'_>>> = BTreeMap::new();
        for volume in self.volumes_by_uid.values().map(|object| Volume::new(object)) {
            if let Some(disk) = volume.disk() {
                by_disk.entry(disk.to_string()).or_default().push(volume);
            }
        }
        for volumes in by_disk.into_values() {
            let (going, staying): (Vec<_>, Vec<_>) =
                volumes.into_iter().partition(|it| lost.contains(&Uid::new(it.uid)));
            // gc-daemon frees no volume whose disk another volume names.
            for volume in going.iter().filter(|volume| volume.provisioner().is_some() && !volume.is_in_trash)
            {
                let others: Vec<&Volume<'_>> =
                    staying.iter().filter(|other| other.has_storage_of(volume)).collect();
                if !others.is_empty() {
                    self.add_loss_of_others(volume, &others);
                }
            }
        }
    }

    fn add_loss_of_others(&mut self, going: &Volume<'_>, others: &[&Volume<'_>]) {
        self.result.retained.retain(|uid| others.iter().all(|other| Uid::new(other.uid) != *uid));
        self.result.losses.push(Loss {
            claims: others.iter().filter_map(|other| claim_of(other.object)).collect(),
            doubt: Some("they name the same storage as a deleted volume".into()),
            remedy: Remedy::Retain,
            ..Loss::new(
                Uid::new(going.uid),
                Class::Volume,
                "the data of other volumes, whatever their reclaim policy",
            )
        });
    }
}
