//! Acts like external-snapshotter 8.6 with a node-local driver.

use std::collections::BTreeMap;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_tests::sim::{ApiServer, Timestamp};
use serde_json::{Value, json};

use super::agreement::Harm;
use super::api::{CLAIM, CLASS, CONTENT, SNAPSHOT};
use super::clock;
use super::coverage::Situation;
use super::setup::Snapshots;
use super::storage::DRIVER;
use super::world::{Backup, World};

/// A late snapshot is cut when a command has read it this often.
const READS_UNTIL_CUT: usize = 3;
const FOREIGN_CLASS: &str = "another-system";
/// The sidecar of a node sees only the contents with this label.
const MANAGED_BY: &str = "snapshot.storage.kubernetes.io/managed-by";
/// On a claim while a snapshot of it is not ready. Only the processing of such a snapshot removes it.
pub const SOURCE_PROTECTION: &str = "snapshot.storage.kubernetes.io/pvc-as-source-protection";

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
        for snapshot in SNAPSHOT.list(server).iter().filter(|it| it.is_terminating() && !self.pods_linger) {
            SNAPSHOT.remove(server, snapshot.name());
        }
        for content in CONTENT.list(server) {
            let uid = content.text("spec.volumeSnapshotRef.uid");
            let is_abandoned =
                !uid.is_empty() && SNAPSHOT.list(server).iter().all(|snapshot| snapshot.uid() != uid);
            if is_abandoned && content["spec"]["deletionPolicy"] == "Delete" {
                CONTENT.remove(server, content.name());
                if let Some(copy) = self.copies.remove(content.text("status.snapshotHandle")) {
                    self.judge_destruction(content.name());
                    self.judge_harm(Harm::Destroyed, &[(content.name().into(), copy.rows)].into());
                }
            }
        }
    }

    fn take(&mut self, server: &mut ApiServer, snapshot: &Value) {
        if let Some(name) = snapshot["spec"]["source"]["volumeSnapshotContentName"].as_str() {
            return import(server, snapshot, name, &self.copies);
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
        let fails = self.setup.snapshots == Snapshots::Failing && !self.has_driver_recovered;
        self.has_snapshot_without_disk |= !self.disks.contains_key(disk);
        if is_foreign || fails || !self.disks.contains_key(disk) {
            let status = json!({"error": {"message": "the driver has failed"}});
            CONTENT.set_status(server, &name, &status);
            return SNAPSHOT.set_status(server, snapshot.name(), &status);
        }
        // A content has the time in nanoseconds, and a snapshot as a text.
        let now_ns = i64::try_from(clock::now(server).as_nanosecond()).unwrap();
        let time_ns = content["status"]["creationTime"].as_i64().unwrap_or(now_ns);
        let is_ready = self.setup.snapshots != Snapshots::Late || READS_UNTIL_CUT <= reads;
        // An error stays until the snapshot is ready.
        let error = (!is_ready).then(|| json!({"message": "still copying"}));
        let mut status = json!({"creationTime": time_ns, "readyToUse": is_ready, "error": error});
        if is_ready {
            self.copies.insert(name.clone(), Backup { disk: disk.into(), rows: self.disks[disk].clone() });
            status["snapshotHandle"] = name.as_str().into();
            if self.setup.late_start.is_some_and(|late| late.ends_after_snapshot) {
                self.deletions_in_flight.entry(disk.into()).and_modify(|requests_left| *requests_left = 1);
            }
            if self.setup.snapshots == Snapshots::Failing && snapshot["status"]["error"].is_object() {
                self.check.reached.insert(Situation::LateCut);
            }
        }
        CONTENT.set_status(server, &name, &status);
        status["creationTime"] = Timestamp::from_second(time_ns / 1_000_000_000).unwrap().to_string().into();
        SNAPSHOT.set_status(server, snapshot.name(), &status);
        CLAIM.set_finalizer(
            server,
            snapshot.text("spec.source.persistentVolumeClaimName"),
            SOURCE_PROTECTION,
            !is_ready,
        );
    }

    /// The sidecar tries a failed snapshot again for ever. Here it succeeds between two commands.
    pub fn retry_snapshots(&mut self, server: &ApiServer) {
        let has_restarted =
            !self.is_untouched(server) && !self.pods_linger && !self.mounted_disks(server).is_empty();
        self.has_driver_recovered |= self.setup.snapshots_recover && has_restarted;
    }
}

fn create_content(server: &mut ApiServer, snapshot: &Value, name: &str) {
    let claim = CLAIM.get(server, snapshot.text("spec.source.persistentVolumeClaimName"));
    let Some(claim) = claim.filter(|claim| claim["status"]["phase"] == "Bound") else { return };
    let spec = json!({
        "driver": DRIVER, "deletionPolicy": "Delete", "source": {"volumeHandle": claim["spec"]["volumeName"]},
        "volumeSnapshotRef": {"namespace": "shop", "name": snapshot.name(), "uid": snapshot.uid()},
    });
    CONTENT.create(server, name, json!({"metadata": {"labels": {MANAGED_BY: "node"}}, "spec": spec}));
    SNAPSHOT.set_status(server, snapshot.name(), &json!({"boundVolumeSnapshotContentName": name}));
}

/// Binds a snapshot to a content that names an existing copy.
fn import(server: &mut ApiServer, snapshot: &Value, name: &str, copies: &BTreeMap<String, Backup>) {
    let Some(content) = CONTENT.get(server, name) else { return };
    let reference = &content["spec"]["volumeSnapshotRef"];
    if reference["name"] != snapshot.name() || !["", snapshot.uid()].contains(&reference.text("uid")) {
        return;
    }
    CONTENT.patch(server, name, &json!({"spec": {"volumeSnapshotRef": {"uid": snapshot.uid()}}}));
    if content.label(MANAGED_BY).is_none() {
        return;
    }
    let handle = content.text("spec.source.snapshotHandle");
    // The sidecar asks the driver only about a content that is not ready.
    if content["status"]["readyToUse"] != true && !copies.contains_key(handle) {
        return;
    }
    CONTENT.set_status(server, name, &json!({"readyToUse": true, "snapshotHandle": handle}));
    SNAPSHOT.set_status(
        server,
        snapshot.name(),
        &json!({"readyToUse": true, "boundVolumeSnapshotContentName": name}),
    );
}
