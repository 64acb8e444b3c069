//! Single decisions whose mistakes a history would hide: another guard catches them, or they only cost requests.

use std::time::Duration;

use gc_retain::{ClaimState, Reading, Sharing, Step, Surroundings, Tracker, Worth, next_step};
use gc_volumes::{Change, Problem, keys};
use serde_json::{Value, json};

use crate::cases::{bound, in_trash, volume};
use crate::cluster::START_S;
use crate::world::{PERIOD_S, World};

const BOUND: ClaimState = ClaimState::Bound { worth: Worth::Normal, stays: true };

fn patched(mut world: World, patch: &Value) -> World {
    json_patch::merge(world.cluster.volumes.get_mut("data").unwrap(), patch);
    world
}

fn after(world: &World, seconds: i64, claim: Option<ClaimState>) -> Reading<'_> {
    let mut reading = Reading::new(volume(world), START_S + seconds, Duration::from_secs(seconds as u64));
    reading.claim = claim;
    reading.sharing = Some(Sharing::Alone);
    reading
}

fn terminating() -> Value {
    json!({"metadata": {"deletionTimestamp": "2027-01-15T08:00:00Z"}})
}

#[test]
fn claim_counts_by_its_uid_and_its_volume() {
    let world = bound(90_000);
    let own_uid = volume(&world).claim_uid().unwrap();
    let around = Surroundings { exemptions: &world.exemptions, namespace: &json!({}), owner: &|_| None };
    for (uid, volume_name, state) in [
        (own_uid, "data", BOUND),
        (own_uid, "", ClaimState::Binding),
        (own_uid, "other", ClaimState::Absent),
        ("later", "data", ClaimState::Waiting),
        ("later", "", ClaimState::Absent),
    ] {
        let claim = json!({"metadata": {"uid": uid}, "spec": {"volumeName": volume_name}});
        assert_eq!(ClaimState::of(&claim, &volume(&world), &around), state, "{claim}");
    }
}

#[test]
fn waiting_claim_keeps_a_volume_that_it_can_get() {
    // Either the watch or the last read shows the claim.
    for is_watched in [true, false] {
        for (patch, is_freed) in [(json!({}), false), (terminating(), true)] {
            let world = patched(in_trash(90_000), &patch);
            let read = if is_watched { ClaimState::Absent } else { ClaimState::Waiting };
            let mut reading = after(&world, PERIOD_S, Some(read));
            reading.pending_claim = is_watched.then(|| ("shop".into(), "other".into()));
            match next_step(&world.settings, &reading) {
                Step::Patch(Change::Release) if is_freed => {}
                Step::Report(Problem::WaitingClaim { .. }, _) if !is_freed => {}
                step => panic!("{step:?} for {reading:?}"),
            }
        }
    }
}

#[test]
fn volume_that_no_provisioner_awaits_goes_from_the_trash() {
    let protection = "kubernetes.io/pv-protection";
    for (state, finalizers, step) in [
        (terminating(), vec![protection], Step::Leave),
        (terminating(), vec![protection, "disks.example/destroy"], Step::Patch(Change::Release)),
        (json!({}), vec![protection], Step::Patch(Change::Release)),
    ] {
        let world = patched(in_trash(90_000), &json!({"metadata": {"finalizers": finalizers}}));
        let world = patched(world, &state);
        assert_eq!(next_step(&world.settings, &after(&world, PERIOD_S, Some(ClaimState::Absent))), step);
    }
}

#[test]
fn settled_volume_costs_no_request() {
    let unmarked = |label: Value| {
        let metadata = json!({"labels": {keys::LABEL: label}, "annotations": {keys::PERIOD: null}});
        patched(bound(90_000), &json!({"metadata": metadata}))
    };
    let mut turned_off = unmarked(Value::Null);
    turned_off.settings.period = Duration::ZERO;
    let retained_for_restore = volume(&in_trash(90_000)).patch(Change::Retain);
    for (world, claim) in [
        (bound(90_000), Some(BOUND)),
        (unmarked("false".into()), None),
        (turned_off, None),
        (patched(bound(90_000), &json!({"status": {"phase": "Released"}})), None),
        (patched(bound(90_000), &json!({"spec": {"persistentVolumeReclaimPolicy": "Retain"}})), None),
        (patched(in_trash(90_000), &retained_for_restore), None),
    ] {
        let reading = after(&world, 0, claim);
        assert_eq!(next_step(&world.settings, &reading), Step::Leave, "{reading:?}");
    }
}

#[test]
fn waited_time_is_written_each_quarter_hour() {
    let world = in_trash(90_000);
    let step = |seconds| next_step(&world.settings, &after(&world, seconds, None));
    assert!(matches!(step(899), Step::Wait(_)));
    let Step::Patch(Change::Count(record)) = step(900) else { panic!("{:?}", step(900)) };
    assert_eq!(record.countdown.unwrap().left_s, PERIOD_S - 900);
}

#[test]
fn restore_gets_ten_minutes_for_its_claim() {
    let world = patched(bound(90_000), &json!({"spec": {"claimRef": {"uid": null}}}));
    let step = |seconds| next_step(&world.settings, &after(&world, seconds, None));
    assert_eq!(step(599), Step::Wait(Duration::from_secs(1)));
    assert!(matches!(step(600), Step::Report(Problem::NeverRestored, _)));
}

#[test]
fn tracker_counts_marked_and_kept_volumes() {
    let retain = json!({"spec": {"persistentVolumeReclaimPolicy": "Retain"}});
    for (world, is_marked, is_kept) in [
        (bound(0), true, false),
        (in_trash(0), true, true),
        (patched(bound(0), &json!({"status": {"phase": "Available"}})), true, true),
        (patched(bound(0), &retain), false, false),
        (patched(in_trash(0), &retain), false, true),
    ] {
        let world = patched(world, &json!({"spec": {"capacity": {"storage": "1Ki"}}}));
        let mut tracker = Tracker::default();
        tracker.observe(&volume(&world), Duration::ZERO);
        assert!(tracker.marked().eq(is_marked.then_some("data")), "{tracker:?}");
        assert!(tracker.kept_bytes().eq(is_kept.then_some(1_024.0)), "{tracker:?}");
        tracker.forget("data");
        assert_eq!(tracker.marked().count() + tracker.kept_bytes().count(), 0);
    }
}
