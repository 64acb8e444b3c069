//! The kubelet, the volume controller and a provisioner.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_tests::sim::ApiServer;
use serde_json::{Value, json};

use super::api::{CLAIM, POD, SNAPSHOT, VOLUME};
use super::check::Harm;
use super::world::{Rows, World};

pub const DRIVER: &str = "disks.example";

impl World {
    pub fn run_storage(&mut self, server: &mut ApiServer) {
        for pod in POD.list(server) {
            if pod.is_terminating() && !self.pods_linger {
                POD.remove(server, pod.name());
            }
        }
        for claim in CLAIM.list(server) {
            let has_pod = POD.get(server, claim.name().trim_start_matches("data-")).is_some();
            if claim.is_terminating() && !has_pod {
                CLAIM.remove(server, claim.name());
            } else if claim["status"]["phase"] != "Bound" {
                self.bind(server, &claim, has_pod);
            }
        }
        for volume in VOLUME.list(server) {
            let uid = volume.text("spec.claimRef.uid");
            let phase = match CLAIM.get(server, volume.text("spec.claimRef.name")) {
                _ if uid.is_empty() => "Available",
                Some(claim) if claim.uid() == uid => "Bound",
                _ => "Released",
            };
            if volume["status"]["phase"] != phase {
                VOLUME.set_status(server, volume.name(), &json!({"phase": phase}));
            }
            if phase == "Released" && volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete" {
                self.destroy(server, volume.name());
                self.judge_harm(Harm::Destroyed);
            }
        }
    }

    pub fn destroy(&mut self, server: &mut ApiServer, volume: &str) {
        VOLUME.remove(server, volume);
        self.disks.remove(volume);
        if self.setup.snapshots_die_with_volume {
            self.copies.retain(|_, copy| copy.disk != volume);
        }
    }

    /// A reserved volume is bound at once, whatever the class or the claim's `dataSource` says.
    fn bind(&mut self, server: &mut ApiServer, claim: &Value, has_pod: bool) {
        let wanted = claim.text("spec.volumeName");
        let reserved = VOLUME.list(server).into_iter().find(|volume| {
            volume.text("spec.claimRef.name") == claim.name()
                && ["", claim.uid()].contains(&volume.text("spec.claimRef.uid"))
                && ["", volume.name()].contains(&wanted)
        });
        if let Some(volume) = reserved {
            VOLUME.patch(server, volume.name(), &json!({"spec": {"claimRef": {"uid": claim.uid()}}}));
            CLAIM.patch(server, claim.name(), &json!({"spec": {"volumeName": volume.name()}}));
            CLAIM.set_status(server, claim.name(), &json!({"phase": "Bound"}));
        } else if wanted.is_empty()
            && (has_pod || !self.setup.binds_at_first_consumer)
            && let Some(rows) = self.initial_rows(server, claim)
        {
            let name = provisioned_for(claim);
            let spec = json!({
                "accessModes": ["ReadWriteOnce"], "storageClassName": "disks", "capacity": {"storage": "1Gi"},
                "persistentVolumeReclaimPolicy": "Delete", "csi": {"driver": DRIVER, "volumeHandle": name},
                "claimRef": {"namespace": "shop", "name": claim.name(), "uid": claim.uid()},
            });
            VOLUME.create(server, &name, json!({"spec": spec}));
            self.disks.insert(name, rows);
        }
    }

    /// `None` if the claim's source does not exist.
    fn initial_rows(&self, server: &ApiServer, claim: &Value) -> Option<Rows> {
        let Some(source) = claim["spec"]["dataSource"]["name"].as_str() else { return Some(Rows::new()) };
        let snapshot = SNAPSHOT.get(server, source)?;
        Some(self.copies.get(snapshot.text("status.boundVolumeSnapshotContentName"))?.rows.clone())
    }
}

pub fn provisioned_for(claim: &Value) -> String {
    format!("pvc-{}", claim.uid())
}
