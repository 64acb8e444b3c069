//! What the journal says about deleted claims and volumes. The sequences of events are those of kube-controller-manager
//! and of sig-storage-lib-external-provisioner.
//!
//! In the scripts, `CLAIM` is the claim `shop/data`, `VOLUME` the volume that is named after it, and `RECLAIM` the
//! finalizer of its provisioner.

use expect_test::{Expect, expect};
use gc_graph::Uid;
use gc_journal::journal::{DeletionQuery, Deletions, Journal, Volumes};

use super::{World, find};

const UID: &str = "a3f8c1d2-0000-4000-8000-00000000000b";
const RECLAIMED: &str = "add CLAIM\nadd VOLUME\ndeleting CLAIM rv=3\ngone CLAIM rv=4\nlater 1
    deleting VOLUME RECLAIM rv=6\ngone VOLUME rv=7";

fn world(script: &str) -> World {
    let script = script
        .replace("RECLAIM", "finalizer=external-provisioner.volume.kubernetes.io/finalizer")
        .replace("CLAIM", &format!("pvc/data @shop uid={UID}"))
        .replace("VOLUME", &format!("pv/pvc-{UID} uid=volume"));
    World::new(1 << 20, &script)
}

/// Each claim and volume as `FATE CLAIM VOLUME CAUSE`, and then each deleted object as `NAME<CAUSE`.
fn show(world: &World, found: &Deletions, may_list: &dyn Fn(&str, &str) -> bool) -> String {
    let volumes =
        Volumes::new(found.claims_and_volumes(&world.state), may_list).items.into_iter().map(|item| {
            let names =
                [item.claim, item.volume, item.cause].map(|object| object.map_or("-".into(), |it| it.name));
            format!("{:?} {};", item.fate, names.join(" "))
        });
    let objects = found.objects.iter().map(|object| format!("{}<{}", object.name, object.cause));
    volumes.chain(objects).collect::<Vec<_>>().join(" ").replace(UID, "UID")
}

/// Checks the answer from memory, and that the file gives the same.
#[track_caller]
fn check(script: &str, expected: Expect) {
    let world = world(script);
    let answer = |journal: &Journal| show(&world, &find(journal, |_| {}), &|_, _| true);
    expected.assert_eq(&answer(&world.journal));
    assert_eq!(answer(&world.restored(0)), answer(&world.journal), "from the file");
}

#[test]
fn r5b_destroyed_volume_has_the_cause_of_its_claim() {
    check(RECLAIMED, expect!["Destroyed data pvc-UID -; data< pvc-UID<UID"]);
    check(
        &format!("deleting ns/shop rv=2\nlater 1\n{RECLAIMED}"),
        expect!["Destroyed data pvc-UID shop; shop< data<shop pvc-UID<shop"],
    );
    // The watch of claims is behind.
    check(
        "add CLAIM\nadd VOLUME\ndeleting CLAIM rv=3\nlater 1\ndeleting VOLUME RECLAIM rv=6\ngone VOLUME rv=7\ngone CLAIM rv=4",
        expect!["Destroyed data pvc-UID -; data< pvc-UID<UID"],
    );
}

#[test]
fn r5b_deleted_volume_does_not_prove_a_destroyed_disk() {
    // The provisioner sets no finalizer.
    check(&RECLAIMED.replace("RECLAIM", ""), expect!["VolumeDeleted data pvc-UID -; data< pvc-UID<UID"]);
    // A user removes the finalizer, because the provisioner does not.
    check(
        &RECLAIMED.replace("gone VOLUME", "later 300\ngone VOLUME RECLAIM"),
        expect!["VolumeDeleted data pvc-UID -; data< pvc-UID<UID"],
    );
    // A user removes the finalizers of a bound volume.
    check(
        "add CLAIM\nadd VOLUME\ndeleting VOLUME RECLAIM\ngone VOLUME RECLAIM",
        expect!["VolumeDeleted data pvc-UID -; pvc-UID<"],
    );
    // A user deletes a bound volume, sets its policy to Retain, and deletes the claim.
    check(
        "add CLAIM\nadd VOLUME\ndeleting VOLUME RECLAIM rv=2\ndeleting VOLUME rv=3\nlater 1\ngone CLAIM rv=4\ngone VOLUME rv=5",
        expect!["VolumeDeleted data pvc-UID -; pvc-UID< data<"],
    );
    // A user deletes a retained volume later.
    check(
        "add CLAIM\nadd VOLUME\ngone CLAIM rv=2\nlater 100\ngone VOLUME rv=3",
        expect!["VolumeDeleted data pvc-UID -; data< pvc-UID<"],
    );
}

#[test]
fn r5b_volumes_that_exist_can_be_retained() {
    let command = |script: &str| {
        let world = world(script);
        let pairs = find(&world.journal, |_| {}).claims_and_volumes(&world.state);
        let item = Volumes::new(pairs, &|_, _| true).items.remove(0);
        format!("{:?}: {}\n", item.fate, item.retain_command.replace(UID, "UID"))
    };
    let scripts = [
        "add CLAIM\nadd VOLUME\ndeleting CLAIM",
        "add CLAIM\ndeleting CLAIM",
        "add CLAIM\nadd VOLUME\ngone CLAIM",
        "add pv/nfs\ndeleting pv/nfs",
        "add CLAIM\nadd VOLUME\ngone CLAIM\ndeleting VOLUME",
    ];
    expect![[r#"
        ClaimTerminating: kubectl patch pv pvc-UID -p "spec: {persistentVolumeReclaimPolicy: Retain}"
        ClaimTerminating: kubectl patch pv $(kubectl get pvc data -n shop -o "jsonpath={.spec.volumeName}") -p "spec: {persistentVolumeReclaimPolicy: Retain}"
        VolumeRemains: kubectl patch pv pvc-UID -p "spec: {persistentVolumeReclaimPolicy: Retain}"
        VolumeTerminating: kubectl patch pv nfs -p "spec: {persistentVolumeReclaimPolicy: Retain}"
        VolumeReclaiming: kubectl patch pv pvc-UID -p "spec: {persistentVolumeReclaimPolicy: Retain}"
    "#]]
    .assert_eq(&scripts.map(command).concat());
}

#[test]
fn r5b_only_ephemeral_claims_of_pods_are_left_out() {
    let owned_by = |pod: &str| {
        let claim = format!("pvc/web-scratch @shop uid={UID} owner=pod/{pod}");
        RECLAIMED.replace(" CLAIM", &format!(" {claim}"))
    };
    check(&owned_by("web"), expect!["web-scratch< pvc-UID<UID"]);
    let world = world(&owned_by("web"));
    assert!(world.journal.deleted_volume(world.state.graph(), &Uid::new("volume")).is_none());
    // A StatefulSet makes the pod the owner when it scales down.
    check(&owned_by("db-2"), expect!["Destroyed web-scratch pvc-UID -; web-scratch< pvc-UID<UID"]);
}

#[test]
fn r5b_namespace_and_search_select_the_volume_of_a_claim() {
    let world = world(RECLAIMED);
    let count = |change: &dyn Fn(&mut DeletionQuery)| find(&world.journal, change).count;
    assert_eq!(count(&|query| query.namespace = "shop".into()), 2);
    assert_eq!(count(&|query| query.namespace = "other".into()), 0);
    assert_eq!(count(&|query| query.search = "shop/data".into()), 2);
    assert_eq!(find(&world.journal, |_| {}).objects[1].claim, "shop/data");
}

#[test]
fn r14b_hidden_claims_and_volumes_are_not_named() {
    let world = world(&format!("deleting ns/shop rv=2\nlater 1\n{RECLAIMED}"));
    let seen_with = |allowed: &str| {
        let may_list = |resource: &str, _: &str| resource == allowed;
        let mut query = DeletionQuery::default();
        (query.objects_max, query.causes_max) = (10, 10);
        query.others_max = 10;
        let found = world.journal.deleted(&query, &may_list);
        assert!(found.objects.iter().chain(&found.others).all(|object| object.claim.is_empty()));
        show(&world, &found, &may_list)
    };
    assert_eq!(seen_with("persistentvolumeclaims"), "ClaimDeleted data - -; data<");
    assert_eq!(seen_with("persistentvolumes"), "Destroyed - pvc-UID -; pvc-UID<");
    assert_eq!(seen_with("pods"), "");
}
