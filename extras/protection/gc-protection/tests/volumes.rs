//! Volume protection.

use expect_test::expect;
use gc_protection::{Controller, Key, Tracker};
use serde_json::{Value, json};

use crate::world::{Object, TOO_LARGE, VOLUME_FINALIZER, World, claim, inconclusive_replies, object};

fn volume(phase: &str, claim: &Value) -> Object {
    let volume = object("persistentvolumes", "disk", json!({ "spec": { "claimRef": claim } }));
    volume.phase(phase).finalizer(VOLUME_FINALIZER)
}

fn bound_to(uid: Option<&str>) -> Object {
    volume("Bound", &json!({ "namespace": "shop", "name": "data", "uid": uid })).deleted(0)
}

fn run(world: &mut World) -> String {
    world.run(&Key::new("", "disk"))
}

/// The steps after the read of the volume.
fn steps(objects: &[Object]) -> String {
    run(&mut World::new(Controller::Volumes, objects)).lines().skip(1).collect::<Vec<_>>().join(" | ")
}

#[test]
fn volume_that_is_not_bound_is_released() {
    for phase in ["", "Pending", "Available", "Released", "Failed"] {
        let volume = volume(phase, &json!({ "namespace": "shop", "name": "data" })).deleted(0);
        assert_eq!(steps(&[volume, claim("data")]), "release disk: it is not bound | finished");
    }
}

#[test]
fn live_volume_only_gets_the_finalizer() {
    assert_eq!(steps(&[volume("Available", &Value::Null)]), "finished");
    assert_eq!(
        steps(&[object("persistentvolumes", "disk", json!({}))]),
        "protect disk: it was not protected | finished"
    );
    assert_eq!(steps(&[object("persistentvolumes", "disk", json!({})).deleted(0)]), "finished");
    assert_eq!(steps(&[]), "finished");
}

#[test]
fn bound_volume_stays_while_its_claim_exists() {
    let cases = [
        steps(&[bound_to(Some("uid-data")), claim("data")]),
        steps(&[bound_to(Some("uid-data")), claim("data").deleted(0)]),
        steps(&[bound_to(Some("uid-data")), claim("data").malformed()]),
        steps(&[bound_to(None), claim("data")]),
    ];
    assert!(cases.iter().all(|case| *case == cases[0]), "{cases:#?}");
    expect![
        "read persistentvolumeclaims shop/data | finished; disk stays: it is bound to the claim shop/data"
    ]
    .assert_eq(&cases[0]);
}

#[test]
fn bound_volume_goes_after_its_claim() {
    let replaced = steps(&[bound_to(Some("uid-of-an-earlier-claim")), claim("data")]);
    expect![
        "read persistentvolumeclaims shop/data | release disk: its claim shop/data does not exist | finished"
    ]
    .assert_eq(&replaced);
    assert_eq!(steps(&[bound_to(Some("uid-data"))]), replaced);
    assert_eq!(steps(&[bound_to(None)]), replaced);
}

#[test]
fn bound_volume_without_a_known_claim_stays() {
    expect!["finished; disk stays: its phase is Bound, and spec.claimRef names no claim"]
        .assert_eq(&steps(&[volume("Bound", &Value::Null).deleted(0)]));
    for half in [json!({ "name": "data" }), json!({ "namespace": "shop" })] {
        assert!(steps(&[volume("Bound", &half).deleted(0)]).ends_with("names no claim"), "{half}");
    }
    expect!["finished; disk stays: its phase or its claim cannot be read"].assert_eq(&steps(&[volume(
        TOO_LARGE,
        &Value::Null,
    )
    .deleted(0)]));
    assert_eq!(steps(&[volume("Released", &Value::Null).deleted(0).malformed()]), "finished");
}

#[test]
fn d16_volume_stays_without_proof_of_absence() {
    let mut world = World::new(Controller::Volumes, &[bound_to(Some("uid-data"))]);
    for answer in inconclusive_replies() {
        world.fault = Some(("read persistentvolumeclaims", answer));
        assert!(run(&mut world).contains("\nretry: persistentvolumeclaims shop/data: "));
    }
    (world.fault, world.tracker) = (None, Tracker::new(Controller::Volumes));
    assert!(run(&mut world).ends_with("retry: no watch has confirmed that shop/data does not exist\n"));
    assert_eq!(world.requests, []);
}
