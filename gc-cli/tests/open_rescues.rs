//! A rescue protects each disk until `undo --finish`, whoever creates the application.

use serde_json::{Value, json};

use crate::storage::{CLAIMS, Site, delete, finalize, patch};

const SETS: &str = "/apis/apps/v1/namespaces/shop/statefulsets";

/// A StatefulSet with one replica, and its retained disk.
fn instance(site: &Site, name: &str, mut metadata: Value) {
    metadata["name"] = name.into();
    let spec = json!({"replicas": 1, "volumeClaimTemplates": [{"metadata": {"name": "data"}}]});
    site.apply(&format!(
        "disk shop/data-{name}-0 Retain\npost {SETS} {}",
        json!({"metadata": metadata, "spec": spec})
    ));
    let status = format!("/api/v1/namespaces/shop/{CLAIMS}/data-{name}-0/status");
    site.front.with(|server| patch(server, &status, &json!({"status": {"phase": "Bound"}})));
}

fn has_set(site: &Site, name: &str) -> bool {
    site.front.with(|server| server.object("statefulsets.apps", "shop", name)).is_some()
}

/// A claim that is back after an accident.
fn rescued() -> Site {
    let site =
        Site::new("disk shop/data Delete\nuses pod/db @shop data\ndelete persistentvolumeclaim/data @shop");
    site.run("undo pvc/data --yes --timeout=0 --save DIR");
    site.apply("delete pod/db @shop");
    let output = site.run("restore -f DIR pvc/data --yes");
    assert!(output.contains("undo --finish -n shop") && output.ends_with("status 0\n"), "{output}");
    site
}

#[test]
fn only_finishing_puts_the_policy_back() {
    let site = rescued();
    for command in [
        "restore -f DIR --yes",
        "undo --finish --dry-run",
        "undo --finish --yes",
        "undo --finish -n other --yes",
    ] {
        site.run(command);
        assert_eq!(site.volumes(), "disk-data Retain Bound", "{command}");
    }
    site.run("undo --finish -f DIR --yes");
    assert_eq!(site.volumes(), "disk-data Delete Bound");
}

#[test]
fn planned_deletion_ends_like_a_rescue() {
    let retain = json!({"spec": {"persistentVolumeReclaimPolicy": "Retain"}});
    let mut for_good = retain.clone();
    for_good["metadata"] =
        json!({"annotations": {"kubectl-gc/reclaim-policy": null, "kubectl-gc/patched-policy": null}});
    // The first patch changes nothing, so only the plan of `--finish` can tell its user.
    for (own_patch, policy) in [(retain, "Delete"), (for_good, "Retain")] {
        let site = Site::new("disk shop/data Delete");
        site.run("delete pvc/data --keep-volumes --yes --save DIR");
        site.apply(&format!("patch pv/disk-data {own_patch}"));
        let output = site.run("restore -f DIR --yes");
        assert_eq!(site.volumes(), "disk-data Retain Bound", "{output}");
        assert_eq!(output.contains("undo --finish -n shop"), policy == "Delete", "{output}");
        assert!(output.ends_with("status 0\n"), "{output}");
        let output = site.run("undo --finish -n shop --yes");
        assert_eq!(output.contains("put the policy Delete back"), policy == "Delete", "{output}");
        assert_eq!(site.volumes(), format!("disk-data {policy} Bound"), "{output}");
    }
}

#[test]
fn last_copy_needs_its_own_flag() {
    let site = rescued();
    site.apply("uses pod/db @shop data\ndelete persistentvolumeclaim/data @shop");
    site.run("undo --finish -n shop --allow-data-loss --yes");
    site.apply("delete pod/db @shop");
    assert!(site.run("undo --finish -n shop --yes").ends_with("status 2\n"));
    assert_eq!(site.volumes(), "disk-data Retain Released");
    assert!(site.run("undo --finish -n shop --allow-data-loss --yes").contains("LAST COPY\n  pv/disk-data"));
    assert_eq!(site.volumes(), "disk-data DESTROYED");
}

#[test]
fn disk_without_a_claim_is_offered_back_first() {
    let site = rescued();
    site.apply("delete persistentvolumeclaim/data @shop");
    for command in ["undo --finish -n shop --yes --delete-snapshots", "why pv/disk-data"] {
        let output = site.run(command);
        let (_, after) = output.split_once("kubectl gc restore pv/disk-data").expect(&output);
        assert!(after.contains("undo --finish pv/disk-data --allow-data-loss"), "{output}");
    }
    let output = site.run("restore pv/disk-data --yes");
    assert_eq!(site.volumes(), "disk-data Retain Bound", "{output}");
}

#[test]
fn forgotten_rescue_is_named() {
    let site = rescued();
    for command in ["why pv/disk-data", "preview delete pvc/data", "delete pvc/data --dry-run"] {
        let output = site.run(command);
        assert!(output.contains("retained for a rescue") && output.contains("undo --finish"), "{output}");
    }
}

const SLOW_OPERATOR: &str = r#"define Widget widgets.example.com
    post /apis/example.com/v1/namespaces/shop/widgets {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "db", "finalizers": ["example.com/slow"]}}"#;
const WIDGET: &str = "/apis/example.com/v1/namespaces/shop/widgets/db";

#[test]
fn disk_stays_open_until_the_deletion_ends() {
    for site in [Site::new("disk shop/data Delete"), rescued()] {
        site.apply(SLOW_OPERATOR);
        let deletion = "delete widget/db --keep-volumes --yes --save DIR --timeout 1s";
        site.run(deletion);
        let output = site.run("undo --finish -n shop --yes");
        assert_eq!(site.volumes(), "disk-data Retain Bound", "{output}");
        site.front.with(|server| finalize(server, WIDGET));
        let output = site.run(deletion) + &site.run("undo --finish -n shop --yes");
        assert_eq!(site.volumes(), "disk-data Delete Bound", "{output}");
    }
}

#[test]
fn earlier_mark_stays_open_while_an_operator_works() {
    let site = Site::new(&format!("disk shop/data Delete\n{SLOW_OPERATOR}"));
    site.run("delete widget/db --keep-volumes --yes --save DIR --timeout 1s");
    site.apply(r#"patch pv/disk-data {"metadata": {"annotations": {"kubectl-gc/fence": "id:kept"}}}"#);
    let output = site.run("undo --finish -n shop --yes");
    assert_eq!(site.volumes(), "disk-data Retain Bound", "{output}");
}

#[test]
fn restore_ends_a_deletion_that_was_given_up() {
    let site = Site::new(&format!("disk shop/data Delete\n{SLOW_OPERATOR}"));
    site.run("delete widget/db --keep-volumes --yes --save DIR --timeout 1s");
    site.front.with(|server| finalize(server, WIDGET));
    let output = site.run("restore -f DIR --yes");
    assert_eq!(site.volumes(), "disk-data Retain Bound", "{output}");
    let output = site.run("undo --finish -n shop --yes");
    assert_eq!(site.volumes(), "disk-data Delete Bound", "{output}");
}

/// Answers yes, after another run has done the restore.
struct LateAnswer<'a>(&'a Site);

impl std::io::Read for LateAnswer<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        self.0.run("restore pv/disk-data --yes");
        b"y\n".as_slice().read(buffer)
    }
}

#[test]
fn outdated_plan_takes_no_disk_from_its_claim() {
    let site = Site::new("disk shop/data Retain\ndelete persistentvolumeclaim/data @shop");
    let mut answer = std::io::BufReader::new(LateAnswer(&site));
    // No controller runs afterwards, so a reservation would stay.
    let (output, _) =
        crate::world::run_with(&site.front, "restore pv/disk-data --timeout 2s", Some(&mut answer));
    site.front.with(|server| {
        let volume = server.object("persistentvolumes", "", "disk-data").unwrap();
        let claim = server.object(CLAIMS, "shop", "data").unwrap();
        assert_eq!(volume["spec"]["claimRef"]["uid"], claim["metadata"]["uid"], "{output}");
    });
}

#[test]
fn volumes_of_replicas_return_together() {
    let site = Site::new("disk shop/data-0 Delete\ndisk shop/data-1 Delete");
    site.run("delete pvc --all --keep-volumes --yes --save DIR");
    assert!(site.run("restore pv/disk-data-1 --yes").contains("add pv/disk-data-0"));
    let output = site.run("restore pv/disk-data-1 pv/disk-data-0 --yes");
    assert_eq!(site.volumes(), "disk-data-0 Retain Bound, disk-data-1 Retain Bound", "{output}");
}

#[test]
fn disk_stays_open_while_its_application_goes() {
    let site = rescued();
    site.apply(&format!("{SLOW_OPERATOR}\nuses pod/db @shop data"));
    site.apply(&format!(r#"post {SETS} {{"metadata": {{"name": "db"}}}}"#));
    site.apply("controls statefulsets.apps/db pod/db @shop");
    site.front.with(|server| {
        let uid = server.object("widgets.example.com", "shop", "db").unwrap()["metadata"]["uid"].clone();
        let owner = json!({"apiVersion": "example.com/v1", "kind": "Widget", "name": "db", "uid": uid});
        patch(server, &format!("{SETS}/db"), &json!({"metadata": {"ownerReferences": [owner]}}));
        delete(server, WIDGET);
    });
    let output = site.run("undo --finish -n shop --allow-data-loss --yes");
    assert_eq!(site.volumes(), "disk-data Retain Bound", "{output}");
}

#[test]
fn lost_claim_drops_a_source_that_is_gone() {
    for (source, stays) in [("gone", false), ("template", true)] {
        let spec =
            json!({"volumeName": "lost", "dataSource": {"kind": "PersistentVolumeClaim", "name": source}});
        let metadata = json!({"name": "data", "annotations": {"pv.kubernetes.io/bind-completed": "yes"}});
        let claim = json!({"metadata": metadata, "spec": spec});
        let site =
            Site::new(&format!("disk shop/template Delete\npost /api/v1/namespaces/shop/{CLAIMS} {claim}"));
        site.apply("delete persistentvolumeclaim/data @shop");
        let output = site.run("undo pvc/data --yes --save DIR");
        let restored = site.front.with(|server| server.object(CLAIMS, "shop", "data")).expect(&output);
        assert_eq!(restored["spec"]["dataSource"].is_object(), stays, "{output}");
    }
}

#[test]
fn ambiguous_name_still_retains() {
    let deletion = "delete persistentvolumeclaim/data @shop";
    let site = Site::new(&format!(
        "pvc/data @shop\n{deletion}\ndisk shop/data Delete\nuses pod/db @shop data\n{deletion}"
    ));
    assert!(site.run("undo pvc/data --yes --save DIR").ends_with("status 3\n"));
    assert_eq!(site.volumes(), "disk-data Retain Bound");
}

#[test]
fn sets_belong_together_unless_their_releases_differ() {
    for (release, starts) in [("redis", false), ("other", true)] {
        let site = Site::new("");
        instance(&site, "master", json!({"labels": {"app.kubernetes.io/instance": "redis"}}));
        instance(&site, "replica", json!({"labels": {"app.kubernetes.io/instance": release}}));
        site.run("delete sts,pvc --all --yes --save DIR");
        site.front.with(|server| {
            delete(server, "/api/v1/persistentvolumes/disk-data-master-0");
            finalize(server, "/api/v1/persistentvolumes/disk-data-master-0");
        });
        let output = site.run("restore -f DIR --yes");
        assert_eq!(has_set(&site, "replica"), starts, "{output}");
    }
}

#[test]
fn old_primary_returns_only_by_name() {
    let site = Site::new(
        r#"define Widget widgets.example.com
        post /apis/example.com/v1/namespaces/shop/widgets {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "db"}}"#,
    );
    let owner = site.front.with(|server| server.object("widgets.example.com", "shop", "db")).unwrap();
    let metadata = json!({"ownerReferences": [{
        "apiVersion": "example.com/v1", "kind": "Widget", "name": "db", "uid": owner["metadata"]["uid"], "controller": true,
    }]});
    instance(&site, "db-1", metadata.clone());
    site.front.with(|server| delete(server, &format!("{SETS}/db-1")));
    instance(&site, "db-2", metadata);
    let output = site.run("undo sts/db-1 --yes --save DIR");
    assert!(output.contains("two primaries") && !has_set(&site, "db-1"), "{output}");
    let output = site.run("restore -f DIR sts/db-1 --yes");
    assert!(has_set(&site, "db-1"), "{output}");
}

/// KubeVirt gives each claim a source of its own.
#[test]
fn generated_source_is_no_choice_of_the_user() {
    let site = Site::new("disk shop/data Retain\ndelete persistentvolumeclaim/data @shop");
    let source = json!({"apiGroup": "cdi.kubevirt.io", "kind": "VolumeImportSource", "name": "import-2"});
    let claim = json!({"metadata": {"name": "data"}, "spec": {"volumeName": "new", "dataSourceRef": source}});
    site.apply(&format!("post /api/v1/namespaces/shop/{CLAIMS} {claim}\nvolume pv/new shop/data"));
    let output = site.run("undo pvc/data --replace --yes --save DIR");
    assert_eq!(site.volumes(), "disk-data Retain Bound, new Retain Released", "{output}");
}

/// The claims of two StatefulSets are back, and wait for an administrator.
fn restored_by_tenant(flags: &str) -> Site {
    let site = Site::new("");
    instance(&site, "master", json!({}));
    instance(&site, "replica", json!({}));
    site.run("delete sts,pvc --all --yes --save DIR");
    site.apply("forbidden persistentvolumes\nforbidden persistentvolumes/*");
    let output = site.run(&format!("restore -f DIR --yes {flags}"));
    assert!(output.contains("Hand over the file"), "{output}");
    site.front.with(|server| server.faults.clear());
    site
}

#[test]
fn tenant_leaves_the_application_to_an_administrator() {
    let site = restored_by_tenant("");
    let output = site.run("undo sts/master sts/replica --yes --save DIR");
    assert!(!has_set(&site, "master") && !has_set(&site, "replica"), "{output}");
    let output = site.run("restore -f DIR --yes --no-snapshot");
    assert!(output.contains("will get the only copy") && has_set(&site, "replica"), "{output}");
    assert_eq!(site.volumes(), "disk-data-master-0 Retain Bound, disk-data-replica-0 Retain Bound");
}

#[test]
fn x10_declined_snapshots_lift_no_hold_for_an_administrator() {
    let site = restored_by_tenant("--no-snapshot");
    assert!(!has_set(&site, "master") && !has_set(&site, "replica"));
}

#[test]
fn x10_waiting_application_gets_no_disk_even_without_snapshots() {
    for flags in ["", "--no-snapshot", "--no-snapshot --replace"] {
        let site = restored_by_tenant("");
        for name in ["master", "replica"] {
            let spec = json!({"replicas": 1, "volumeClaimTemplates": [{"metadata": {"name": "data"}}]});
            site.apply(&format!("post {SETS} {}", json!({"metadata": {"name": name}, "spec": spec})));
        }
        let output = site.run(&format!("restore -f DIR --yes {flags}"));
        assert!(output.contains("delete --keep-volumes"), "{output}");
        assert_eq!(site.volumes(), "disk-data-master-0 Retain Released, disk-data-replica-0 Retain Released");
    }
}

#[test]
fn substitute_disk_keeps_its_safe_point() {
    let site = Site::new("");
    instance(&site, "master", json!({}));
    instance(&site, "replica", json!({}));
    site.run("delete sts,pvc --all --yes --save DIR");
    for name in ["master", "replica"] {
        site.front.with(|server| {
            delete(server, &format!("/api/v1/persistentvolumes/disk-data-{name}-0"));
            finalize(server, &format!("/api/v1/persistentvolumes/disk-data-{name}-0"));
        });
        let claim = json!({"metadata": {"name": format!("data-{name}-0")}, "spec": {"volumeName": name}});
        site.apply(&format!(
            "post /api/v1/namespaces/shop/{CLAIMS} {claim}\nvolume pv/{name} shop/data-{name}-0 Delete"
        ));
    }
    let elsewhere = tempfile::TempDir::new().unwrap();
    site.run(&format!("delete pvc --all --keep-volumes --yes --save {}", elsewhere.path().display()));
    let output = site.run("restore -f DIR pvc --yes");
    assert_eq!(site.volumes(), "master Retain Bound, replica Retain Bound", "{output}");
    let output = site.run("restore -f DIR --yes --no-snapshot");
    assert!(output.contains("will get the only copy"), "{output}");
}
