//! Restores beside stand-ins for snapshot-controller 8.6, and for an operator that acts like mariadb-operator 26.6.

use std::sync::Mutex;

use gc_tests::sim::{ApiServer, Effect, FaultRule};
use serde_json::{Value, json};

use crate::storage::{CLAIMS, Site, is_terminating, patch, path, text};

const WIDGET: &str = "/apis/example.com/v1/namespaces/shop/widgets/db";
const SNAPSHOTS: &str = "/apis/snapshot.storage.k8s.io/v1/namespaces/shop/volumesnapshots";

fn database_with_disks(claims: &[String]) -> Site {
    let site = Site::new(
        r#"define Widget widgets.example.com
        define VolumeSnapshot volumesnapshots.snapshot.storage.k8s.io
        define VolumeSnapshotClass volumesnapshotclasses.snapshot.storage.k8s.io cluster
        post /apis/snapshot.storage.k8s.io/v1/volumesnapshotclasses {"apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshotClass", "metadata": {"name": "copies"}, "driver": "disks.example"}
        post /apis/example.com/v1/namespaces/shop/widgets {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "db"}}"#,
    );
    for claim in claims {
        let csi =
            json!({"spec": {"csi": {"driver": "disks.example", "volumeHandle": format!("disk-{claim}")}}});
        site.apply(&format!("disk shop/{claim} Delete"));
        site.apply(&format!("patch pv/disk-{claim} {csi}"));
        site.apply(&format!("label persistentvolumeclaim/{claim} @shop example.com/cluster=db"));
    }
    site
}

/// A database that was deleted with `--keep-volumes`.
fn deleted_database() -> Site {
    let site = database_with_disks(&["data".into()]);
    site.front.with(|server| set_condition(server, "BackupRestored"));
    let output = site.run("delete widget/db pvc/data --keep-volumes --yes --save DIR");
    assert_eq!(site.volumes(), "disk-data Retain Released", "{output}");
    site
}

fn set_condition(server: &mut ApiServer, name: &str) {
    patch(
        server,
        &format!("{WIDGET}/status"),
        &json!({"status": {"conditions": [{"type": name, "status": "True"}]}}),
    );
}

/// Binds each claim, and gives each snapshot this status.
fn set_statuses(server: &mut ApiServer, status: &Value) {
    for claim in server.objects(CLAIMS) {
        patch(server, &format!("{}/status", path(CLAIMS, &claim)), &json!({"status": {"phase": "Bound"}}));
    }
    for snapshot in server.objects("volumesnapshots.snapshot.storage.k8s.io") {
        let at = format!("{SNAPSHOTS}/{}/status", text(&snapshot["metadata"]["name"]));
        patch(server, &at, &json!({"status": status}));
    }
}

/// The number of rows on the disk and in its snapshot.
struct Rows {
    disk: u32,
    snapshot: Option<u32>,
}

/// The operator overwrites the disk as soon as it has its object. `status` is what each snapshot gets.
fn restore_beside_snapshots(flags: &str, status: &Value) -> (String, Rows) {
    let rows = Mutex::new(Rows { disk: 100, snapshot: None });
    let output = deleted_database().run_in_steps(&format!("restore -f DIR --yes {flags}"), |server| {
        let mut rows = rows.lock().unwrap();
        if server.object("widgets.example.com", "shop", "db").is_some() {
            rows.disk = 10;
        }
        set_statuses(server, status);
        if !server.objects("volumesnapshots.snapshot.storage.k8s.io").is_empty() {
            rows.snapshot = rows.snapshot.or(Some(rows.disk));
        }
    });
    (output, rows.into_inner().unwrap())
}

#[test]
fn x10_creation_time_confirms_no_snapshot() {
    let (output, _) =
        restore_beside_snapshots("--timeout 3s", &json!({"creationTime": "2026-01-01T00:00:00Z"}));
    assert!(output.contains("is unconfirmed") && output.contains("only copy"), "{output}");
}

#[test]
fn x10_only_a_declined_snapshot_leaves_the_only_copy() {
    let failure = json!({"error": {"message": "quota exceeded"}});
    let (output, rows) = restore_beside_snapshots("--no-snapshot", &failure);
    assert!(output.contains("only copy") && rows.snapshot.is_none(), "{output}");
    let (output, rows) = restore_beside_snapshots("--timeout 3s", &failure);
    assert!(
        output.contains("quota exceeded") && output.ends_with("status 3\n") && rows.disk == 100,
        "{output}"
    );
}

#[test]
fn x10_lost_condition_returns_or_gets_a_warning() {
    for (overwrites, holds) in [(1, true), (100, false)] {
        let site = deleted_database();
        let left = Mutex::new(overwrites);
        let has_condition = |server: &mut ApiServer| {
            server
                .object("widgets.example.com", "shop", "db")
                .is_some_and(|it| it.to_string().contains("BackupRestored"))
        };
        let output = site.run_in_steps("restore -f DIR --yes --no-snapshot", |server| {
            let mut left = left.lock().unwrap();
            if has_condition(server) && 0 < *left {
                *left -= 1;
                set_condition(server, "Initialized");
            }
        });
        assert_eq!(site.front.with(has_condition), holds, "{output}");
        assert_eq!(output.contains("has removed BackupRestored"), !holds, "{output}");
        assert!(overwrites - left.into_inner().unwrap() <= 4);
    }
}

#[test]
fn x10_many_disks_share_their_lists() {
    let [few, many] = [2, 12].map(|count| {
        let site = database_with_disks(&Vec::from_iter((0..count).map(|number| format!("data{number}"))));
        let output = site.run("delete widgets,pvc --all --keep-volumes --yes --save DIR");
        assert_eq!(site.volumes().matches("Retain Released").count(), count, "{output}");
        site.front.with(|server| server.forget_requests());
        let output = site.run_in_steps("restore -f DIR --yes --timeout 3s", |server| {
            set_statuses(server, &json!({"error": {"message": "quota exceeded"}}));
        });
        site.front.with(|server| {
            assert_eq!(server.objects("volumesnapshots.snapshot.storage.k8s.io").len(), count, "{output}");
            let lists = |part| server.requests().filter(|it| it.target.contains(part)).count();
            [lists("/shop/volumesnapshots?limit"), lists("/shop/pods?limit")]
        })
    });
    // Claims that are bound in different rounds take a list for each round.
    assert!(few.iter().zip(many).all(|(few, many)| many <= few + 3), "{few:?} {many:?}");
}

#[test]
fn x10_stopped_sets_are_named_after_one_failed_list() {
    let site = Site::new("ns/bank\nns/cafe");
    let spec = json!({"replicas": 0, "volumeClaimTemplates": [{"metadata": {"name": "data"}}]});
    for namespace in ["bank", "cafe", "shop"] {
        let set = json!({"metadata": {"name": namespace}, "spec": spec});
        site.apply(&format!("post /apis/apps/v1/namespaces/{namespace}/statefulsets {set}"));
        site.apply(&format!("disk {namespace}/data-{namespace}-0 Delete"));
    }
    site.apply("disk shop/data-shop-1 Delete");
    site.run("delete pvc --all -A --keep-volumes --yes --save DIR");
    let output = site.run_beside("restore -f DIR --yes --no-snapshot", |server| {
        if server.objects(CLAIMS).len() == 4 && server.faults.is_empty() {
            server.faults.push(FaultRule::new("*/bank/statefulsets", Effect::CutBefore));
        }
    });
    let steps = ["cafe --replicas=1 -n cafe", "shop --replicas=2 -n shop", "statefulset bank"];
    assert_eq!(steps.map(|step| output.contains(step)), [true, true, false], "{output}");
}

const DELETE_CLASS: &str = "delete volumesnapshotclasses.snapshot.storage.k8s.io/copies";

/// The arguments of the printed command that has `flag`.
#[track_caller]
pub fn way_on(output: &str, flag: &str) -> String {
    let mut commands = output.lines().filter_map(|line| Some(line.split_once("kubectl gc ")?.1));
    let command = commands.find(|command| command.contains(flag)).expect(output);
    let words = command.split(' ').filter(|word| !word.starts_with("--kubeconfig"));
    Vec::from_iter(words).join(" ")
}

fn has_database(site: &Site) -> bool {
    let database = site.front.with(|server| server.object("widgets.example.com", "shop", "db"));
    database.is_some_and(|database| !is_terminating(&database))
}

/// A running database whose finalizer may erase its disk.
fn database_with_finalizer() -> Site {
    let site = database_with_disks(&["data".into()]);
    site.apply("uses pod/db-0 @shop data");
    let finalizer = json!({"metadata": {"finalizers": ["example.com/drop-tables"]}});
    site.front.with(|server| patch(server, WIDGET, &finalizer));
    site
}

#[test]
fn x10_yes_runs_no_finalizer_without_a_snapshot() {
    for obstacle in [DELETE_CLASS, "delete persistentvolumeclaim/data @shop"] {
        let site = database_with_finalizer();
        site.apply(obstacle);
        let output = site.run("delete widget/db --keep-volumes --yes --wait=false --save DIR");
        assert!(has_database(&site) && output.ends_with("exit status 3\n"), "{output}");
        assert_eq!(site.volumes(), "disk-data Delete Bound", "{output}");

        let output = site.run(&format!("{} --yes", way_on(&output, "--allow-data-loss")));
        assert!(!has_database(&site) && output.contains("may have erased their data"), "{output}");
        assert_eq!(site.volumes(), "disk-data Retain Bound", "{output}");
    }
}

#[test]
fn x10_yes_starts_nothing_without_a_snapshot_class() {
    for command in ["restore -f DIR", "undo widget/db pvc/data --save DIR"] {
        let site = deleted_database();
        site.apply(DELETE_CLASS);
        let output = site.run(&format!("{command} --yes"));
        assert!(!has_database(&site) && output.ends_with("exit status 3\n"), "{output}");

        let output = site.run(&format!("{} --yes", way_on(&output, "--no-snapshot")));
        assert!(has_database(&site) && output.contains("will get the only copy"), "{output}");
        assert_eq!(site.volumes(), "disk-data Retain Bound", "{output}");
    }
}
