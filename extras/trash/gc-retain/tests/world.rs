//! A cluster with two instances of the trash, whose patches can arrive at any later time.

use std::collections::BTreeMap;
use std::time::Duration;

use gc_loss::scratch::Exemptions;
use gc_retain::{ClaimState, Disks, Reading, Settings, Step, Surroundings, Tracker, next_step};
use gc_volumes::{Change, Problem, Reclaim, Volume};
use serde_json::{Value, json};

use crate::cluster::{Cluster, START_S, disk_of, text};

pub const PERIOD_S: i64 = 2_000;

pub struct World {
    pub cluster: Cluster,
    pub settings: Settings,
    pub exemptions: Exemptions,
    /// The StorageClass of each volume for which the trash reads one.
    pub class: Value,
    pub is_running: bool,
    /// The true time.
    pub now_s: i64,
    /// The last problem that was reported for each disk.
    pub reported: BTreeMap<String, Problem>,
    instances: [Instance; 2],
    /// The true time at which each claim was first seen gone, by its UID.
    gone_s: BTreeMap<String, i64>,
}

#[derive(Default)]
struct Instance {
    tracker: Tracker,
    /// The volumes' names, each with a patch that is on its way.
    in_flight: Vec<(String, Value)>,
}

impl World {
    pub fn new(has_trash: bool) -> World {
        let mut cluster = Cluster::default();
        cluster.has_admission_policy = has_trash;
        cluster.time_s = START_S;
        World {
            cluster,
            settings: Settings { period: Duration::from_secs(PERIOD_S as u64), classes: Vec::new() },
            exemptions: Exemptions::default(),
            class: Value::Null,
            is_running: has_trash,
            now_s: 0,
            reported: BTreeMap::new(),
            instances: Default::default(),
            gone_s: BTreeMap::new(),
        }
    }

    pub fn pass(&mut self, seconds: i64) {
        self.now_s += seconds;
        self.cluster.time_s += seconds;
    }

    pub fn restart(&mut self, instance: usize) {
        self.instances[instance].tracker = Tracker::default();
    }

    /// Runs Kubernetes. A running instance sees the volumes that go.
    pub fn settle_cluster(&mut self) {
        self.cluster.settle();
        for last in std::mem::take(&mut self.cluster.deleted) {
            let volume = Volume::new(&last);
            if self.is_running && volume.is_in_trash && volume.policy == Reclaim::Delete {
                self.reported.insert(disk_of(&last).into(), Problem::DiskLeft);
            }
        }
    }

    /// Lets an instance decide about all volumes.
    pub fn look(&mut self, instance: usize) {
        if !self.is_running {
            return;
        }
        self.reported.retain(|_, problem| *problem == Problem::DiskLeft);
        for object in self.cluster.volumes.clone().into_values() {
            let volume = Volume::new(&object);
            match self.decide(instance, volume) {
                Step::Patch(change) => {
                    self.check(&volume, change);
                    self.instances[instance].in_flight.push((volume.name.into(), volume.patch(change)));
                }
                Step::Report(problem, _) => _ = self.reported.insert(disk_of(&object).into(), problem),
                _ => {}
            }
        }
    }

    pub fn deliver(&mut self, instance: usize) {
        for (name, patch) in std::mem::take(&mut self.instances[instance].in_flight) {
            assert!(patch["metadata"]["resourceVersion"].is_string() && patch["metadata"]["uid"].is_string());
            self.cluster.patch(&name, &patch);
        }
        self.settle_cluster();
    }

    /// Lets everybody do what is due now.
    pub fn settle(&mut self) {
        self.settle_cluster();
        for _ in 0..4 {
            self.look(0);
            if self.instances[0].in_flight.is_empty() {
                return;
            }
            self.deliver(0);
        }
    }

    pub fn run_for(&mut self, seconds: i64, step_s: i64) {
        self.settle();
        for _ in 0..seconds / step_s {
            self.pass(step_s);
            self.settle();
        }
    }

    fn decide<'a>(&mut self, instance: usize, volume: Volume<'a>) -> Step<'a> {
        let now = Duration::from_secs(self.now_s as u64);
        let waited = self.instances[instance].tracker.observe(&volume, now);
        let mut reading = Reading::new(volume, self.cluster.time_s, waited);
        let waits = |claim: &&Value| {
            claim["status"]["phase"] == "Pending" && claim["spec"]["volumeName"] == volume.name
        };
        let pending = self.cluster.claims.values().find(waits);
        reading.pending_claim = pending.map(|claim| ("shop".into(), text(&claim["metadata"]["name"]).into()));
        loop {
            match next_step(&self.settings, &reading) {
                Step::ReadClaim => reading.claim = Some(self.read_claim(&volume)),
                Step::ReadClass => reading.class = Some(self.class.clone()),
                Step::ListVolumes => {
                    let mut disks = Disks::new(now);
                    self.cluster.volumes.values().for_each(|other| disks.add(&Volume::new(other)));
                    reading.sharing = Some(disks.sharing(&volume));
                }
                step => return step,
            }
        }
    }

    fn read_claim(&self, volume: &Volume<'_>) -> ClaimState {
        let around = Surroundings { exemptions: &self.exemptions, namespace: &json!({}), owner: &|_| None };
        let claim = volume.claim.and_then(|claim| self.cluster.claims.get(claim.name));
        claim.map_or(ClaimState::Absent, |claim| ClaimState::of(claim, volume, &around))
    }

    /// What must hold for each decision, in any test.
    fn check(&mut self, volume: &Volume<'_>, change: Change<'_>) {
        match change {
            Change::Keep(record) => _ = self.gone_s.entry(record.claim_uid.into()).or_insert(self.now_s),
            Change::Release if volume.policy == Reclaim::Delete => {
                let same_disk =
                    self.cluster.volumes.values().filter(|other| disk_of(other) == disk_of(volume.object));
                assert_eq!(same_disk.count(), 1, "another volume names the disk");
                let kept_s = self.now_s - self.gone_s[volume.claim_uid().unwrap()];
                assert!(PERIOD_S <= kept_s || volume.is_terminating(), "freed after {kept_s} s");
            }
            Change::PutBack(_) => assert!(volume.is_legacy()),
            _ => assert!(volume.patch(change)["spec"]["persistentVolumeReclaimPolicy"].is_null()),
        }
    }
}
