//! Claim protection.

use expect_test::expect;
use gc_api::{OwnerReference, Reply};
use gc_protection::{Answer, Controller, Key};
use serde_json::{Value, json};

use crate::world::{Object, TOO_LARGE, World, claim, object, pod};

fn world(objects: &[Object]) -> World {
    World::new(Controller::Claims, objects)
}

fn run(world: &mut World) -> String {
    world.run(&Key::new("shop", ""))
}

fn is_released(claim: Object, pod: Object) -> bool {
    let mut world = world(&[claim.deleted(0), pod]);
    run(&mut world);
    !world.requests.is_empty()
}

fn mounts(claim: &str) -> Value {
    json!([{ "name": "tmp", "emptyDir": {} }, { "name": "v", "persistentVolumeClaim": { "claimName": claim } }])
}

#[test]
fn claims_of_a_namespace_share_one_list() {
    let bare = |name| object("persistentvolumeclaims", name, json!({}));
    let mut world = world(&[
        claim("free").deleted(0).finalizer("example.com/hold"),
        claim("used").deleted(0),
        claim("live"),
        bare("bare"),
        bare("other").finalizer("example.com/hold"),
        bare("released").finalizer("example.com/hold").deleted(0),
        claim("malformed").deleted(0).malformed(),
        pod("web", Some("n"), &mounts("used")),
    ]);
    expect![[r#"
        list persistentvolumeclaims in shop
        list pods in shop
        release free: no pod uses it
        protect bare: it was not protected
        protect other: it was not protected
        finished; shop/used stays: the pod web uses it
    "#]]
    .assert_eq(&run(&mut world));
    expect![[r#"
        patch persistentvolumeclaims shop/free: [{"op":"test","path":"/metadata/uid","value":"uid-free"},{"op":"replace","path":"/metadata/resourceVersion","value":"7"},{"op":"remove","path":"/metadata/finalizers/0"}]
        patch persistentvolumeclaims shop/bare: [{"op":"test","path":"/metadata/uid","value":"uid-bare"},{"op":"replace","path":"/metadata/resourceVersion","value":"7"},{"op":"add","path":"/metadata/finalizers","value":["kubernetes.io/pvc-protection"]}]
        patch persistentvolumeclaims shop/other: [{"op":"test","path":"/metadata/uid","value":"uid-other"},{"op":"replace","path":"/metadata/resourceVersion","value":"7"},{"op":"add","path":"/metadata/finalizers/-","value":"kubernetes.io/pvc-protection"}]
    "#]].assert_eq(&world.requests.iter().map(|it| format!("{it}\n")).collect::<String>());
}

#[test]
fn scheduled_pod_uses_its_claim_until_it_is_gone() {
    let user = || pod("web", Some("n"), &mounts("data"));
    for pod in [user(), user().phase("Succeeded"), user().deleted(30), user().deleted(0)] {
        assert!(!is_released(claim("data"), pod));
    }
    assert!(is_released(claim("data"), pod("web", None, &mounts("data"))));
    assert!(is_released(claim("data"), pod("web", Some("n"), &mounts("logs"))));
    assert!(is_released(claim("data"), pod("web", Some("n"), &Value::Null)));
}

#[test]
fn ephemeral_claim_waits_only_for_its_running_controller() {
    let user = || pod("web", Some("n"), &json!([{ "name": "data", "ephemeral": {} }]));
    let owned = |uid: &str, controller| {
        let mut claim = claim("web-data");
        claim.meta.owner_references =
            vec![OwnerReference { uid: uid.into(), controller, ..Default::default() }];
        claim
    };
    assert!(!is_released(owned("uid-web", Some(true)), user()));
    assert!(!is_released(owned("uid-web", Some(true)), user().deleted(30)));
    assert!(is_released(owned("uid-web", Some(true)), user().deleted(0)));
    assert!(is_released(owned("uid-web", None), user()));
    assert!(is_released(owned("uid-of-an-earlier-pod", Some(true)), user()));
    assert!(is_released(claim("web-data"), user()));
}

#[test]
fn s9_unreadable_pod_keeps_all_claims() {
    assert!(!is_released(claim("data"), pod("web", Some("n"), &TOO_LARGE.into())));
    assert!(!is_released(claim("data"), pod("web", Some(TOO_LARGE), &mounts("logs"))));
    assert!(!is_released(claim("data"), pod("web", Some("n"), &mounts("logs")).malformed()));
    assert!(is_released(claim("data"), pod("web", None, &TOO_LARGE.into())));
}

#[test]
fn incomplete_list_releases_no_claim() {
    for list in ["list persistentvolumeclaims", "list pods"] {
        let mut world = world(&[claim("data").deleted(0), pod("web", Some("n"), &mounts("logs"))]);
        world.fault = Some((list, Answer::Listed(Err("the second page failed".into()))));
        assert!(run(&mut world).ends_with("retry: the second page failed\n"));
        assert_eq!(world.requests, []);
    }
}

#[test]
fn s7_old_list_of_pods_releases_no_claim() {
    let mut world = world(&["a", "b", "c"].map(|name| claim(name).deleted(0)));
    world.delay = ("list pods", 5);
    assert!(run(&mut world).contains("release a"), "a list of exactly the maximum age counts");
    world.delay = ("list pods", 6);
    expect![[r#"
        list persistentvolumeclaims in shop
        list pods in shop
        retry: the API server answers too slowly
    "#]]
    .assert_eq(&run(&mut world));
    world.delay = ("release", 3);
    expect![[r#"
        list persistentvolumeclaims in shop
        list pods in shop
        release a: no pod uses it
        release b: no pod uses it
        list pods in shop
        release c: no pod uses it
        finished
    "#]]
    .assert_eq(&run(&mut world));
}

#[test]
fn refused_patch_does_not_delay_other_claims() {
    let mut world = world(&["a", "b"].map(|name| claim(name).deleted(0)));
    world.fault = Some(("release a", Answer::Reply(Reply::Refused("a webhook denies it".into()))));
    expect![[r#"
        list persistentvolumeclaims in shop
        list pods in shop
        release a: no pod uses it
        release b: no pod uses it
        retry: persistentvolumeclaims shop/a: a webhook denies it
    "#]]
    .assert_eq(&run(&mut world));
}

#[test]
fn d11_claim_without_a_version_is_not_patched() {
    let mut claim = claim("data");
    claim.meta.resource_version.clear();
    assert!(!is_released(claim, pod("web", None, &Value::Null)));
}

/// Found by simulation.
#[test]
fn kubernetes_98471_denied_release_is_tried_again() {
    let mut world = world(&[claim("data").deleted(0)]);
    world.fault = Some(("release", Answer::Reply(Reply::NotFound { proof: true })));
    assert!(run(&mut world).contains("retry: persistentvolumeclaims shop/data: it was not found"));
}

#[test]
fn pods_are_listed_only_for_deleted_claims() {
    let mut world = world(&[object("persistentvolumeclaims", "data", json!({}))]);
    assert!(!run(&mut world).contains("list pods"));
    assert_eq!(world.requests.len(), 1);
}

#[test]
fn claims_and_pods_are_read_in_their_namespace() {
    let key = Key::new("shop", "data");
    let path = |resource: gc_api::ApiResource| (resource.namespaced, resource.path(key.namespace(), ""));
    assert_eq!(
        path(Controller::Claims.resource()),
        (true, "/api/v1/namespaces/shop/persistentvolumeclaims".into())
    );
    assert_eq!(path(Controller::Claims.blocker_resource()), (true, "/api/v1/namespaces/shop/pods".into()));
}
