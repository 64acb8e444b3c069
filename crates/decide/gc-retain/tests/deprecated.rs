//! The released functions of the earlier trash keep their behaviour.
#![allow(deprecated, reason = "these items are under test")]

use std::time::Duration;

use gc_core::scratch::Exemptions;
use gc_loss::{KeptVolume, RETAIN_PATCH, Reclaim};
use gc_retain::{Change, Claim, Decision, Look, Settings, Surroundings, Timers, decide};
use proptest::prelude::*;
use serde_json::{Value, json};

const PERIOD_S: u64 = 2_000;
/// The volume's `creationTimestamp`.
const CREATED_S: i64 = 1_767_225_600;

#[derive(Clone, Copy, Debug)]
enum Event {
    Pass(u64),
    Jump(i64),
    Look(usize),
    Deliver(usize),
    Restart(usize),
    DeleteClaim,
    /// A restore removes the UID from `claimRef`. The phase follows later.
    Reserve,
    Bind,
    KeepForGood,
    KeepForPlugin,
    Protect,
}

struct World {
    settings: Settings,
    volume: Value,
    version: u64,
    now_s: u64,
    skew_s: i64,
    instances: [(Timers, Option<(Change, Value)>); 2],
    /// The true time since which the volume has had no claim and no reservation.
    released_s: Option<u64>,
    is_kept: bool,
    is_freed: bool,
}

impl World {
    fn new(age_s: i64) -> World {
        let volume = json!({
            "metadata": {
                "name": "disk", "uid": "disk", "resourceVersion": "0", "creationTimestamp": "2026-01-01T00:00:00Z",
                "annotations": {"pv.kubernetes.io/provisioned-by": "ebs.csi.aws.com"},
            },
            "spec": {"persistentVolumeReclaimPolicy": "Delete", "claimRef": {"uid": "claim"}, "storageClassName": "gp3"},
            "status": {"phase": "Bound"},
        });
        let (settings, instances) =
            (Settings { period: Duration::from_secs(PERIOD_S), classes: Vec::new() }, Default::default());
        World {
            settings,
            volume,
            version: 0,
            now_s: 0,
            skew_s: age_s,
            instances,
            released_s: None,
            is_kept: false,
            is_freed: false,
        }
    }

    fn write(&mut self, patch: &Value) {
        json_patch::merge(&mut self.volume, patch);
        self.version += 1;
        self.volume["metadata"]["resourceVersion"] = self.version.to_string().into();
    }

    fn decide(&mut self, instance: usize, claim: Claim) -> Decision {
        let waited = self.instances[instance].0.observe(&self.volume, Duration::from_secs(self.now_s));
        let server_time_s = CREATED_S + self.now_s as i64 + self.skew_s;
        decide(&self.settings, &Look { volume: &self.volume, claim, server_time_s, waited })
    }

    fn apply(&mut self, event: Event) {
        let is_bound = self.volume["status"]["phase"] == "Bound";
        match event {
            _ if self.is_freed => {}
            Event::Pass(seconds) => self.now_s += seconds,
            Event::Jump(seconds) => self.skew_s += seconds,
            Event::Restart(instance) => self.instances[instance].0 = Timers::default(),
            Event::Look(instance) => {
                if let Decision::Patch(change, patch) =
                    self.decide(instance, if is_bound { Claim::Live } else { Claim::Absent })
                {
                    self.instances[instance].1 = Some((change, patch));
                }
            }
            Event::Deliver(instance) => {
                let Some((_, patch)) = self.instances[instance].1.take() else { return };
                if patch["metadata"]["resourceVersion"]
                    .as_str()
                    .is_none_or(|it| it == self.version.to_string())
                {
                    self.write(&patch);
                    self.is_freed = !is_bound && self.policy() == "Delete";
                }
            }
            Event::DeleteClaim if is_bound => {
                self.released_s = Some(self.now_s);
                self.write(&json!({"status": {"phase": "Released"}}));
            }
            Event::Reserve if !is_bound => {
                self.released_s = None;
                self.write(&json!({"spec": {"claimRef": {"uid": null}}}));
            }
            Event::Bind if !is_bound && self.released_s.is_none() => {
                self.write(&json!({"spec": {"claimRef": {"uid": self.version.to_string()}}, "status": {"phase": "Bound"}}));
            }
            Event::KeepForGood => self.keep(&serde_json::from_str(RETAIN_PATCH).unwrap_or_default()),
            Event::KeepForPlugin if Reclaim::of(&self.volume).destroys_data() => {
                self.keep(&KeptVolume::retain(&self.volume));
            }
            Event::Protect => self.keep(&json!({"metadata": {"labels": {"gc-daemon/protected": "True"}}})),
            Event::DeleteClaim | Event::Reserve | Event::Bind | Event::KeepForPlugin => {}
        }
    }

    fn keep(&mut self, patch: &Value) {
        self.write(patch);
        self.is_kept = true;
    }

    fn policy(&self) -> &Value {
        &self.volume["spec"]["persistentVolumeReclaimPolicy"]
    }

    fn settle(&mut self) {
        [Event::Look(0), Event::Deliver(0)].repeat(2).into_iter().for_each(|event| self.apply(event));
    }

    fn run_for(&mut self, seconds: u64, step_s: u64) {
        for _ in 0..=seconds / step_s {
            self.settle();
            self.apply(Event::Pass(step_s));
        }
    }
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        40 => (0..PERIOD_S).prop_map(Event::Pass),
        15 => (-3_000..9_000_i64).prop_map(Event::Jump),
        70 => (0..2_usize).prop_map(Event::Look),
        50 => (0..2_usize).prop_map(Event::Deliver),
        5 => (0..2_usize).prop_map(Event::Restart),
        30 => Just(Event::DeleteClaim),
        10 => Just(Event::Reserve),
        20 => Just(Event::Bind),
        2 => prop::sample::select(vec![Event::KeepForGood, Event::KeepForPlugin, Event::Protect]),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn volume_is_freed_but_never_early(events in prop::collection::vec(event(), 0..80)) {
        let mut world = World::new(1_000_000);
        world.settle();
        events.into_iter().for_each(|event| world.apply(event));
        world.apply(Event::Jump(1_000_000));
        world.run_for(2 * PERIOD_S, 500);
        prop_assert_eq!(world.is_freed, world.released_s.is_some() && !world.is_kept);
        prop_assert!(!world.is_freed || world.released_s.is_some_and(|since_s| since_s + PERIOD_S <= world.now_s));
    }
}

fn released(age_s: i64) -> World {
    let mut world = World::new(age_s);
    world.settle();
    world.apply(Event::DeleteClaim);
    world.settle();
    world
}

#[test]
fn volume_is_kept_no_longer_than_it_lived() {
    for (age_s, kept_s) in [(5, 600), (1_200, 1_200), (90_000, PERIOD_S), (-50, PERIOD_S)] {
        let mut world = released(age_s);
        world.run_for(PERIOD_S, 10);
        assert_eq!((world.is_freed, world.now_s), (true, kept_s));
    }
}

#[test]
fn due_volume_needs_both_clocks_and_no_claim() {
    let mut world = released(90_000);
    world.apply(Event::Pass(PERIOD_S));
    assert!(matches!(world.decide(0, Claim::Absent), Decision::Patch(Change::Free, _)));
    for claim in [Claim::Unknown, Claim::Unsettled, Claim::Live] {
        assert!(matches!(world.decide(0, claim), Decision::Wait(_)));
    }
    world.apply(Event::Jump(-1));
    world.settle();
    assert!(!world.is_freed);
}

#[test]
fn copy_or_applied_volume_is_never_freed() {
    let fields = json!({"f:spec": {"f:persistentVolumeReclaimPolicy": {}}});
    for metadata in [
        json!({"uid": "restored-from-a-backup"}),
        json!({"deletionTimestamp": "2026-01-01T00:00:00Z"}),
        json!({"managedFields": [{"manager": "kubectl-patch", "operation": "Update", "fieldsV1": fields}]}),
        json!({"annotations": {"kubectl.kubernetes.io/last-applied-configuration": "{}"}}),
        json!({"labels": {"kustomize.toolkit.fluxcd.io/name": "storage"}}),
    ] {
        let mut world = released(90_000);
        world.write(&json!({ "metadata": metadata }));
        world.run_for(3 * PERIOD_S, 500);
        assert!(!world.is_freed, "{metadata}");
    }
}

#[test]
fn controller_yields_to_whoever_puts_delete_back() {
    let mut world = World::new(0);
    world.settle();
    for policy in ["Delete", "Retain"] {
        world.write(&json!({"spec": {"persistentVolumeReclaimPolicy": policy}}));
        world.settle();
        assert_eq!(format!("{:?}", Reclaim::of(&world.volume)), policy);
        assert_eq!(world.policy(), policy);
    }
}

#[test]
fn period_zero_spares_a_claim_that_is_going() {
    let mut world = World::new(0);
    world.settle();
    world.settings.period = Duration::ZERO;
    assert!(matches!(world.decide(0, Claim::Unsettled), Decision::Wait(_)));
    world.settle();
    assert_eq!(world.volume["metadata"]["annotations"], World::new(0).volume["metadata"]["annotations"]);
    assert_eq!(world.policy(), "Delete");
}

#[test]
fn scratch_data_and_other_classes_are_not_kept() {
    let (mut world, mut exemptions) = (World::new(0), Exemptions::default());
    (exemptions.namespaces, exemptions.labels) = (vec!["ci-*".into()], vec!["scratch".into()]);
    let owner =
        |it: &Value| Some(json!({"metadata": {"uid": it["uid"], "labels": {it["name"].as_str()?: ""}}}));
    let around = Surroundings { exemptions: &exemptions, namespace: &json!({}), owner: &owner };
    let owned = |version: &str, kind: &str, name: &str| json!({"ownerReferences": [{"apiVersion": version, "kind": kind, "name": name}]});
    for (mut metadata, expected) in [
        (json!({"namespace": "ci-7"}), Claim::Scratch),
        (json!({"namespace": "ci-7", "annotations": {"gc-daemon/keep-volume": "true"}}), Claim::Precious),
        (owned("v1", "Pod", "web"), Claim::Scratch),
        (owned("v1", "Pod", "db"), Claim::Live),
        (owned("batch/v1", "Job", "build"), Claim::Scratch),
        (owned("apps/v1", "StatefulSet", "scratch"), Claim::Scratch),
    ] {
        (metadata["uid"], metadata["name"]) = ("claim".into(), "web-cache".into());
        assert_eq!(
            Claim::of(&json!({ "metadata": metadata }), &world.volume, &around),
            expected,
            "{metadata}"
        );
    }
    assert_eq!(world.decide(0, Claim::Scratch), Decision::Leave);
    world.settings.classes = vec!["io2".into()];
    assert_eq!(world.decide(0, Claim::Live), Decision::Leave);
    assert!(matches!(world.decide(0, Claim::Precious), Decision::Patch(Change::Retain, _)));
}
