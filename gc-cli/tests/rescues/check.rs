//! The invariant. It is judged from the world and from what the commands print with `-o json`, and calls no decision
//! of the product.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_tests::sim::ApiServer;
use serde_json::Value;

use super::api::{CLAIM, CONTENT, SNAPSHOT, VOLUME};
use super::storage::provisioned_for;
use super::world::{Rows, World};

#[derive(Default)]
pub struct Check {
    /// The rows that must keep a copy.
    pub protected: Rows,
    /// The warnings so far. With `--yes`, the user agrees to each.
    pub warnings: String,
    /// Whether the user has run a command after reading that an empty disk can erase the others.
    pub accepts_empty_disk: bool,
    /// Whether the user has deleted the application since the accident.
    pub has_deleted_again: bool,
    /// Whether the user has installed the application again.
    pub has_reinstalled: bool,
    /// Whether a command was interrupted, or has left objects unrestored.
    pub has_unfinished_run: bool,
    /// The disks that a finalizer has wiped.
    pub wiped: BTreeSet<String>,
    /// The UIDs of the claims that the user has made from snapshots.
    pub chosen_claims: BTreeSet<String>,
    pub violations: Vec<String>,
}

#[derive(Clone, Copy, Debug)]
pub enum Harm {
    /// A finalizer has erased a mounted disk.
    Wiped,
    /// An empty disk was copied over the others.
    Emptied,
    /// An older disk was.
    Overwritten,
    /// A disk or a snapshot has gone with its object.
    Destroyed,
}

impl World {
    /// Call this after anything that can remove the last copy of some rows.
    pub fn judge_harm(&mut self, harm: Harm) {
        let lost = &self.check.protected - &self.rows();
        if !lost.is_empty() && !self.is_agreed(harm) {
            self.check.violations.push(format!("{harm:?}: {lost:?} have no copy"));
        }
        self.check.protected = &self.check.protected - &lost;
    }

    fn is_agreed(&self, harm: Harm) -> bool {
        let knows_only_copy = self.was_warned("only copy");
        // Without a safe point, the rescue has ended when the application has its disks.
        let is_ordinary_deletion =
            self.check.has_deleted_again && (knows_only_copy || self.check.has_reinstalled);
        match harm {
            Harm::Emptied => self.check.accepts_empty_disk && knows_only_copy,
            Harm::Overwritten => knows_only_copy,
            Harm::Wiped => self.was_warned("finalizer") || is_ordinary_deletion,
            Harm::Destroyed => is_ordinary_deletion,
        }
    }

    /// A warning counts only if it names a claim, and no snapshot was possible. So one that each run prints does not.
    fn was_warned(&self, risk: &str) -> bool {
        let mut lines = self.check.warnings.lines();
        !self.setup.can_take_snapshots() && lines.any(|line| line.contains(risk) && line.contains("data-db-"))
    }

    /// Compares what `restore` or `undo` has said with the world.
    pub fn judge_output(&mut self, server: &ApiServer, output: &Value) {
        let lists = ["objects", "existing", "skipped", "failed"];
        let mut untrue = Vec::new();
        for entry in lists.iter().flat_map(|list| output.items(list)) {
            untrue.extend(self.untrue_about(server, entry).map(|what| format!("{what}: {entry}")));
        }
        for disk in output.items("disks").iter().filter(|disk| disk["cut"] == true) {
            let snapshot = SNAPSHOT.get(server, disk.text("snapshot"));
            if snapshot
                .is_some_and(|it| !self.copies.contains_key(it.text("status.boundVolumeSnapshotContentName")))
            {
                untrue.push(format!("NotCut: {disk}"));
            }
        }
        self.check.violations.extend(untrue);
        self.judge_marks(server, output);
        self.check.has_unfinished_run |= !output.items("failed").is_empty();
    }

    fn untrue_about(&self, server: &ApiServer, entry: &Value) -> Option<&'static str> {
        let remarks = entry.items("remarks");
        let has = |reason: &str| remarks.iter().any(|it| it["reason"] == reason);
        let says = |words: &str| remarks.iter().any(|it| it.text("message").contains(words));
        let has_warning = remarks.iter().any(|it| it["warning"] == true);
        if says("interrupted") && !self.check.has_unfinished_run {
            return Some("NotInterrupted");
        }
        if has("SnapshotSurvives") && !says(" may ") && !self.copies.keys().any(|name| says(name)) {
            return Some("DeadSnapshot");
        }
        let has_wiped_disk = self.mounted_disks(server).iter().any(|disk| self.check.wiped.contains(disk));
        if entry["kind"] == "Database" && entry["action"] == "Create" && has_wiped_disk && !has_warning {
            return Some("WipeUnmentioned");
        }
        let claim = CLAIM.get(server, entry.text("name"))?;
        let volume = claim.text("spec.volumeName");
        if self.check.chosen_claims.contains(claim.uid()) {
            let is_overruled = !volume.is_empty() && volume != provisioned_for(&claim);
            if is_overruled || has("VolumeDetached") {
                return Some("ChoiceOverruled");
            }
        }
        if has("VolumeRebound") && !has_warning && !self.disks.contains_key(volume) {
            return Some("NoDisk");
        }
        let is_called_lost = remarks.iter().filter(|it| it["reason"] == "VolumeLost").any(|remark| {
            self.disks.keys().any(|disk| remark.text("message").contains(&format!("{disk} is gone")))
        });
        is_called_lost.then_some("NotLost")
    }

    /// Doing nothing would keep the invariant too. If all disks have survived, the application has to get them.
    pub fn judge_first_rescue(&mut self, server: &ApiServer) {
        let has_obstacle = self.setup.loses_first_disk
            || self.setup.wipes_in_finalizer
            || self.check.has_deleted_again
            || self.check.has_reinstalled;
        let with_rows =
            self.mounted_disks(server).iter().filter(|disk| !self.disks[*disk].is_empty()).count();
        if !has_obstacle && with_rows < self.setup.replicas {
            self.check.violations.push("NotRescued: a replica lacks its disk".into());
        }
    }

    /// A claim that keeps the mark of an interrupted restore passes for one that no application has used.
    fn judge_marks(&mut self, server: &ApiServer, output: &Value) {
        let has_started =
            output.items("objects").iter().any(|it| it["kind"] == "Database" && it["action"] == "Create");
        for claim in CLAIM.list(server) {
            let own = format!("PersistentVolumeClaim/{}", claim.name());
            if has_started
                && output.items("failed").is_empty()
                && claim.annotation("kubectl-gc/restore-unfinished") == Some(&own)
            {
                self.check.violations.push(format!("LeftMark: {own}"));
            }
        }
    }

    /// After the printed clean-up, the application is as before the accident.
    pub fn judge_clean_up(&mut self, server: &ApiServer) {
        for disk in self.mounted_disks(server) {
            if VOLUME
                .get(server, &disk)
                .is_some_and(|it| it["spec"]["persistentVolumeReclaimPolicy"] != "Delete")
            {
                self.check.violations.push(format!("LeftRetained: {disk}"));
            }
            if CONTENT.list(server).iter().any(|it| it["spec"]["source"]["volumeHandle"] == disk) {
                self.check.violations.push(format!("LeftSnapshot: of {disk}"));
            }
        }
    }

    pub fn runs_on_its_data(&self, server: &ApiServer) -> bool {
        let mounted = self.mounted_disks(server);
        let rows: Rows = mounted.iter().flat_map(|disk| &self.disks[disk]).copied().collect();
        !self.pods_linger && !rows.is_empty() && rows.is_superset(&self.check.protected)
    }
}
