//! Single histories, with their exact results.

use std::time::Duration;

use gc_retain::Disks;
use gc_volumes::{Advice, Fate, Mark, Problem, Volume};
use serde_json::{Value, json};

use crate::cluster::START_S;
use crate::world::{PERIOD_S, World};

pub fn bound(age_s: i64) -> World {
    let mut world = World::new(true);
    world.cluster.provision("data", age_s, true);
    world.settle();
    world
}

pub fn in_trash(age_s: i64) -> World {
    let mut world = bound(age_s);
    world.cluster.claims.clear();
    world.settle();
    world
}

pub fn volume(world: &World) -> Volume<'_> {
    Volume::new(&world.cluster.volumes["data"])
}

fn has_disk(world: &World) -> bool {
    world.cluster.disks.contains("data")
}

#[test]
fn volume_of_any_age_gets_the_whole_period() {
    for age_s in [5, 1_200, 90_000, -50] {
        let mut world = in_trash(age_s);
        assert_eq!(volume(&world).fate(START_S), Fate::KeptUntil(START_S + PERIOD_S));
        world.run_for(PERIOD_S - 100, 100);
        assert!(has_disk(&world));
        world.run_for(100, 100);
        assert!(!has_disk(&world));
    }
}

#[test]
fn due_volume_needs_both_clocks() {
    for jump_s in [-1, 1_000_000] {
        let mut world = in_trash(90_000);
        world.cluster.time_s += jump_s;
        world.run_for(if jump_s < 0 { PERIOD_S } else { PERIOD_S - 100 }, 100);
        assert!(has_disk(&world));
        world.run_for(100, 100);
        assert!(!has_disk(&world));
    }
}

#[test]
fn restart_loses_at_most_one_checkpoint() {
    let mut world = in_trash(90_000);
    world.run_for(1_000, 100);
    world.restart(0);
    world.run_for(1_000, 100);
    assert!(has_disk(&world));
    world.run_for(100, 100);
    assert!(!has_disk(&world));
}

#[test]
fn moved_disk_survives_the_old_claim() {
    let mut world = bound(90_000);
    assert!(world.cluster.kubectl_patch("data", &Advice::Retain.arguments()));
    world.cluster.claims.clear();
    world.run_for(3 * PERIOD_S, 500);
    assert!(has_disk(&world) && volume(&world).fate(START_S) == Fate::KeptForGood);
}

#[test]
fn deleting_a_kept_volume_frees_it() {
    for (delay_s, is_freed) in [(30, false), (31, true)] {
        let mut world = in_trash(90_000);
        world.pass(delay_s);
        world.cluster.delete("data");
        world.settle();
        assert_eq!(has_disk(&world), !is_freed);
        world.run_for(PERIOD_S, 500);
        assert!(!has_disk(&world));
    }
}

#[test]
fn time_begins_again_after_the_protection() {
    let mut world = in_trash(90_000);
    let label = |value: Value| json!({"metadata": {"labels": {"gc-daemon/protected": value}}});
    world.cluster.patch("data", &label("True".into()));
    world.run_for(3 * PERIOD_S, 500);
    assert_eq!(world.reported["data"], Problem::Protected);
    world.cluster.patch("data", &label(Value::Null));
    world.run_for(PERIOD_S - 500, 500);
    assert!(has_disk(&world));
    world.run_for(500, 500);
    assert!(!has_disk(&world));
}

#[test]
fn advice_gives_a_waiting_claim_its_volume() {
    let mut world = in_trash(90_000);
    world.cluster.create_claim("other", "data");
    world.run_for(3 * PERIOD_S, 500);
    let advice = world.reported["data"].advice(&volume(&world)).remove(0);
    assert!(world.cluster.kubectl_patch("data", &advice.arguments()));
    world.run_for(3 * PERIOD_S, 500);
    assert_eq!(world.cluster.claims["other"]["status"]["phase"], "Bound");
    assert_eq!(volume(&world).mark(), Mark::Marked);
    // Somebody has kept the command from before.
    assert!(!world.cluster.kubectl_patch("data", &Advice::Free.arguments()));
}

#[test]
fn period_zero_spares_a_claim_that_is_going() {
    let mut world = bound(90_000);
    world.cluster.provision("stays", 90_000, true);
    world.settle();
    world.cluster.claims.get_mut("data").unwrap()["metadata"]["deletionTimestamp"] =
        "2027-01-15T08:00:00Z".into();
    world.settings.period = Duration::ZERO;
    world.settle();
    assert_eq!(Volume::new(&world.cluster.volumes["stays"]).mark(), Mark::None);
    world.cluster.claims.clear();
    world.settle();
    assert_eq!(Vec::from_iter(&world.cluster.disks), ["data"]);
    world.run_for(PERIOD_S, 500);
    assert!(!has_disk(&world));
}

#[test]
fn exemptions_keep_their_meaning() {
    let owned = |version: &str, kind: &str, name: &str| json!({"ownerReferences": [{"apiVersion": version, "kind": kind, "name": name, "uid": "1"}]});
    let always = json!({"gc-daemon/keep-volume": "true"});
    let nothing = json!({});
    for (claim, volume_patch, is_marked) in [
        (&nothing, &nothing, true),
        (&json!({"labels": {"scratch": ""}}), &nothing, false),
        (&json!({"labels": {"scratch": ""}, "annotations": always}), &nothing, true),
        (&owned("v1", "Pod", "web"), &nothing, false),
        (&owned("v1", "Pod", "db"), &nothing, true),
        (&owned("batch/v1", "Job", "build"), &nothing, false),
        (&nothing, &json!({"spec": {"storageClassName": "io2"}}), false),
        (&json!({"annotations": always}), &json!({"spec": {"storageClassName": "io2"}}), true),
        (&nothing, &json!({"metadata": {"labels": {"gc-daemon/trash": "false"}}}), false),
        (&nothing, &json!({"metadata": {"annotations": {"gc-daemon/keep-for": "never"}}}), false),
        (&nothing, &json!({"metadata": {"labels": {"kustomize.toolkit.fluxcd.io/name": "storage"}}}), false),
    ] {
        let mut world = World::new(true);
        world.settings.classes = vec!["gp3".into()];
        world.exemptions.labels = vec!["scratch".into()];
        world.cluster.provision("web-cache", 0, true);
        json_patch::merge(&mut world.cluster.claims.get_mut("web-cache").unwrap()["metadata"], claim);
        world.cluster.patch("web-cache", volume_patch);
        world.settle();
        world.cluster.claims.clear();
        world.settle();
        assert_eq!(!world.cluster.disks.is_empty(), is_marked, "{claim} {volume_patch}");
    }
}

#[test]
fn exemption_by_annotation_removes_the_label() {
    let mut world = bound(90_000);
    world.cluster.patch("data", &json!({"metadata": {"annotations": {"gc-daemon/keep-for": "never"}}}));
    world.settle();
    world.cluster.claims.clear();
    world.settle();
    assert!(!has_disk(&world));
}

#[test]
fn list_is_reused_only_if_it_is_newer() {
    let mut world = in_trash(0);
    let mut disks = Disks::new(Duration::ZERO);
    disks.add(&volume(&world));
    assert!(disks.is_valid_for(&volume(&world), Duration::from_secs(4)));
    assert!(!disks.is_valid_for(&volume(&world), Duration::from_secs(5)));
    world.cluster.delete("data");
    assert!(!disks.is_valid_for(&volume(&world), Duration::ZERO));
}
