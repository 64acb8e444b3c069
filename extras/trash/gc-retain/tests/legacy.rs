//! Volumes as gc-daemon at commit 135c0465 has left them on a real API server.

use std::time::Duration;

use gc_retain::{ClaimState, Reading, Sharing, Step, Worth, next_step};
use gc_volumes::{Advice, Fate, Mark, Problem, Volume};
use serde_json::{Value, json};

use crate::cluster::{START_S, disk_of, policy_of, text};
use crate::world::{PERIOD_S, World};

/// The claims `bound` and `exempt` exist. The time of the volume of `released` is long over.
fn upgraded() -> World {
    let mut world = World::new(true);
    let stored: Value = serde_json::from_str(include_str!("marked-by-135c0465.json")).unwrap();
    for object in stored["items"].as_array().unwrap() {
        let name = text(&object["metadata"]["name"]).to_owned();
        if object["kind"] == "PersistentVolume" {
            world.cluster.disks.insert(disk_of(object).into());
            world.cluster.volumes.insert(name, object.clone());
        } else {
            world.cluster.claims.insert(name, object.clone());
        }
    }
    world
}

fn volume_of<'a>(world: &'a World, claim: &str) -> Volume<'a> {
    let mut volumes = world.cluster.volumes.values().map(Volume::new);
    volumes.find(|volume| volume.claim.unwrap().name == claim).unwrap()
}

#[test]
fn legacy_volumes_are_named_and_never_freed() {
    let mut world = upgraded();
    world.settle();
    world.cluster.claims.remove("bound");
    world.run_for(100 * PERIOD_S, 10 * PERIOD_S);
    for claim in ["bound", "released"] {
        let volume = volume_of(&world, claim);
        assert_eq!(volume.fate(START_S), Fate::KeptForGood);
        assert_eq!(world.reported[disk_of(volume.object)], Problem::Legacy { shares_disk_with: None });
    }
    assert_eq!(volume_of(&world, "exempt").mark(), Mark::Exempt);
    assert_eq!((world.cluster.disks.len(), world.reported.len()), (3, 2));
}

#[test]
fn command_converts_only_a_bound_volume() {
    let mut world = upgraded();
    for (claim, is_accepted) in [("bound", true), ("released", false)] {
        let name = volume_of(&world, claim).name.to_owned();
        assert_eq!(world.cluster.kubectl_patch(&name, &Advice::Convert.arguments()), is_accepted);
    }
    world.settle();
    world.cluster.claims.remove("bound");
    world.settle();
    assert!(volume_of(&world, "bound").is_in_trash);
}

#[test]
fn period_zero_gives_bound_volumes_their_policy_back() {
    let mut world = upgraded();
    world.settings.period = Duration::ZERO;
    world.settle();
    let policies = ["bound", "released"].map(|claim| policy_of(volume_of(&world, claim).object));
    assert_eq!(policies, ["Delete", "Retain"]);
    assert!(volume_of(&world, "bound").object["metadata"]["annotations"]["gc-daemon/keep-for"].is_null());
}

#[test]
fn period_zero_leaves_retain_where_data_is_at_stake() {
    let mut world = upgraded();
    world.settings.period = Duration::ZERO;
    for (patch, sharing) in [
        (json!({}), Sharing::With("moved".into())),
        (json!({"status": {"phase": "Released"}}), Sharing::Alone),
        (json!({"metadata": {"deletionTimestamp": "2027-01-15T08:00:00Z"}}), Sharing::Alone),
        (json!({"metadata": {"labels": {"gc-daemon/protected": "true"}}}), Sharing::Alone),
    ] {
        let mut object = volume_of(&world, "bound").object.clone();
        json_patch::merge(&mut object, &patch);
        let mut reading = Reading::new(Volume::new(&object), START_S, Duration::ZERO);
        reading.sharing = Some(sharing);
        for claim in [None, Some(ClaimState::Bound { worth: Worth::Normal, stays: true })] {
            reading.claim = claim;
            assert!(matches!(next_step(&world.settings, &reading), Step::Report(..)), "{reading:?}");
        }
    }
}
