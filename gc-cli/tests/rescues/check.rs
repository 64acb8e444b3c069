//! The invariant. It is judged from the world and from what the commands print with `-o json`, and calls no decision
//! of the product.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_tests::sim::{ApiServer, Method, Request};
use serde_json::Value;

use super::agreement::{Harm, Reason};
use super::api::{CLAIM, SNAPSHOT, VOLUME};
use super::coverage::Situation;
use super::setup::Accident;
use super::snapshots::SOURCE_PROTECTION;
use super::storage::provisioned_for;
use super::world::{Rows, World};

#[derive(Default)]
pub struct Check {
    /// The rows that must keep a copy.
    pub protected: Rows,
    /// Those of them that the application has written since the accident.
    pub later_rows: Rows,
    /// While a `--finish` with a flag runs: the disks and the contents that the flag lets it destroy.
    pub may_destroy: Option<BTreeSet<String>>,
    /// What the commands have printed so far, and how much of that the user has read.
    pub warnings: String,
    pub read_bytes: usize,
    /// Each with the name of a disk.
    pub reasons: BTreeSet<(String, Reason)>,
    /// The reasons for which rows were lost.
    pub excused: BTreeSet<Reason>,
    /// The disks as they were when the running command began.
    pub disks_before: BTreeMap<String, Rows>,
    pub has_replaced: bool,
    /// Whether a disk without the old rows was copied over the others.
    pub was_emptied: bool,
    /// Whether the sync has acted during the running command, whose last reads may be outdated then.
    pub has_synced: bool,
    /// Whether the running command has the flag that lets it go on without a snapshot.
    pub waives_snapshots: bool,
    /// Whether the running command is `restore`.
    pub is_restoring: bool,
    /// Whether the user or a sync has deleted the application since the accident.
    pub has_deleted_again: bool,
    /// Whether the user or a sync has installed the application again.
    pub has_reinstalled: bool,
    /// Whether a command was interrupted, or has left objects unrestored.
    pub has_unfinished_run: bool,
    /// The disks that a finalizer has wiped.
    pub wiped: BTreeSet<String>,
    /// The UIDs of the claims that the user has made from snapshots.
    pub chosen_claims: BTreeSet<String>,
    /// Whether the running command is `undo --finish` without a flag that destroys.
    pub is_finishing: bool,
    /// The disks that `--finish` has said may be destroyed, and whose rescue the user has ended all the same.
    pub accepted_doubts: BTreeSet<String>,
    pub reached: BTreeSet<Situation>,
    pub violations: Vec<String>,
}

impl World {
    /// Call this after anything that can remove the last copy of some rows. `harmed` has the disks as they were before.
    pub fn judge_harm(&mut self, harm: Harm, harmed: &BTreeMap<String, Rows>) {
        let lost = &self.check.protected - &self.rows();
        // `judge_destruction` is stricter.
        if self.check.may_destroy.is_some() {
            self.check.protected = &self.check.protected - &lost;
            return;
        }
        for (disk, _) in harmed.iter().filter(|(_, rows)| !rows.is_disjoint(&lost)) {
            match self.excuse(disk, harm).filter(|_| !self.check.is_finishing) {
                Some(reason) => _ = self.check.excused.insert(reason),
                None => self.check.violations.push(format!("{harm:?}: {lost:?} of {disk} have no copy")),
            }
        }
        self.check.protected = &self.check.protected - &lost;
    }

    pub fn judge_request(&mut self, server: &ApiServer, request: &Request) {
        let body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
        if request.method == Method::Post && body.kind() == "Pod" {
            self.check.violations.push(format!("PodCreated: {} has a controller", body.name()));
        }
        if request.method == Method::Post && body.has_finalizer(SOURCE_PROTECTION) {
            self.check.violations.push(format!("StaleProtection: {} can never be deleted", body.name()));
        }
        if !self.check.is_finishing {
            return;
        }
        let volume = VOLUME.get(server, request.path().rsplit('/').next().unwrap());
        let claim = volume.as_ref().and_then(|it| CLAIM.get(server, it.text("spec.claimRef.name")));
        let is_bound = volume.zip(claim).is_some_and(|(volume, claim)| {
            volume.text("spec.claimRef.uid") == claim.uid() && !claim.is_terminating()
        });
        // The rescue of a user's own snapshot deletes a retained content, and gives another its policy back.
        if request.path().contains("/volumesnapshotcontents/") && self.own_snapshot_is_safe(server, request) {
            return;
        }
        let sets_delete = body.entries("spec").any(|(_, value)| value == "Delete");
        if request.method == Method::Delete || sets_delete && !is_bound {
            self.check.violations.push(format!("FinishDestroys: {:?} {}", request.method, request.path()));
        }
    }

    /// Gives each of `disks` these rows.
    pub fn overwrite(&mut self, disks: &[String], rows: &Rows, harm: Harm) {
        let has_old_rows = |rows: &Rows| rows.contains("old rows");
        self.check.was_emptied |=
            !has_old_rows(rows) && disks.iter().any(|disk| has_old_rows(&self.disks[disk]));
        let mut harmed = BTreeMap::new();
        for disk in disks {
            harmed.insert(disk.clone(), self.disks.insert(disk.clone(), rows.clone()).unwrap());
        }
        self.judge_harm(harm, &harmed);
    }

    /// A policy may return by itself only after a planned deletion, with nothing replaced and no snapshot.
    pub fn note_planned_end(&mut self, server: &ApiServer) {
        let is_planned = matches!(self.setup.accident, Accident::KeptNamespace | Accident::KeptApplication);
        if !is_planned || self.check.has_replaced || !self.check.is_restoring {
            return;
        }
        for disk in self.mounted_disks(server) {
            if self.copies.values().all(|copy| copy.disk != disk) {
                self.agree(&disk, Reason::PlannedEnd);
            }
        }
    }

    /// Compares what `restore` or `undo` has said with the world.
    pub fn judge_output(&mut self, server: &ApiServer, output: &Value, status: u8) {
        let lists = ["objects", "existing", "skipped", "failed"];
        let doubted =
            output.items("rescues").iter().filter(|it| it["doubt"].is_string() && it["finished"] == true);
        self.check.accepted_doubts.extend(doubted.map(|rescue| rescue.text("volume").to_owned()));
        let mut untrue = self.untrue_in_ending(server, output, status);
        for entry in lists.iter().flat_map(|list| output.items(list)) {
            untrue.extend(self.untrue_about(server, entry).map(|what| format!("{what}: {entry}")));
        }
        for disk in output.items("disks").iter().filter(|disk| disk["cut"] == true) {
            let Some(snapshot) = SNAPSHOT.get(server, disk.text("snapshot")) else { continue };
            let content = snapshot.text("status.boundVolumeSnapshotContentName");
            let account = output.items("claims").iter().find(|account| account["name"] == disk["claim"]);
            let is_doubted = account.is_some_and(|it| ["InDoubt", "Lost"].contains(&it.text("state")));
            match self.copies.get(content) {
                // `cut` is about the safe point. What has become of the disk since is in the state of its claim.
                None if self.dead_copies.contains(content) && is_doubted => {
                    self.check.reached.insert(Situation::DoubtedDeadSnapshot);
                }
                None => untrue.push(format!("NotCut: {disk}")),
                Some(copy)
                    if !self.check.has_reinstalled
                        && self.check.disks_before.get(&copy.disk).is_some_and(|rows| *rows != copy.rows) =>
                {
                    untrue.push(format!("StaleSnapshot: {disk}"));
                }
                Some(_) => {}
            }
        }
        if !self.check.has_synced {
            self.check.violations.extend(untrue);
            self.judge_marks(server, output);
        }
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
        if has("VolumeRebound") && !has_warning && self.is_missed(volume) {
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
            || self.setup.late_start.is_some()
            || self.setup.wipes_in_finalizer
            || self.check.has_deleted_again
            || self.check.has_reinstalled;
        if has_obstacle {
            return;
        }
        self.check.reached.insert(if self.setup.has_tenant {
            Situation::RescuedAfterTenant
        } else {
            Situation::Rescued
        });
        let mounted = self.mounted_disks(server);
        // If `delete` has refused, the application has not started again, and no replica has copied the primary.
        let primary = self.setup.promotes.filter(|_| !self.is_untouched(server));
        for (replica, original) in self.originals.iter().enumerate() {
            let expected = &self.originals[primary.unwrap_or(replica)].rows;
            if mounted.get(replica) != Some(&original.disk)
                || !self.disks[&original.disk].is_superset(expected)
            {
                self.check
                    .violations
                    .push(format!("NotRescued: replica {replica} lacks its disk or its rows"));
            }
        }
    }

    /// A bound claim that keeps the mark of an interrupted restore passes for one that no application has used.
    fn judge_marks(&mut self, server: &ApiServer, output: &Value) {
        let has_started =
            output.items("objects").iter().any(|it| it["kind"] == "Database" && it["action"] == "Create");
        for claim in CLAIM.list(server) {
            let own = format!("PersistentVolumeClaim/{}", claim.name());
            if has_started
                && output.items("failed").is_empty()
                && claim["status"]["phase"] == "Bound"
                && claim.annotation("kubectl-gc/restore-unfinished") == Some(&own)
            {
                self.check.violations.push(format!("LeftMark: {own}"));
            }
        }
    }

    /// After `--from-snapshots`, the application runs on claims from snapshots, which have their owner.
    pub fn judge_going_back(&mut self, server: &ApiServer) {
        let is_complete = |claim: &Value| {
            claim["spec"]["dataSource"].is_object() && claim.owners().is_empty() != self.setup.owns_claims
        };
        let runs = self.mounted_disks(server).len() == self.setup.replicas;
        let is_back = runs && CLAIM.list(server).iter().all(|claim| is_complete(claim));
        if !self.setup.has_sync && !is_back {
            self.check.violations.push("NotBack: a replica lacks the claim from its snapshot".into());
        }
        for (replica, disk) in self.mounted_disks(server).iter().enumerate().filter(|_| is_back) {
            self.judge_source(replica, disk);
            if VOLUME
                .get(server, disk)
                .is_some_and(|it| it["spec"]["persistentVolumeReclaimPolicy"] != "Retain")
            {
                self.check.violations.push(format!("NotRetained: {disk}"));
            }
        }
    }

    /// The new `disk` of a replica must begin with the rows from before the accident, if any snapshot has them.
    fn judge_source(&mut self, replica: usize, disk: &str) {
        let original = &self.originals[replica];
        let copies = self.copies.values().filter(|copy| copy.disk == original.disk);
        let (whole, damaged): (Vec<_>, Vec<_>) =
            copies.partition(|copy| copy.rows.is_superset(&original.rows));
        if whole.is_empty() {
            return;
        }
        self.check.reached.insert(if damaged.is_empty() {
            Situation::WentBack
        } else {
            Situation::WentBackPastDamage
        });
        if !self.first_rows[disk].is_superset(&original.rows) {
            self.check
                .violations
                .push(format!("WrongSnapshot: replica {replica} has got {:?}", self.first_rows[disk]));
        }
    }
}
