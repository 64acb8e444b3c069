//! The kubelet, the volume controller, a provisioner and the trash.

use std::time::Duration;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_tests::sim::ApiServer;
use serde_json::{Value, json};

use super::agreement::Harm;
use super::api::{CLAIM, CONTENT, POD, SNAPSHOT, VOLUME};
use super::clock;
use super::world::{Rows, World};

pub const DRIVER: &str = "disks.example";
const VOLUME_PROTECTION: &str = "kubernetes.io/pv-protection";

impl World {
    pub fn run_storage(&mut self, server: &mut ApiServer) {
        for pod in POD.list(server) {
            if pod.is_terminating() && !self.pods_linger {
                POD.remove(server, pod.name());
            }
        }
        for claim in CLAIM.list(server) {
            let has_pod = match claim.name().trim_start_matches("data-") {
                pod if pod.starts_with("queue") => !POD.list(server).is_empty() && self.pods_linger,
                pod => POD.get(server, pod).is_some(),
            };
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
            let is_doomed =
                phase == "Released" && volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete";
            if let Some(period_s) =
                self.setup.trash_s.filter(|_| is_doomed && volume["status"]["phase"] != phase)
            {
                put_into_trash(server, &volume, period_s);
                continue;
            }
            if volume["status"]["phase"] != phase {
                VOLUME.set_status(server, volume.name(), &json!({"phase": phase}));
            }
            let is_original = self.originals.iter().any(|original| original.disk == volume.name());
            let is_before_rescue = self.check.protected.is_empty() && self.check.warnings.is_empty();
            match self.setup.late_start {
                _ if self.deletions_in_flight.contains_key(volume.name()) => {}
                Some(late) if is_doomed && is_original && is_before_rescue => {
                    self.deletions_in_flight.insert(volume.name().into(), late.driver_requests);
                }
                _ if is_doomed => self.reclaim(server, volume.name()),
                _ if volume.is_terminating() && phase != "Bound" => VOLUME.remove(server, volume.name()),
                _ => {}
            }
        }
    }

    /// As beside external-provisioner 6.3: a `DeleteVolume` in flight ignores a later Retain, and the provisioner then
    /// deletes the volume too. A bound one stays terminating.
    pub fn run_driver(&mut self, server: &mut ApiServer) {
        for requests_left in self.deletions_in_flight.values_mut() {
            *requests_left = requests_left.saturating_sub(1);
        }
        let mut ended = self.deletions_in_flight.clone();
        ended.retain(|_, requests_left| *requests_left == 0);
        for disk in ended.into_keys() {
            self.deletions_in_flight.remove(&disk);
            VOLUME.set_finalizer(server, &disk, VOLUME_PROTECTION, true);
            VOLUME.delete(server, &disk);
            self.erase(&disk);
        }
    }

    /// The time of each volume in the trash is over.
    pub fn empty_trash(&mut self, server: &mut ApiServer) {
        for volume in VOLUME.list(server) {
            if volume.text("spec.claimRef.name").starts_with("deleted:")
                && volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete"
            {
                self.reclaim(server, volume.name());
            }
        }
    }

    fn reclaim(&mut self, server: &mut ApiServer, volume: &str) {
        let rows = self.rows();
        self.destroy(server, volume);
        self.judge_destruction(volume);
        self.judge_harm(Harm::Destroyed, &[(volume.into(), rows)].into());
    }

    pub fn destroy(&mut self, server: &mut ApiServer, volume: &str) {
        VOLUME.remove(server, volume);
        self.erase(volume);
    }

    fn erase(&mut self, volume: &str) {
        self.disks.remove(volume);
        if self.setup.snapshots_die_with_volume {
            let own = self.copies.iter().filter(|(_, copy)| copy.disk == volume);
            self.dead_copies.extend(own.map(|(name, _)| name.clone()));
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
            self.first_rows.insert(name.clone(), rows.clone());
            self.disks.insert(name, rows);
        }
    }

    /// `None` if the claim's source does not exist.
    fn initial_rows(&self, server: &ApiServer, claim: &Value) -> Option<Rows> {
        let Some(source) = claim["spec"]["dataSource"]["name"].as_str() else { return Some(Rows::new()) };
        let snapshot = SNAPSHOT.get(server, source)?;
        let content = CONTENT.get(server, snapshot.text("status.boundVolumeSnapshotContentName"))?;
        Some(self.copies.get(content.text("status.snapshotHandle"))?.rows.clone())
    }
}

pub fn provisioned_for(claim: &Value) -> String {
    format!("pvc-{}", claim.uid())
}

fn put_into_trash(server: &mut ApiServer, volume: &Value, period_s: i64) {
    let now = clock::now(server);
    let record = json!({
        "volumeUid": volume.uid(), "claimUid": volume.text("spec.claimRef.uid"), "since": now.to_string(),
        "until": (now + Duration::from_secs(period_s.unsigned_abs())).to_string(), "secondsLeft": period_s,
    });
    let metadata = json!({"labels": {"gc-daemon/trash": "kept"}, "annotations": {"gc-daemon/trash-record": record.to_string()}});
    let claim = json!({"name": format!("deleted:{}", volume.text("spec.claimRef.name")), "uid": null});
    VOLUME.patch(server, volume.name(), &json!({"metadata": metadata, "spec": {"claimRef": claim}}));
}
