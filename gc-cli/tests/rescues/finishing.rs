//! `undo --finish` and its flags, beside copies that they must spare.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_tests::sim::ApiServer;
use serde_json::json;

use super::api::{CLAIM, CONTENT, VOLUME};
use super::coverage::Situation;
use super::storage::DRIVER;
use super::user::User;
use super::world::{Backup, Rows, World};

/// A rescued disk without a claim, in the namespace of the application.
const LAST_COPY: &str = "last-copy";
/// The same in another namespace.
const FOREIGN: &str = "foreign";

impl User {
    /// Runs the printed `command`, and then adds each flag, as far as the application has its old data.
    pub fn finish(&mut self, command: &str) {
        let arguments = command.trim_start_matches("kubectl gc ").split(" --kubeconfig").next().unwrap();
        self.shell.with(|world, server| {
            world.add_open_rescue(server, LAST_COPY, "shop");
            world.add_open_rescue(server, FOREIGN, "elsewhere");
        });
        self.finish_with(arguments, None);
        let snapshots = self.shell.with(|world, server| world.snapshots_of_used_disks(server));
        self.finish_with(&format!("{arguments} --delete-snapshots"), Some(snapshots));
        self.shell.with(|world, _| world.check.reached.insert(Situation::SnapshotsDeleted));
        if self.shell.with(|world, server| world.runs_on_its_data(server)) {
            let unused = self.shell.with(|world, server| world.unused_copies(server));
            self.finish_with(&format!("{arguments} --allow-data-loss"), Some(unused));
            self.shell.with(|world, server| {
                world.judge_finish(server);
                world.check.protected.clear();
            });
        }
        self.shell.with(|world, server| {
            // The user has ended the rescue although a disk is missing, so the next deletion is an ordinary one.
            if world.check.accepted_doubts.iter().any(|disk| !world.has_disk(disk)) {
                world.give_up_finished_rows(server);
            }
            for disk in [LAST_COPY, FOREIGN] {
                world.destroy(server, disk);
                CONTENT.remove(server, &snapshot_of(disk));
                world.copies.remove(&snapshot_of(disk));
            }
        });
    }

    fn finish_with(&mut self, arguments: &str, may_destroy: Option<BTreeSet<String>>) {
        self.shell.with(|world, _| world.check.may_destroy = may_destroy);
        while self.shell.gc(arguments, None).is_none() || self.shell.had_error {}
        self.shell.with(|world, _| world.check.may_destroy = None);
    }

    /// Somebody finishes without a look at the data.
    pub fn finish_unchecked(&mut self) {
        self.shell.with(|world, _| {
            if world.check.protected.iter().any(|row| world.disks.values().all(|rows| !rows.contains(row))) {
                world.check.reached.insert(Situation::FinishedBesideLastCopy);
            }
        });
        self.shell.gc("undo --finish -n shop", None);
    }
}

fn snapshot_of(disk: &str) -> String {
    format!("snapshot-of-{disk}")
}

impl World {
    fn add_open_rescue(&mut self, server: &mut ApiServer, disk: &str, namespace: &str) {
        let annotations =
            json!({"kubectl-gc/reclaim-policy": "Delete,gone", "kubectl-gc/fence": "rescue:kept"});
        let spec = json!({
            "persistentVolumeReclaimPolicy": "Retain", "csi": {"driver": DRIVER, "volumeHandle": disk},
            "claimRef": {"namespace": namespace, "name": disk, "uid": "gone"},
        });
        VOLUME.create(server, disk, json!({"metadata": {"annotations": annotations}, "spec": spec}));
        self.disks.insert(disk.into(), Rows::new());

        let name = snapshot_of(disk);
        let metadata =
            json!({"labels": {"kubectl-gc/safe-point": "true"}, "annotations": {"kubectl-gc/volume": disk}});
        let spec = json!({
            "driver": DRIVER, "deletionPolicy": "Retain", "source": {"volumeHandle": disk},
            "volumeSnapshotRef": {"namespace": namespace, "name": name, "uid": "gone"},
        });
        CONTENT.create(server, &name, json!({"metadata": metadata, "spec": spec}));
        CONTENT.set_status(server, &name, &json!({"readyToUse": true, "snapshotHandle": name}));
        self.copies.insert(name, Backup { disk: disk.into(), rows: Rows::new() });
    }

    fn used_disks(server: &ApiServer) -> BTreeSet<String> {
        let claims = CLAIM.list(server).into_iter().filter(|claim| claim["status"]["phase"] == "Bound");
        claims.map(|claim| claim.text("spec.volumeName").to_owned()).collect()
    }

    /// What `--delete-snapshots` may destroy.
    fn snapshots_of_used_disks(&self, server: &ApiServer) -> BTreeSet<String> {
        let used = World::used_disks(server);
        self.copies
            .iter()
            .filter(|(_, copy)| used.contains(&copy.disk))
            .map(|(name, _)| name.clone())
            .collect()
    }

    /// What `--allow-data-loss` may destroy.
    fn unused_copies(&self, server: &ApiServer) -> BTreeSet<String> {
        let used = World::used_disks(server);
        // A volume that was created again from a file can lack its disk.
        let volumes = Vec::from_iter(VOLUME.list(server).iter().map(|volume| volume.name().to_owned()));
        let all = self.disks.keys().chain(self.copies.keys()).chain(&volumes);
        all.filter(|name| !used.contains(*name) && !name.ends_with(FOREIGN)).cloned().collect()
    }

    /// Call this for each disk or content that is destroyed.
    pub fn judge_destruction(&mut self, name: &str) {
        if self.check.may_destroy.as_ref().is_some_and(|allowed| !allowed.contains(name)) {
            self.check.violations.push(format!("FlagDestroysMore: {name}"));
        }
    }

    fn runs_on_its_data(&self, server: &ApiServer) -> bool {
        let mounted = self.mounted_disks(server);
        let rows: Rows = mounted.iter().flat_map(|disk| &self.disks[disk]).cloned().collect();
        let is_safe = !self.pods_linger && self.deletions_in_flight.is_empty();
        is_safe && !rows.is_empty() && rows.is_superset(&(&self.check.protected - &self.check.later_rows))
    }

    /// After `undo --finish`, the application is as before the accident, except for a person's own `Retain`.
    fn judge_finish(&mut self, server: &ApiServer) {
        self.check.reached.insert(Situation::Finished);
        for disk in self.mounted_disks(server) {
            let policy = if self.retained_by_hand.contains(&disk) { "Retain" } else { "Delete" };
            if VOLUME
                .get(server, &disk)
                .is_some_and(|it| it["spec"]["persistentVolumeReclaimPolicy"] != policy)
            {
                self.check.violations.push(format!("WrongPolicy: {disk}"));
            }
            if CONTENT.list(server).iter().any(|it| it["spec"]["source"]["volumeHandle"] == disk) {
                self.check.violations.push(format!("LeftSnapshot: of {disk}"));
            }
        }
    }

    /// The rows of the disks that have their policy back need no other copy.
    fn give_up_finished_rows(&mut self, server: &ApiServer) {
        for volume in
            VOLUME.list(server).iter().filter(|it| it["spec"]["persistentVolumeReclaimPolicy"] == "Delete")
        {
            if let Some(rows) = self.disks.get(volume.name()) {
                self.check.protected = &self.check.protected - rows;
            }
        }
    }

    /// Somebody deletes the application without the plugin. That may destroy what it has written since the accident,
    /// unless a rescue keeps its disks.
    pub fn give_up_unkept_rows(&mut self, server: &ApiServer) {
        let is_retained =
            |volume: &serde_json::Value| volume["spec"]["persistentVolumeReclaimPolicy"] == "Retain";
        let mounted = self.mounted_disks(server);
        let mut kept = Rows::new();
        for volume in VOLUME.list(server).iter().filter(|volume| is_retained(volume)) {
            let is_wiped = self.setup.wipes_in_finalizer && mounted.iter().any(|disk| disk == volume.name());
            if self.has_disk(volume.name()) && !is_wiped {
                kept.extend(self.disks[volume.name()].iter().cloned());
            }
        }
        self.check.protected = &self.check.protected - &(&self.check.later_rows - &kept);
    }
}
