//! Which rescues the arguments of `--finish` mean.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_claims::VolumeClaim;
use gc_fence::rescue::ClaimState;
use serde_json::Value;

use super::facts::{Disk, Facts};
use crate::disks::claim_manifests::claims_of_templates;
use crate::key::{CLAIM, Key, SNAPSHOT, VOLUME, kind_of};

/// The rescues that the arguments mean.
#[derive(Clone, Debug, Default)]
pub struct Scope {
    /// Empty for all.
    pub namespace: String,
    /// The names of volumes.
    pub volumes: BTreeSet<String>,
    /// The objects in the files.
    pub saved: Vec<Value>,
    /// The namespace of those that name none.
    pub default_namespace: String,
}

/// A claim or a snapshot whose data gets a policy back that destroys it with this object.
#[derive(Clone, Debug)]
pub struct Subject {
    /// The whole object.
    pub object: Value,
    /// The volume of a claim.
    pub volume: Option<String>,
    /// Whether the user has selected it by the name of a volume.
    pub is_named: bool,
}

impl Scope {
    /// The objects that no sync may prune.
    pub fn subjects(&self, facts: &Facts) -> Vec<Subject> {
        let mut subjects = Vec::new();
        for disk in
            self.disks(facts).into_iter().filter(|it| it.returning_policy(ClaimState::Stays, false).is_some())
        {
            let Some(object) = facts.claim_of(&disk).cloned() else { continue };
            subjects.push(Subject {
                object,
                is_named: self.volumes.contains(&disk.name),
                volume: Some(disk.name),
            });
        }
        for own in self.own_snapshots(facts) {
            let key = Key::new(SNAPSHOT, &own.namespace, &own.name);
            let Some(object) = facts.snapshots.iter().find(|it| Key::of(it) == key).cloned() else {
                continue;
            };
            subjects.push(Subject {
                object,
                volume: None,
                is_named: !self.volumes.is_empty() && self.saved.is_empty(),
            });
        }
        subjects
    }

    /// Whether no argument narrows it.
    pub fn is_everything(&self) -> bool {
        self.namespace.is_empty() && self.volumes.is_empty() && self.saved.is_empty()
    }

    /// Files select by the names of their claims, which includes the volumes that `--replace` has left.
    pub fn disks(&self, facts: &Facts) -> Vec<Disk> {
        let of_templates = claims_of_templates(&self.saved, &facts.volumes, &self.default_namespace);
        let mut volumes: BTreeSet<&str> = self.volumes.iter().map(String::as_str).collect();
        let mut claims = BTreeSet::new();
        for object in self.saved.iter().chain(&of_templates) {
            if kind_of(object) == CLAIM {
                let namespace = Some(object.namespace()).filter(|own| !own.is_empty());
                claims.insert([namespace.unwrap_or(&self.default_namespace), object.name()]);
                volumes.extend(VolumeClaim::new(object).volume);
            } else if kind_of(object) == VOLUME {
                volumes.insert(object.name());
            }
        }
        let selects_all = self.volumes.is_empty() && self.saved.is_empty();
        let mut disks = facts.disks();
        disks.retain(|disk| self.namespace.is_empty() || disk.namespace == self.namespace);
        disks.retain(|it| {
            selects_all || volumes.contains(&*it.name) || claims.contains(&[&*it.namespace, &*it.claim])
        });
        disks
    }
}
