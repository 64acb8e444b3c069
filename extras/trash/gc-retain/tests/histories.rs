//! Plays the same history with and without the trash, and compares the disks and what each claim can read.

use std::collections::BTreeSet;
use std::time::Duration;

use gc_volumes::{Advice, Change, Volume};
use proptest::prelude::*;
use serde_json::json;

use crate::cluster::{disk_of, policy_of};
use crate::provisioners::{REUSING_CLASSES, SAFE_CLASSES};
use crate::world::{PERIOD_S, World};

/// The first two have a provisioner with a finalizer. A copy or a second volume has the name `NAME-2`.
const DISKS: [&str; 3] = ["old", "young", "plain"];
/// The claims that get their volumes from a storage class, again and again.
const CLAIMS: [&str; 3] = ["db-0", "db-1", "db-2"];

#[derive(Clone, Debug)]
enum Event {
    Pass(i64),
    /// The API server's clock jumps.
    Jump(i64),
    Look(usize),
    Deliver(usize),
    Restart(usize),
    Settle,
    Stop,
    Start,
    TurnOff,
    Uninstall,
    Person(String, Action),
    /// Creates one of [`CLAIMS`], with the history's class.
    Request(&'static str),
    Write(&'static str),
    /// Deletes the volumes of that class that are in the trash.
    DeleteKept,
}

/// What a person does with a volume, or with the claim of the same name.
#[derive(Clone, Copy, Debug)]
enum Action {
    DeleteClaim,
    CreateClaim,
    DeleteVolume,
    SetPolicy(&'static str),
    RemoveClaimRef,
    RemoveClaimUid,
    /// The patch of `kubectl gc restore`.
    Restore,
    /// The patch of `kubectl gc undo`.
    RetainForRestore,
    /// Creates a second volume for the disk, with a claim.
    Move,
    /// Creates a copy with all labels and annotations.
    RestoreBackup,
    Label(&'static str, Option<&'static str>),
}

fn action() -> impl Strategy<Value = Action> {
    prop_oneof![
        8 => Just(Action::DeleteClaim),
        4 => Just(Action::CreateClaim),
        3 => Just(Action::DeleteVolume),
        4 => prop::sample::select(vec!["Retain", "Delete"]).prop_map(Action::SetPolicy),
        1 => Just(Action::RemoveClaimRef),
        1 => Just(Action::RemoveClaimUid),
        2 => Just(Action::Restore),
        1 => Just(Action::RetainForRestore),
        2 => Just(Action::Move),
        1 => Just(Action::RestoreBackup),
        1 => prop::option::of(Just("true")).prop_map(|value| Action::Label("gc-daemon/protected", value)),
        1 => prop::option::of(Just("false")).prop_map(|value| Action::Label("gc-daemon/trash", value)),
    ]
}

fn event() -> impl Strategy<Value = Event> {
    let name = (prop::sample::select(&DISKS[..]), prop::bool::weighted(0.2))
        .prop_map(|(disk, is_second)| if is_second { format!("{disk}-2") } else { disk.to_owned() });
    prop_oneof![
        15 => (0..PERIOD_S).prop_map(Event::Pass),
        3 => (-3_000..9_000_i64).prop_map(Event::Jump),
        12 => (0..2_usize).prop_map(Event::Look),
        10 => (0..2_usize).prop_map(Event::Deliver),
        2 => (0..2_usize).prop_map(Event::Restart),
        15 => Just(Event::Settle),
        2 => Just(Event::Stop),
        4 => Just(Event::Start),
        1 => prop::sample::select(vec![Event::TurnOff, Event::Uninstall]),
        40 => (name, action()).prop_map(|(name, action)| Event::Person(name, action)),
        25 => prop::sample::select(&CLAIMS[..]).prop_map(Event::Request),
        20 => prop::sample::select(&CLAIMS[..]).prop_map(Event::Write),
        15 => prop::sample::select(&CLAIMS[..]).prop_map(|name| Event::Person(name.into(), Action::DeleteClaim)),
        2 => Just(Event::DeleteKept),
    ]
}

fn class() -> impl Strategy<Value = &'static str> {
    prop::sample::select([&REUSING_CLASSES[..], &SAFE_CLASSES[..]].concat())
}

struct Run {
    world: World,
    class: &'static str,
    /// What each of [`CLAIMS`] could read after each event.
    reads: Vec<[Option<Vec<usize>>; 3]>,
    /// The disks for which a person has removed the last volume in a way that leaves the disk, whoever runs.
    abandoned: BTreeSet<String>,
}

impl Run {
    fn play(has_trash: bool, class: &'static str, events: &[Event]) -> Run {
        let mut run =
            Run { world: World::new(has_trash), class, reads: Vec::new(), abandoned: BTreeSet::new() };
        run.world.cluster.provision("old", 1_000_000, true);
        run.world.cluster.provision("young", 5, true);
        run.world.cluster.provision("plain", 1_000_000, false);
        run.world.settle();
        for event in events {
            run.apply(event);
            run.world.settle_cluster();
            run.reads.push(run.read_claims());
        }
        run
    }

    fn read_claims(&self) -> [Option<Vec<usize>>; 3] {
        CLAIMS.map(|claim| self.world.cluster.read(claim))
    }

    fn apply(&mut self, event: &Event) {
        let world = &mut self.world;
        match event {
            Event::Pass(seconds) => world.pass(*seconds),
            Event::Jump(seconds) => world.cluster.time_s += seconds,
            Event::Look(instance) => world.look(*instance),
            Event::Deliver(instance) => world.deliver(*instance),
            Event::Restart(instance) => world.restart(*instance),
            Event::Settle => world.settle(),
            Event::Stop => world.is_running = false,
            Event::Start => world.is_running = world.cluster.has_admission_policy,
            Event::TurnOff => world.settings.period = Duration::ZERO,
            Event::Uninstall => {
                world.is_running = false;
                world.cluster.has_admission_policy = false;
            }
            Event::Person(name, action) => self.act(name, *action),
            Event::Request(claim) => world.cluster.request(claim, self.class),
            Event::Write(claim) => world.cluster.write(claim, self.reads.len()),
            Event::DeleteKept => {
                for (name, volume) in world.cluster.volumes.clone() {
                    if volume["spec"]["storageClassName"] == self.class && Volume::new(&volume).is_in_trash {
                        world.cluster.delete(&name);
                    }
                }
            }
        }
    }

    fn act(&mut self, name: &str, action: Action) {
        let cluster = &mut self.world.cluster;
        match action {
            Action::DeleteClaim => _ = cluster.claims.remove(name),
            Action::CreateClaim => cluster.create_claim(name, name),
            _ => {}
        }
        let Some(object) = cluster.volumes.get(name).cloned() else { return };
        let volume = Volume::new(&object);
        let second = format!("{}-2", disk_of(&object));
        match action {
            Action::DeleteClaim | Action::CreateClaim => {}
            Action::DeleteVolume => cluster.delete(name),
            Action::SetPolicy(policy) => {
                cluster.patch(name, &json!({"spec": {"persistentVolumeReclaimPolicy": policy}}));
            }
            Action::RemoveClaimRef => cluster.patch(name, &json!({"spec": {"claimRef": null}})),
            Action::RemoveClaimUid if volume.claim.is_some() => {
                cluster.patch(name, &json!({"spec": {"claimRef": {"uid": null}}}));
            }
            Action::Restore if volume.claim.is_some() && !cluster.claims.contains_key(name) => {
                cluster.patch(name, &volume.patch(Change::ReserveForRestore));
            }
            Action::RemoveClaimUid | Action::Restore => {}
            Action::RetainForRestore => cluster.patch(name, &volume.patch(Change::Retain)),
            Action::Move => {
                let spec = json!({"csi": object["spec"]["csi"], "persistentVolumeReclaimPolicy": "Retain"});
                cluster.create(json!({"metadata": {"name": second}, "spec": spec}));
                cluster.create_claim(&second, &second);
            }
            Action::RestoreBackup => {
                let mut copy = object.clone();
                copy["metadata"]["name"] = second.into();
                // Backup tools remove the UID, or Kubernetes would release the copy at once.
                json_patch::merge(&mut copy["spec"], &json!({"claimRef": {"uid": null}}));
                cluster.create(copy);
            }
            Action::Label(key, value) => cluster.patch(name, &json!({"metadata": {"labels": {key: value}}})),
        }
        // Kubernetes leaves the disk of a deleted volume that has Retain, or no finalizer. Only a gc-daemon that sees
        // the volume go from the trash can name it.
        let Some(changed) = cluster.volumes.get(name).map(Volume::new) else { return };
        let is_seen = self.world.is_running && changed.is_in_trash;
        let is_left = !changed.policy.destroys_data() || !changed.has_provisioner_finalizer() && !is_seen;
        if changed.is_terminating() && is_left {
            self.abandoned.insert(disk_of(&object).into());
        }
    }

    /// Lets the trash finish. After an uninstall, a person runs the command that `kubectl gc why` gives.
    fn finish(&mut self) {
        let world = &mut self.world;
        if world.cluster.has_admission_policy {
            world.is_running = true;
            world.settle();
            // The clock may have gone back since a volume got its time.
            world.cluster.time_s += 100_000;
            world.run_for(2 * PERIOD_S, PERIOD_S / 2);
            return;
        }
        for (name, volume) in world.cluster.volumes.clone() {
            let namesakes = world.cluster.volumes.values().filter(|other| disk_of(other) == disk_of(&volume));
            if namesakes.count() == 1 && Volume::new(&volume).is_in_trash {
                world.cluster.kubectl_patch(&name, &Advice::free(&Volume::new(&volume)).arguments());
            }
        }
        world.settle_cluster();
    }

    /// Whether a person has made a volume of this disk stay: by its policy, or by giving it to a claim.
    fn is_wanted(&self, disk: &str) -> bool {
        let cluster = &self.world.cluster;
        cluster.volumes.values().filter(|volume| disk_of(volume) == disk).any(|volume| {
            let has_claim =
                cluster.claims.values().any(|it| it["metadata"]["uid"] == volume["spec"]["claimRef"]["uid"]);
            let is_available = volume["status"]["phase"] == "Available" && !Volume::new(volume).is_in_trash;
            policy_of(volume) == "Retain" || has_claim || is_available
        })
    }

    /// Whether gc-daemon has reported the disk. After an uninstall, `why` refuses to free a disk that has two volumes.
    fn is_named(&self, disk: &str) -> bool {
        let cluster = &self.world.cluster;
        let volumes = cluster.volumes.values().filter(|volume| disk_of(volume) == disk);
        self.world.reported.contains_key(disk) || !cluster.has_admission_policy && 1 < volumes.count()
    }
}

fn config() -> ProptestConfig {
    let default = ProptestConfig::default();
    let cases = if std::env::var_os("PROPTEST_CASES").is_some() { default.cases } else { 1_000 };
    ProptestConfig { cases, failure_persistence: None, ..default }
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn trash_only_delays_what_kubernetes_would_do(class in class(), events in prop::collection::vec(event(), 0..80)) {
        let plain = Run::play(false, class, &events);
        let mut trash = Run::play(true, class, &events);
        trash.finish();
        prop_assert_eq!(&trash.reads, &plain.reads, "a claim binds or reads differently with the trash");
        prop_assert_eq!(trash.read_claims(), plain.read_claims(), "freeing has changed what a claim reads");
        for disk in DISKS {
            let stays_without = plain.world.cluster.disks.contains(disk);
            let stays_with = trash.world.cluster.disks.contains(disk);
            prop_assert!(stays_with || !stays_without, "the trash has destroyed {disk}");
            let is_explained = trash.is_wanted(disk) || trash.is_named(disk) || trash.abandoned.contains(disk);
            prop_assert!(!stays_with || stays_without || is_explained, "the trash has leaked {disk}");
        }
    }
}
