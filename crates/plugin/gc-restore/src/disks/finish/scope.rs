//! Which rescues the arguments of `--finish` mean.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_loss::volume::VolumeClaim;
use serde_json::Value;

use super::facts::{Disk, Facts};
use crate::disks::claim_manifests::claims_of_templates;
use crate::key::{CLAIM, VOLUME, kind_of};

/// The rescues that the arguments mean.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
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

impl Scope {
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
