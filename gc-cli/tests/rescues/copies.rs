//! The copies of a user's own snapshots. The objects are like those of external-snapshotter 8.6, but no controller runs.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_tests::sim::{ApiServer, Request, Timestamp};
use serde_json::{Value, json};

use super::api::{CLAIM, CONTENT, Kind, SNAPSHOT, VOLUME};
use crate::storage::{Site, patch};

const HOLD: &str = "snapshot.storage.kubernetes.io/volumesnapshot-bound-protection";
const DAY_NS: i64 = 86_400_000_000_000;
const GROUP_API: &str = "groupsnapshot.storage.k8s.io/v1";

fn site() -> Site {
    let site = Site::new("disk shop/data Delete");
    site.front.with(|server| {
        [SNAPSHOT, CONTENT].into_iter().for_each(|kind| kind.define(server));
        VOLUME.patch(server, "disk-data", &json!({"spec": {"csi": {"driver": "d", "volumeHandle": "7d36"}}}));
        CLAIM.set_status(server, "data", &json!({"phase": "Bound"}));
    });
    site
}

/// A content of the claim's disk, for a snapshot that may be gone.
fn add_content(server: &mut ApiServer, name: &str, snapshot_uid: &str, policy: &str, day: i64) {
    let spec = json!({
        "driver": "d", "deletionPolicy": policy, "source": {"volumeHandle": "7d36"},
        "volumeSnapshotRef": {"namespace": "shop", "name": name, "uid": snapshot_uid},
    });
    assert!(CONTENT.create(server, name, json!({ "spec": spec })));
    let status =
        json!({"readyToUse": true, "snapshotHandle": format!("copy-{name}"), "creationTime": day * DAY_NS});
    CONTENT.set_status(server, name, &status);
}

/// The snapshot and its content have the same name.
fn add_snapshot(server: &mut ApiServer, name: &str, metadata: &Value, policy: &str, day: i64) {
    let spec = json!({"source": {"persistentVolumeClaimName": "data"}});
    assert!(SNAPSHOT.create(server, name, json!({"metadata": metadata, "spec": spec})));
    SNAPSHOT.set_status(server, name, &json!({"readyToUse": true, "boundVolumeSnapshotContentName": name}));
    let snapshot = SNAPSHOT.get(server, name).unwrap();
    add_content(server, name, snapshot.uid(), policy, day);
}

/// Binds imported snapshots as the controllers do for a driver without `ListSnapshots`: ready, and cut at this `day`.
fn bind_imports(server: &mut ApiServer, day: i64) {
    for snapshot in SNAPSHOT.list(server).iter().filter(|it| it["status"].is_null()) {
        let name = snapshot.text("spec.source.volumeSnapshotContentName");
        // A snapshot and its content are created in parallel, so the content may come later.
        let Some(content) = CONTENT.get(server, name) else { continue };
        let handle = &content["spec"]["source"]["snapshotHandle"];
        CONTENT.patch(server, name, &json!({"spec": {"volumeSnapshotRef": {"uid": snapshot.uid()}}}));
        CONTENT.set_status(
            server,
            name,
            &json!({"readyToUse": true, "snapshotHandle": handle, "creationTime": day * DAY_NS}),
        );
        SNAPSHOT.set_status(
            server,
            snapshot.name(),
            &json!({"readyToUse": true, "boundVolumeSnapshotContentName": name}),
        );
    }
}

fn values(site: &Site, kind: Kind, path: &str) -> Vec<String> {
    site.front.with(|server| kind.list(server)).iter().map(|object| object.text(path).to_owned()).collect()
}

#[test]
fn x10_member_of_a_group_is_never_promised() {
    let site = site();
    let group = json!({"apiVersion": GROUP_API, "kind": "VolumeGroupSnapshot", "metadata": {"name": "all"}, "spec": {"source": {"selector": {}}}});
    let group_content = json!({"apiVersion": GROUP_API, "kind": "VolumeGroupSnapshotContent", "metadata": {"name": "of-all"}, "spec": {"deletionPolicy": "Delete"}});
    site.apply(&format!(
        "define VolumeGroupSnapshot volumegroupsnapshots.groupsnapshot.storage.k8s.io
        define VolumeGroupSnapshotContent volumegroupsnapshotcontents.groupsnapshot.storage.k8s.io cluster
        post /apis/{GROUP_API}/namespaces/shop/volumegroupsnapshots {group}
        post /apis/{GROUP_API}/volumegroupsnapshotcontents {group_content}"
    ));
    site.front.with(|server| {
        let status = format!("/apis/{GROUP_API}/volumegroupsnapshotcontents/of-all/status");
        patch(server, &status, &json!({"status": {"volumeGroupSnapshotHandle": "g"}}));
        add_snapshot(server, "member", &json!({"finalizers": [HOLD]}), "Delete", 1);
        CONTENT.set_status(server, "member", &json!({"volumeGroupSnapshotHandle": "g"}));
    });
    site.apply("delete namespace/shop");
    let output = site.run_beside("undo namespace/shop --yes --save DIR", |server| {
        if server.requests().any(|request| request.target.contains("volumegroupsnapshotcontents")) {
            SNAPSHOT.remove(server, "member");
        }
    });

    assert!(output.contains("kubectl patch volumegroupsnapshotcontent of-all"), "{output}");
    assert!(
        output.contains("belongs to a VolumeGroupSnapshot") && !output.contains("1 snapshot"),
        "{output}"
    );
    assert_eq!(values(&site, CONTENT, "spec.deletionPolicy"), ["Delete"], "{output}");
    assert!(
        site.front
            .with(|server| server.objects("volumegroupsnapshots.groupsnapshot.storage.k8s.io").is_empty())
    );
}

#[test]
fn x10_snapshots_that_go_with_their_owner_are_retained_before_the_search() {
    let site = site();
    site.apply("cm/schedule @shop");
    site.front.with(|server| {
        let uid = server.object("configmaps", "shop", "schedule").unwrap().uid().to_owned();
        let owner = json!({"apiVersion": "v1", "kind": "ConfigMap", "name": "schedule", "uid": uid});
        add_snapshot(server, "expired", &json!({"finalizers": [HOLD]}), "Delete", 1);
        add_snapshot(
            server,
            "owned",
            &json!({"finalizers": [HOLD], "ownerReferences": [owner]}),
            "Delete",
            2,
        );
    });
    site.apply("delete cm/schedule @shop");
    site.front.with(|server| ["expired", "owned"].map(|name| SNAPSHOT.delete(server, name)));
    let output = site.run("undo cm/schedule --yes --timeout=0 --save DIR");

    assert!(output.find("Retained 1 snapshot").unwrap() < output.find("Deleted").unwrap(), "{output}");
    assert_eq!(values(&site, CONTENT, "spec.deletionPolicy"), ["Delete", "Retain"], "{output}");
}

/// Returns the output of `undo` for a claim whose disk is gone, beside contents as Velero leaves them.
fn lose_disk_beside_backups(site: &Site) -> String {
    site.front.with(|server| {
        for (name, day) in [("b", 1), ("d", 2), ("c", 4), ("a", 3), ("foreign", 5)] {
            add_content(server, name, "gone", "Retain", day);
        }
        CONTENT.patch(server, "foreign", &json!({"spec": {"source": {"volumeHandle": "other"}}}));
    });
    site.apply("delete persistentvolumeclaim/data @shop");
    site.run("undo pvc/data --yes --save DIR")
}

#[test]
fn x10_contents_without_a_snapshot_hold_their_claim_back() {
    let site = site();
    let output = lose_disk_beside_backups(&site);
    assert!(output.contains("volumesnapshotcontent/c may have its data from 1970-01-05"), "{output}");
    assert!(output.contains("volumesnapshotcontent a, d, b") && !output.contains("foreign"), "{output}");
    assert!(
        !output.contains("Lost:") && !output.contains("error:") && output.ends_with("status 1\n"),
        "{output}"
    );
    assert!(values(&site, CLAIM, "metadata.name").is_empty(), "{output}");

    let output = site.run_beside("restore -f DIR --from-snapshots --yes", |server| {
        bind_imports(server, 9);
        if CLAIM.get(server, "data").is_some() && VOLUME.list(server).is_empty() {
            crate::world::apply(server, Timestamp::now(), "volume pv/new shop/data");
            CLAIM.patch(server, "data", &json!({"spec": {"volumeName": "new"}}));
        }
    });
    assert_eq!(values(&site, CONTENT, "spec.source.snapshotHandle").concat(), "copy-c", "{output}");
    assert!(output.contains("The new disks stay retained") && output.ends_with("status 0\n"), "{output}");
}

#[test]
fn x10_error_of_a_destroyed_copy_is_printed() {
    let site = site();
    lose_disk_beside_backups(&site);
    let output = site.run_in_steps("restore -f DIR --from-snapshots --yes --timeout=1s", |server| {
        for content in CONTENT.list(server).iter().filter(|it| it["status"].is_null()) {
            CONTENT.set_status(
                server,
                content.name(),
                &json!({"error": {"message": "can not find snapshot"}}),
            );
        }
    });
    assert!(output.contains("has no disk") && output.contains("can not find snapshot"), "{output}");
    assert!(!output.contains("are bound, run again") && output.ends_with("status 2\n"), "{output}");
}

#[test]
fn x10_claim_shows_that_a_ready_copy_is_gone() {
    let site = site();
    site.front.with(|server| {
        add_snapshot(server, "last", &json!({}), "Retain", 1);
        SNAPSHOT.delete(server, "last");
    });
    site.apply("delete persistentvolumeclaim/data @shop");
    site.run_beside("undo volumesnapshot/last pvc/data --yes --save DIR", |server| bind_imports(server, 9));
    let restored = site.run_in_steps("restore -f DIR --from-snapshots --yes --timeout=3s", |server| {
        bind_imports(server, 9);
        let Some(claim) = CLAIM.get(server, "data") else { return };
        let event = json!({
            "metadata": {"name": "data"}, "involvedObject": {"namespace": "shop", "uid": claim.uid()},
            "reason": "ProvisioningFailed", "message": "cannot find snapshot",
        });
        server.handle(Timestamp::now(), &Request::post("/api/v1/namespaces/shop/events", &event));
    });
    let finished = site.run("undo --finish -n shop --yes");
    for output in [restored, finished] {
        assert!(output.contains("cannot find snapshot") && output.ends_with("status 2\n"), "{output}");
        assert!(!output.contains("are bound, run again") && !output.contains("Finished"), "{output}");
    }
}

#[test]
fn x10_imported_snapshot_keeps_the_time_of_its_cut() {
    let site = site();
    site.front.with(|server| {
        for (name, day) in [("a", 1), ("b", 5), ("c", 2)] {
            add_snapshot(server, name, &json!({}), "Retain", day);
        }
        ["a", "b", "c"].map(|name| SNAPSHOT.delete(server, name))
    });
    let output =
        site.run_beside("undo volumesnapshots --yes --save DIR/first.saved", |it| bind_imports(it, 9));
    assert_eq!(output.matches("snapscheduler").count(), 1, "{output}");
    site.run("undo --finish -n shop --yes");
    assert_eq!(values(&site, CONTENT, "spec.source.volumeHandle"), ["", "", ""]);

    site.apply("delete persistentvolumeclaim/data @shop");
    let output = site.run("undo pvc/data --yes --save DIR");
    assert!(output.contains("volumesnapshot/b may have its data from 1970-01-06"), "{output}");
    let output = site.run("restore -f DIR --from-snapshots --dry-run");
    assert!(output.contains("from 1970-01-06") && !output.contains("later disk"), "{output}");
}

#[test]
fn x10_finish_waits_while_earlier_contents_go() {
    let site = site();
    let names = Vec::from_iter((0..7).map(|number| format!("s{number}")));
    site.front.with(|server| {
        for name in &names {
            add_snapshot(server, name, &json!({}), "Retain", 1);
            CONTENT.set_finalizer(server, name, "example.com/sidecar", true);
            SNAPSHOT.delete(server, name);
        }
    });
    site.run_beside("undo volumesnapshots --yes --save DIR", |server| bind_imports(server, 9));
    let last_removal = Mutex::new(Instant::now());
    let output = site.run_beside("undo --finish -n shop --yes", |server| {
        let mut last_removal = last_removal.lock().unwrap();
        let going = CONTENT.list(server).into_iter().find(|content| content.is_terminating());
        if let Some(content) = going.filter(|_| Duration::from_secs(1) < last_removal.elapsed()) {
            CONTENT.remove(server, content.name());
            *last_removal = Instant::now();
        }
    });
    assert!(
        output.contains("Finished the rescue of 7 snapshots") && output.ends_with("status 0\n"),
        "{output}"
    );
    assert_eq!(output.matches("keep the policy Retain").count(), 1, "{output}");
}
