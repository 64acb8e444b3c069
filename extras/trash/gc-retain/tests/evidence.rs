//! Which volumes are kept, and what becomes of those that were marked with other settings.

use gc_retain::Survey;
use gc_volumes::{Fate, Mark, Problem, Volume, keys};
use serde_json::{Value, json};

use crate::cluster::START_S;
use crate::provisioners::{REUSING_CLASSES, SAFE_CLASSES};
use crate::world::{PERIOD_S, World};

/// The claim `data` has a file.
fn bound(class: &str, named_classes: &[&str]) -> World {
    let mut world = World::new(true);
    world.settings.classes = named_classes.iter().map(ToString::to_string).collect();
    world.cluster.request("data", class);
    world.settle();
    world.cluster.write("data", 1);
    world
}

/// Leaves the volumes as commit b585f1f7 has marked them: all of them, and without a record of evidence.
fn upgrade(world: &mut World) {
    world.settings.classes.clear();
    remove_evidence_labels(world);
}

fn remove_evidence_labels(world: &mut World) {
    for name in world.cluster.volumes.clone().keys() {
        world.cluster.patch(name, &json!({"metadata": {"labels": {keys::EVIDENCE: null}}}));
    }
}

fn first_volume(world: &World) -> Volume<'_> {
    Volume::new(world.cluster.volumes.values().next().unwrap())
}

fn delete_claim(world: &mut World) {
    world.cluster.claims.clear();
    world.settle();
}

#[test]
fn class_needs_evidence_or_the_administrators_word() {
    for class in REUSING_CLASSES.into_iter().chain(SAFE_CLASSES) {
        let is_safe = SAFE_CLASSES.contains(&class);
        for (named, is_kept) in
            [(&[][..], is_safe), (&["*", "other"], is_safe), (&[class], true), (&["other"], false)]
        {
            let mut world = bound(class, named);
            delete_claim(&mut world);
            assert_eq!(world.cluster.files.len(), usize::from(is_kept), "{class} {named:?}");
            world.run_for(PERIOD_S, 500);
            assert!(world.cluster.disks.is_empty() && world.reported.is_empty(), "{class} {named:?}");
        }
    }
}

#[test]
fn annotation_of_a_claim_is_no_evidence() {
    let mut world = bound("pool", &[]);
    world.cluster.claims.get_mut("data").unwrap()["metadata"]["annotations"] =
        json!({"gc-daemon/keep-volume": "true"});
    world.settle();
    assert_eq!(first_volume(&world).mark(), Mark::None);
}

#[test]
fn excluded_class_loses_its_marks_quietly() {
    let mut world = bound("ebs", &[]);
    world.settings.classes = vec!["other".into()];
    world.settle();
    assert_eq!(first_volume(&world).object["metadata"]["labels"], json!({}));
    assert!(world.reported.is_empty());
}

#[test]
fn lost_protection_is_reported_until_somebody_decides() {
    for (named, mark) in [(Some("pool"), Mark::Marked), (Some("other"), Mark::None), (None, Mark::None)] {
        let mut world = bound("pool", &["pool"]);
        upgrade(&mut world);
        world.settle();
        world.restart(0);
        world.settle();
        assert_eq!(first_volume(&world).mark(), Mark::None);
        let flag = "--keep-volumes-classes='*,pool'".into();
        assert_eq!(world.reported["/mnt/disks/a"], Problem::NoLongerKept { flag });
        match named {
            Some(class) => world.settings.classes.push(class.into()),
            None => remove_evidence_labels(&mut world),
        }
        world.settle();
        assert_eq!(first_volume(&world).mark(), mark);
        assert!(world.reported.is_empty());
    }
}

#[test]
fn volume_without_evidence_is_never_freed() {
    for class in REUSING_CLASSES {
        for was_running in [true, false] {
            let mut world = bound(class, &[class]);
            world.is_running = was_running;
            delete_claim(&mut world);
            world.cluster.request("data", class);
            world.settle();
            world.cluster.write("data", 2);
            let files = world.cluster.files.clone();

            upgrade(&mut world);
            world.is_running = true;
            world.run_for(3 * PERIOD_S, 500);
            assert_eq!(first_volume(&world).fate(START_S), Fate::KeptForGood, "{class}");
            let old = first_volume(&world).name.to_owned();
            world.cluster.delete(&old);
            world.run_for(PERIOD_S, 500);
            world.cluster.has_admission_policy = false;
            world.settle_cluster();
            assert_eq!(world.cluster.files, files, "{class}");
        }
    }
}

#[test]
fn time_begins_again_with_the_administrators_word() {
    let mut world = bound("pool", &["pool"]);
    delete_claim(&mut world);
    upgrade(&mut world);
    world.run_for(3 * PERIOD_S, 500);
    assert_eq!(world.reported["/mnt/disks/a"], Problem::NoEvidence);
    world.settings.classes.push("pool".into());
    world.run_for(PERIOD_S - 500, 500);
    assert_eq!(world.cluster.disks.len(), 1);
    world.run_for(500, 500);
    assert!(world.cluster.disks.is_empty());
}

#[test]
fn wrong_word_spares_a_visibly_shared_directory() {
    let mut world = bound("nfs-by-claim", &["nfs-by-claim"]);
    delete_claim(&mut world);
    world.cluster.request("data", "nfs-by-claim");
    world.run_for(3 * PERIOD_S, 500);
    assert_eq!(world.cluster.read("data"), Some(vec![1]));
}

#[test]
fn evidence_of_a_class_outlives_the_class() {
    let mut world = World::new(true);
    world.cluster.provision("data", 90_000, true);
    world.cluster.patch("data", &json!({"spec": {"csi": {"driver": "efs.csi.aws.com"}}}));
    world.settle();
    assert_eq!(first_volume(&world).mark(), Mark::None);
    world.class =
        json!({"metadata": {"creationTimestamp": "2020-01-01T00:00:00Z"}, "provisioner": "efs.csi.aws.com"});
    world.settle();
    world.class = Value::Null;
    delete_claim(&mut world);
    assert_eq!(first_volume(&world).fate(START_S), Fate::KeptUntil(START_S + PERIOD_S));
}

#[test]
fn only_temporary_copies_of_backups_are_scratch() {
    for (version, kind, name, label, mark) in [
        ("velero.io/v2alpha1", "DataUpload", "nightly-x", "app", Mark::None),
        ("velero.io/v2alpha1", "DataDownload", "restore-x", "app", Mark::None),
        ("other.example/v1", "DataUpload", "data", "app", Mark::Marked),
        (
            "volsync.backube/v1alpha1",
            "ReplicationSource",
            "volsync-db-src",
            "volsync.backube/cleanup",
            Mark::None,
        ),
        ("volsync.backube/v1alpha1", "ReplicationSource", "volsync-db-config", "app", Mark::Marked),
        ("volsync.backube/v1alpha1", "ReplicationDestination", "volsync-dst-db-cache", "app", Mark::None),
        ("volsync.backube/v1alpha1", "ReplicationDestination", "volsync-db-dest", "app", Mark::Marked),
    ] {
        let mut world = World::new(true);
        world.cluster.request(name, "ebs");
        let metadata = &mut world.cluster.claims.get_mut(name).unwrap()["metadata"];
        metadata["ownerReferences"] =
            json!([{"apiVersion": version, "kind": kind, "name": "db", "uid": "1"}]);
        metadata["labels"] = json!({label: "1"});
        world.settle();
        assert_eq!(first_volume(&world).mark(), mark, "{name}");
    }
}

#[test]
fn survey_says_what_is_kept() {
    let sub_dir = json!({"provisioner": "nfs.csi.k8s.io", "parameters": {"subdir": "${pvc.metadata.name}"}});
    let unknown = json!({"provisioner": "files.example"});
    let ebs = json!({"provisioner": "kubernetes.io/aws-ebs"});
    for (class, volumes, named, message) in [
        (&ebs, &[][..], "*", "kept"),
        (&ebs, &[], "other", "not kept: --keep-volumes-classes does not select it"),
        (&json!({"reclaimPolicy": "Retain"}), &[], "*", "kept by Kubernetes"),
        (&sub_dir, &[], "*", "not kept: the parameter subDir chooses the location"),
        (&sub_dir, &["nfs-by-claim"], "mine", "kept only because --keep-volumes-classes names it"),
        (&sub_dir, &["nfs", "nfs-by-claim"], "*", "only partly kept"),
        (&json!({"reclaimPolicy": "Retain"}), &["pool"], "*", "not kept"),
        (&unknown, &[], "*", "not known to be kept"),
        (&unknown, &["path"], "*", "kept"),
        (&unknown, &["unknown-driver"], "*", "not kept: nothing shows where files.example puts the data"),
        (&unknown, &["unknown-driver"], "mine", "kept"),
    ] {
        let mut world = World::new(false);
        world.settings.classes.push(named.into());
        for like in volumes {
            world.cluster.request(like, like);
        }
        world.settle();
        let mut survey = Survey::default();
        for volume in world.cluster.volumes.values_mut() {
            volume["spec"]["storageClassName"] = "mine".into();
            survey.add_volume(&Volume::new(volume));
        }
        let mut class = class.clone();
        class["metadata"]["name"] = "mine".into();
        survey.add_class(class);
        let report = survey.reports(&world.settings).remove(0);
        assert!(report.message.starts_with(message), "{report:?}");
        assert_eq!(report.is_kept, message.starts_with("kept"), "{report:?}");
    }
}

#[test]
fn survey_follows_the_watches() {
    let mut world = bound("pool", &["pool"]);
    upgrade(&mut world);
    world.settle();
    let volume = first_volume(&world);
    let mut retained = volume.object.clone();
    retained["spec"]["persistentVolumeReclaimPolicy"] = "Retain".into();
    let mut unbound = volume.object.clone();
    unbound["spec"]["claimRef"] = Value::Null;
    let after = |event: &dyn Fn(&mut Survey)| -> Vec<String> {
        let mut survey = Survey::default();
        survey.add_class(json!({"metadata": {"name": "empty"}}));
        survey.add_volume(&volume);
        event(&mut survey);
        let reports = survey.reports(&world.settings);
        reports.iter().map(|it| format!("{} lost {}", it.name, it.no_longer_kept)).collect()
    };
    assert_eq!(after(&|_| {}), ["empty lost 0", "pool lost 1"]);
    assert_eq!(after(&|survey| survey.remove_class("empty")), ["pool lost 1"]);
    assert_eq!(after(&Survey::clear_classes), ["pool lost 1"]);
    assert_eq!(after(&|survey| survey.remove_volume(volume.name)), ["empty lost 0"]);
    assert_eq!(after(&Survey::clear_volumes), ["empty lost 0"]);
    for object in [retained, unbound] {
        assert_eq!(after(&|survey| survey.add_volume(&Volume::new(&object))), ["empty lost 0"]);
    }
}

#[test]
fn survey_believes_only_a_class_that_is_older() {
    let mut world = World::new(false);
    world.cluster.provision("data", 90_000, true);
    world.cluster.patch("data", &json!({"spec": {"csi": {"driver": "efs.csi.aws.com"}}}));
    world.settle();
    for (year, is_kept) in [(2020, true), (2030, false)] {
        let mut survey = Survey::default();
        survey.add_volume(&first_volume(&world));
        let metadata = json!({"name": "gp3", "creationTimestamp": format!("{year}-01-01T00:00:00Z")});
        survey.add_class(json!({"metadata": metadata, "provisioner": "efs.csi.aws.com"}));
        assert_eq!(survey.reports(&world.settings)[0].is_kept, is_kept, "{year}");
    }
}
