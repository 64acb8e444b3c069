//! What the plugin says about volumes in the trash, and how it brings them back.

use expect_test::expect;
use gc_tests::sim::{ApiServer, Effect, FaultRule, Method, Timestamp};
use gc_volumes::{Change, Countdown, Record, Volume};
use serde_json::{Value, json};

use crate::storage::{CLAIMS, Site, VOLUMES, delete, finalize, patch, path};

/// The year 2100.
const LATE_S: i64 = 4_102_444_800;

fn add_claim(site: &Site, volume: &str) {
    let claim = json!({"metadata": {"name": "data"}, "spec": {"volumeName": volume}});
    site.apply(&format!(
        "post /api/v1/namespaces/shop/{CLAIMS} {claim}\nvolume pv/{volume} shop/data Delete"
    ));
    site.apply(&format!("patch pv/{volume} {}", json!({"spec": {"csi": {"volumeHandle": volume}}})));
}

/// Creates the claim `data` with this volume, deletes it, and does what gc-daemon does. Returns the claim's UID.
fn trash(site: &Site, volume: &str, until_s: i64) -> String {
    add_claim(site, volume);
    site.front.with(|server| {
        let claim = server.object(CLAIMS, "shop", "data").unwrap();
        delete(server, &path(CLAIMS, &claim));
        finalize(server, &path(CLAIMS, &claim));
        let object = server.object(VOLUMES, "", volume).unwrap();
        let parsed = Volume::new(&object);
        let countdown = Countdown { until_s, left_s: 600 };
        let claim_uid = parsed.claim_uid().unwrap();
        let record = Record { claim_uid, since_s: Timestamp::now().as_second(), countdown: Some(countdown) };
        patch(server, &path(VOLUMES, &object), &parsed.patch(Change::Keep(record)));
        site.reconcile(server);
        claim_uid.to_owned()
    })
}

fn has_patched(server: &mut ApiServer, volume: &str) -> bool {
    server
        .requests()
        .any(|it| it.method == Method::Patch && it.target.contains(&format!("{VOLUMES}/{volume}")))
}

#[test]
fn x10_undo_retains_every_disk_of_the_name() {
    let site = Site::new("");
    let soon_s = Timestamp::now().as_second() + 600;
    let claims = ["first", "second", "third"].map(|volume| trash(&site, volume, soon_s));
    let output = site.run(&format!("undo {} --yes --save DIR", claims[1]));
    assert_eq!(
        site.volumes(),
        "first Retain Available, second Retain Bound, third Retain Available",
        "{output}"
    );
}

#[test]
fn x10_undo_retains_old_data_that_would_expire() {
    let site = Site::new("");
    trash(&site, "old", LATE_S);
    add_claim(&site, "new");
    for command in ["why pvc/data", "why ns/shop", "undo --save DIR"] {
        let output = site.run(command);
        let says = |text: &str| output.contains(&format!("persistentvolumeclaim/data -n shop{text}"));
        assert!(says(", and destroys it from 2100") || says(": kept until 2100"), "{output}");
    }
    let output = site.run("undo pvc/data --yes --save DIR");
    assert!(
        output.contains("is kept until 2100-01-01T00:00:00Z") && site.volumes().contains("old Retain"),
        "{output}"
    );
    let output = site.run("undo pvc/data --yes --save DIR --replace");
    assert_eq!(site.volumes(), "new Retain Released, old Retain Bound", "{output}");
}

#[test]
fn x10_trash_spares_disks_until_the_user_chooses() {
    for command in ["undo pvc/data --yes --save DIR", "restore -f DIR --yes"] {
        let site = Site::new("");
        trash(&site, "first", LATE_S);
        trash(&site, "second", LATE_S);
        site.write(
            "claim.json",
            &json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}}),
        );
        let output = site.run(command);
        assert_eq!(site.volumes(), "first Retain Available, second Retain Available", "{output}");
    }
}

#[test]
fn x10_disk_without_its_reservation_is_retained() {
    for (expects_digest, read_fails) in [(false, false), (true, false), (false, true)] {
        let site = Site::new("");
        trash(&site, "old", LATE_S);
        site.write(
            "claim.json",
            &json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}}),
        );
        let mut command = "restore -f DIR --yes".to_owned();
        if expects_digest {
            let plan = site.run("restore -f DIR --dry-run");
            let digest = plan.split_once("--expect ").unwrap().1.lines().next().unwrap();
            command += &format!(" --expect {digest}");
        }
        let refusal = Effect::Status {
            code: 400,
            reason: "BadRequest".into(),
            message: "no".into(),
            retry_after_s: None,
        };
        let refusal = FaultRule::new("*/persistentvolumes/old", refusal);
        site.front.before_each_request(move |server, request| {
            if request.method != Method::Patch || has_patched(server, "old") {
                return;
            }
            server.faults.push(refusal.clone().for_method(Method::Patch).times(1));
            if read_fails {
                server.faults.push(refusal.clone().for_method(Method::Get));
            }
        });
        let output = site.run(&command);
        assert_eq!(site.volumes(), "old Retain Available", "{output}");
    }
}

#[test]
fn x10_manifest_gets_its_volume_from_the_trash() {
    let site = Site::new("");
    trash(&site, "old", LATE_S);
    site.write(
        "claim.json",
        &json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}}),
    );
    let output = site.run("restore -f DIR --yes");
    assert_eq!(site.volumes(), "old Retain Bound", "{output}");
    let volume = site.front.with(|server| server.object(VOLUMES, "", "old")).unwrap();
    assert_eq!(volume["metadata"]["labels"]["gc-daemon/trash"], "true");
    assert_eq!(volume["metadata"]["annotations"]["gc-daemon/trash-record"], Value::Null);
}

#[test]
fn x1_why_frees_only_disks_that_nothing_needs() {
    let site = Site::new("");
    for volume in ["awaited", "first", "moved", "second"] {
        trash(&site, volume, LATE_S);
    }
    let claim = json!({"metadata": {"name": "restored"}, "spec": {"volumeName": "awaited"}});
    site.apply(&format!(
        r#"post /api/v1/namespaces/shop/{CLAIMS} {claim}
        disk shop/other Retain
        patch pv/disk-other {{"spec": {{"csi": {{"volumeHandle": "moved"}}}}}}"#
    ));
    let status = format!("/api/v1/namespaces/shop/{CLAIMS}/restored/status");
    site.front.with(|server| patch(server, &status, &json!({"status": {"phase": "Lost"}})));
    expect![[r#"
        persistentvolume/awaited is in the trash, and is not freed. It needs manual action.

        In the trash: persistentvolume/awaited
          Reason     it has the data of the claim shop/data
                     the claim shop/restored names it, and cannot get it; the volume is not freed while that claim waits
          Destroys   if you free it: the disk and its data
          Fix        to give the claim this volume, with its data:
                       kubectl patch pv awaited --type=json -p '[{"op":"test","path":"/status/phase","value":"Available"},{"op":"remove","path":"/metadata/annotations/gc-daemon~1trash-record"},{"op":"add","path":"/spec/claimRef","value":{"name":"restored","namespace":"shop"}}]' --kubeconfig=KUBECONFIG
                     and then, because the claim is Lost:
                       kubectl annotate persistentvolumeclaim/restored -n shop pv.kubernetes.io/bind-completed- --kubeconfig=KUBECONFIG
                     to keep the disk for good:
                       kubectl patch pv awaited -p "spec: {persistentVolumeReclaimPolicy: Retain}" --kubeconfig=KUBECONFIG
                     to destroy the disk and its data now:
                       kubectl patch pv awaited --type=json -p '[{"op":"test","path":"/status/phase","value":"Available"},{"op":"remove","path":"/metadata/annotations/gc-daemon~1trash-record"},{"op":"remove","path":"/metadata/labels/gc-daemon~1trash"},{"op":"add","path":"/spec/claimRef/uid","value":"freed"}]' --kubeconfig=KUBECONFIG

        persistentvolume/first is in the trash. Its data is kept until 2100-01-01T00:00:00Z, and then destroyed.

        In the trash: persistentvolume/first
          Reason     it has the data of the claim shop/data
                     the data is kept until 2100-01-01T00:00:00Z, and then destroyed; that needs gc-daemon, so it stays while that is down or uninstalled
          Destroys   if you free it: the disk and its data
          Fix        to bring the claim back, with its data:
                       kubectl gc undo 6f9b6dae-6f4c-47a8-aac2-ce17a5794a3b -n shop --kubeconfig=KUBECONFIG
                     to keep the disk for good:
                       kubectl patch pv first -p "spec: {persistentVolumeReclaimPolicy: Retain}" --kubeconfig=KUBECONFIG
                     to destroy the disk and its data now:
                       kubectl patch pv first --type=json -p '[{"op":"test","path":"/status/phase","value":"Available"},{"op":"remove","path":"/metadata/annotations/gc-daemon~1trash-record"},{"op":"remove","path":"/metadata/labels/gc-daemon~1trash"},{"op":"add","path":"/spec/claimRef/uid","value":"freed"}]' --kubeconfig=KUBECONFIG

        persistentvolume/moved is in the trash, and is not freed. It needs manual action.

        In the trash: persistentvolume/moved
          Reason   it has the data of the claim shop/data
                   it is not freed while persistentvolume/disk-other names the same disk; to be rid of only this object, retain it and then delete it
          Fix      to keep the disk for good:
                     kubectl patch pv moved -p "spec: {persistentVolumeReclaimPolicy: Retain}" --kubeconfig=KUBECONFIG

        persistentvolume/second is in the trash. Its data is kept until 2100-01-01T00:00:00Z, and then destroyed.

        In the trash: persistentvolume/second
          Reason     it has the data of the claim shop/data
                     the data is kept until 2100-01-01T00:00:00Z, and then destroyed; that needs gc-daemon, so it stays while that is down or uninstalled
          Destroys   if you free it: the disk and its data
          Fix        to bring the claim back, with its data:
                       kubectl gc undo 7ef1fd0e-d154-4fcd-9f84-10633ef306ac -n shop --kubeconfig=KUBECONFIG
                     to keep the disk for good:
                       kubectl patch pv second -p "spec: {persistentVolumeReclaimPolicy: Retain}" --kubeconfig=KUBECONFIG
                     to destroy the disk and its data now:
                       kubectl patch pv second --type=json -p '[{"op":"test","path":"/status/phase","value":"Available"},{"op":"remove","path":"/metadata/annotations/gc-daemon~1trash-record"},{"op":"remove","path":"/metadata/labels/gc-daemon~1trash"},{"op":"add","path":"/spec/claimRef/uid","value":"freed"}]' --kubeconfig=KUBECONFIG

        To destroy the data of all volumes above that nothing needs, now and without gc-daemon:
          kubectl patch pv first second --type=json -p '[{"op":"test","path":"/status/phase","value":"Available"},{"op":"remove","path":"/metadata/annotations/gc-daemon~1trash-record"},{"op":"remove","path":"/metadata/labels/gc-daemon~1trash"},{"op":"add","path":"/spec/claimRef/uid","value":"freed"}]' --kubeconfig=KUBECONFIG
        exit status 2
    "#]].assert_eq(&site.run("why pv -l gc-daemon/trash=kept"));
    assert!(site.run("why pvc/restored").contains("cannot be bound, because its volume is in the trash"));
}

#[test]
fn x4_label_alone_promises_nothing() {
    let site = Site::new("disk shop/data Delete");
    let marks =
        json!({"labels": {"gc-daemon/trash": "true"}, "annotations": {"gc-daemon/trash-period": "600"}});
    site.apply(&format!("patch pv/disk-data {}", json!({ "metadata": marks })));
    let output = site.run("preview delete pvc/data");
    assert!(output.contains("DESTROYED FOR GOOD") && !output.contains("kept until"), "{output}");
}

#[test]
fn x1_stuck_and_why_agree_about_the_trash() {
    let site = Site::new("");
    trash(&site, "old", LATE_S);
    let finalizers = ["external-provisioner.volume.kubernetes.io/finalizer"];
    site.apply(&format!("patch pv/old {}", json!({"metadata": {"finalizers": finalizers}})));
    site.front.with(|server| delete(server, &format!("/api/v1/{VOLUMES}/old")));
    let fix = |output: &str| output.split_once("  Fix ").map(|(_, steps)| steps.trim_start().to_owned());
    // No controller runs, as if the provisioner waited for the release of the volume.
    let why = crate::world::run(&site.front, "why pv/old").0;
    let stuck = crate::world::run(&site.front, "stuck").0;
    assert!(why.contains("has been terminating") && why.contains("kubectl gc undo"), "{why}");
    assert_eq!(fix(&stuck), fix(&why), "{stuck}");
    assert!(!stuck.contains("first retain the volumes"), "{stuck}");
}

#[test]
fn x1_freeing_without_evidence_has_a_warning() {
    let site = Site::new("");
    for volume in ["first", "second", "unknown"] {
        trash(&site, volume, LATE_S);
    }
    let spec = json!({"storageClassName": "nas", "csi": {"driver": "files.example", "volumeHandle": "1"}});
    site.apply(&format!("patch pv/unknown {}", json!({ "spec": spec })));
    // Also before an upgraded gc-daemon has seen the volume.
    let output = site.run("why pv -l gc-daemon/trash=kept");
    assert!(output.contains("kubectl patch pv first second --type=json"), "{output}");
    assert_eq!(output.matches("warning: a newer claim").count(), 1, "{output}");

    site.apply(r#"patch pv/unknown {"metadata": {"labels": {"gc-daemon/trash-evidence": "none"}}}"#);
    expect![[r#"
        persistentvolume/unknown is in the trash, and is not freed. It needs manual action.

        In the trash: persistentvolume/unknown
          Reason     it has the data of the claim shop/data
                     it is never freed, because a later volume of the storage class nas may have the same storage; if you only delete this object, the next claim can get its files
          Destroys   if you free it: the disk and its data, and the data of any other claim that has the same storage
          Fix        to bring the claim back, with its data:
                       kubectl gc undo ae843796-30af-49ee-a263-183773ef6508 -n shop --kubeconfig=KUBECONFIG
                     to keep the disk for good:
                       kubectl patch pv unknown -p "spec: {persistentVolumeReclaimPolicy: Retain}" --kubeconfig=KUBECONFIG
                     to destroy the disk and its data now (warning: a newer claim may use the same storage, and would lose its data too; rule that out in the storage system first):
                       kubectl patch pv unknown --type=json -p '[{"op":"test","path":"/status/phase","value":"Available"},{"op":"remove","path":"/metadata/annotations/gc-daemon~1trash-record"},{"op":"remove","path":"/metadata/labels/gc-daemon~1trash"},{"op":"add","path":"/spec/claimRef/uid","value":"freed"}]' --kubeconfig=KUBECONFIG
        exit status 2
    "#]].assert_eq(&site.run("why pv/unknown"));
}

#[test]
fn x1_pending_claim_names_kept_volumes() {
    let site = Site::new("");
    trash(&site, "elsewhere", LATE_S);
    trash(&site, "old", LATE_S);
    let claim = json!({"metadata": {"name": "data"}, "spec": {"storageClassName": "pool"}});
    site.apply(r#"patch pv/old {"spec": {"storageClassName": "pool"}}"#);
    site.apply(&format!("post /api/v1/namespaces/shop/{CLAIMS} {claim}"));
    let status = format!("/api/v1/namespaces/shop/{CLAIMS}/data/status");
    site.front.with(|server| patch(server, &status, &json!({"status": {"phase": "Pending"}})));
    expect![[r#"
        persistentvolumeclaim/data is not being deleted. It has no owners, so it stays until somebody deletes it.

        Kept, and perhaps in the way of this claim: persistentvolume/old
          Reason   the claim is pending, and a kept volume still takes storage of its class pool; that matters only if the class has run out of disks or capacity
          Fix      to see whose data that is, and how to free it:
                     kubectl gc why pv old --kubeconfig=KUBECONFIG

        An earlier object of this name was deleted AGO ago. A user or a controller has deleted it, not the garbage collector.

        The disks:
          persistentvolumeclaim/data -n shop: kept until 2100-01-01T00:00:00Z, and then destroyed

        To take that back:
          kubectl gc undo persistentvolumeclaim/data -n shop --kubeconfig=KUBECONFIG
        exit status 0
    "#]].assert_eq(&without_age(&crate::world::run(&site.front, "why pvc/data -n shop").0));
}

#[test]
fn x9_freeing_a_retained_directory_has_a_warning() {
    let site = Site::new("disk shop/data Delete");
    site.apply(r#"patch pv/disk-data {"spec": {"nfs": {"path": "/export/shop/data"}}}"#);
    site.run("delete pvc/data --keep-volumes --yes --save DIR");
    let output = site.run("undo --finish pv/disk-data --allow-data-loss --dry-run");
    assert!(output.contains("warning: a newer claim may use the same storage"), "{output}");
}

#[test]
fn x4_same_path_is_shared_only_on_one_node() {
    for (node, is_shared) in [("a", true), ("b", false)] {
        let site = Site::new("disk shop/data Delete\ndisk shop/other Retain");
        for (volume, node) in [("disk-data", "a"), ("disk-other", node)] {
            let metadata = json!({"annotations": {"pv.kubernetes.io/provisioned-by": "paths.example"}});
            let spec = json!({"local": {"path": "/mnt/1"}, "nodeAffinity": {"required": {"nodeSelectorTerms": [node]}}});
            site.apply(&format!("patch pv/{volume} {}", json!({"metadata": metadata, "spec": spec})));
        }
        let output = site.run("preview delete pvc/data");
        assert_eq!(output.contains("persistentvolumeclaim/other"), is_shared, "{output}");
    }
}

/// Longhorn destroys the data with its own object, and then deletes the volume and the claim.
fn on_longhorn(world: &str, is_volume_deleted: bool) -> Site {
    let site = Site::new(&format!("define Volume volumes.longhorn.io\n{world}"));
    trash(&site, "old", LATE_S);
    let finalizers = ["external-provisioner.volume.kubernetes.io/finalizer"];
    let change =
        json!({"metadata": {"finalizers": finalizers}, "spec": {"csi": {"driver": "driver.longhorn.io"}}});
    site.apply(&format!("patch pv/old {change}"));
    if is_volume_deleted {
        site.front.with(|server| delete(server, "/api/v1/persistentvolumes/old"));
    }
    site
}

#[test]
fn x10_disk_goes_with_the_object_of_its_driver() {
    for is_volume_deleted in [false, true] {
        let site = on_longhorn("", is_volume_deleted);
        let why = crate::world::run(&site.front, "why pv/old").0;
        // The site's controllers would remove the terminating volume, unlike the trash.
        let directory = tempfile::tempdir().unwrap();
        let undo = format!("undo pvc/data --yes --save {}", directory.path().display());
        let undo = crate::world::run(&site.front, &undo).0;
        assert!(why.contains("destroyed, because volume.longhorn.io/old was deleted"), "{why}");
        assert!(!why.contains("kept until") && !why.contains("undo"), "{why}");
        assert!(undo.contains("gets a new volume") && undo.ends_with("exit status 2\n"), "{undo}");
        let claim = site.front.with(|server| server.object(CLAIMS, "shop", "data")).unwrap();
        assert_eq!(claim["spec"]["volumeName"], Value::Null);
    }
}

#[test]
fn x1_stuck_offers_no_rescue_of_a_destroyed_disk() {
    let stuck = |world| crate::world::run(&on_longhorn(world, true).front, "stuck").0;
    let destroyed = stuck("");
    assert!(destroyed.contains("its data is destroyed") && !destroyed.contains("Keep"), "{destroyed}");
    let unknown = stuck("forbidden volumes");
    assert!(unknown.contains("needs its claim back"), "{unknown}");
}

#[test]
fn x10_disk_stays_with_the_object_of_its_driver() {
    let site = on_longhorn(
        r#"post /apis/longhorn.io/v1/namespaces/shop/volumes {"apiVersion": "longhorn.io/v1", "kind": "Volume", "metadata": {"name": "old"}}"#,
        false,
    );
    assert!(site.run("why pv/old").contains("kept until 2100"));
    let undo = site.run("undo pvc/data --yes --save DIR");
    assert_eq!(site.volumes(), "old Retain Bound", "{undo}");
}

#[test]
fn x1_hidden_driver_object_prevents_a_promise() {
    let why = crate::world::run(&on_longhorn("forbidden volumes", true).front, "why pv/old").0;
    assert!(
        why.contains("unless volume.longhorn.io/old still exists") && !why.contains("kept until"),
        "{why}"
    );
}

/// The age of a deletion depends on the machine.
fn without_age(output: &str) -> String {
    let (start, rest) = output.split_once(" was deleted ").expect(output);
    format!("{start} was deleted AGO ago{}", rest.split_once(" ago").expect(output).1)
}
