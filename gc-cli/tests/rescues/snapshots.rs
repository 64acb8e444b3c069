//! Acts like snapshot-controller 8 with a driver.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_tests::sim::ApiServer;
use serde_json::{Value, json};

use super::agreement::Harm;
use super::api::{CLAIM, CLASS, CONTENT, SNAPSHOT};
use super::setup::Snapshots;
use super::storage::DRIVER;
use super::world::{Backup, World};

/// A late snapshot is cut when a command has read it this often.
const READS_UNTIL_CUT: usize = 3;
const FOREIGN_CLASS: &str = "another-system";

impl World {
    pub fn create_snapshot_classes(&self, server: &mut ApiServer) {
        let names: &[&str] = match self.setup.snapshots {
            Snapshots::NoClass => &[],
            Snapshots::Ambiguous => &[FOREIGN_CLASS, "copies"],
            Snapshots::Prompt | Snapshots::Late | Snapshots::Failing => &["copies"],
        };
        for name in names {
            let class = json!({"driver": DRIVER, "deletionPolicy": "Delete", "parameters": {"system": name}});
            CLASS.create(server, name, class);
        }
    }

    pub fn run_snapshots(&mut self, server: &mut ApiServer) {
        for snapshot in SNAPSHOT.list(server).iter().filter(|it| it["status"]["readyToUse"] != true) {
            self.take(server, snapshot);
        }
        for content in CONTENT.list(server) {
            let is_abandoned = SNAPSHOT.get(server, content.text("spec.volumeSnapshotRef.name")).is_none();
            if is_abandoned && content["spec"]["deletionPolicy"] == "Delete" {
                CONTENT.remove(server, content.name());
                if let Some(copy) = self.copies.remove(content.text("status.snapshotHandle")) {
                    self.judge_harm(Harm::Destroyed, &[(content.name().into(), copy.rows)].into());
                }
            }
        }
    }

    fn take(&mut self, server: &mut ApiServer, snapshot: &Value) {
        if let Some(name) = snapshot["spec"]["source"]["volumeSnapshotContentName"].as_str() {
            return import(server, snapshot, name);
        }
        let name = format!("snapcontent-{}", snapshot.uid());
        let Some(content) = CONTENT.get(server, &name) else {
            return create_content(server, snapshot, &name);
        };
        let disk = content.text("spec.source.volumeHandle");
        let is_foreign = snapshot["spec"]["volumeSnapshotClassName"] == FOREIGN_CLASS;
        if is_foreign {
            self.check.violations.push("GuessedClass: a snapshot has the class of another system".into());
        }
        let reads =
            self.reads.iter().find(|(path, _)| path.ends_with(snapshot.name())).map_or(0, |(_, it)| *it);
        let mut status =
            json!({"creationTime": snapshot["metadata"]["creationTimestamp"], "readyToUse": false});
        if is_foreign || self.setup.snapshots == Snapshots::Failing || !self.disks.contains_key(disk) {
            status = json!({"error": {"message": "the driver has failed"}});
        } else if self.setup.snapshots != Snapshots::Late || READS_UNTIL_CUT <= reads {
            self.copies.insert(name.clone(), Backup { disk: disk.into(), rows: self.disks[disk].clone() });
            status["readyToUse"] = true.into();
            status["snapshotHandle"] = name.as_str().into();
        }
        CONTENT.set_status(server, &name, &status);
        SNAPSHOT.set_status(server, snapshot.name(), &status);
    }
}

fn create_content(server: &mut ApiServer, snapshot: &Value, name: &str) {
    let claim = CLAIM.get(server, snapshot.text("spec.source.persistentVolumeClaimName"));
    let Some(claim) = claim.filter(|claim| claim["status"]["phase"] == "Bound") else { return };
    let spec = json!({
        "driver": DRIVER, "deletionPolicy": "Delete", "source": {"volumeHandle": claim["spec"]["volumeName"]},
        "volumeSnapshotRef": {"namespace": "shop", "name": snapshot.name(), "uid": snapshot.uid()},
    });
    CONTENT.create(server, name, json!({"spec": spec}));
    SNAPSHOT.set_status(server, snapshot.name(), &json!({"boundVolumeSnapshotContentName": name}));
}

/// Binds a snapshot to a content that names an existing copy.
fn import(server: &mut ApiServer, snapshot: &Value, name: &str) {
    let Some(content) = CONTENT.get(server, name) else { return };
    let reference = &content["spec"]["volumeSnapshotRef"];
    if reference["name"] != snapshot.name() || !["", snapshot.uid()].contains(&reference.text("uid")) {
        return;
    }
    CONTENT.patch(server, name, &json!({"spec": {"volumeSnapshotRef": {"uid": snapshot.uid()}}}));
    let handle = content.text("spec.source.snapshotHandle");
    CONTENT.set_status(server, name, &json!({"readyToUse": true, "snapshotHandle": handle}));
    SNAPSHOT.set_status(
        server,
        snapshot.name(),
        &json!({"readyToUse": true, "boundVolumeSnapshotContentName": name}),
    );
}
