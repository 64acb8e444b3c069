//! `why`, `stuck` and the live page are asked about the same worlds, and must agree.

use std::collections::BTreeSet;

use expect_test::expect;
use gc_api::json::Json;
use gc_tests::http::Front;
use serde_json::{Value, json};

use crate::daemon::{Plugin, change, eventually, get};
use crate::storage::{delete, finalize};
use crate::world::start;

const FINALIZERS: &str = r#"
    define StorageClass storageclasses.storage.example cluster
    define Widget widgets.example.com
    define CephCluster cephclusters.ceph.rook.io
    cephclusters/main @shop finalizers=[cephcluster.ceph.rook.io] deleting
    widget/failing @shop finalizers=[example.com/hold] deleting
    condition widgets.example.com/failing @shop Ready failed to delete: secrets "login" not found
    widget/silent @shop finalizers=[example.com/hold] deleting
    pvc/unbound @shop finalizers=[backup.example/hold] deleting
    warning persistentvolumeclaim/unbound @shop ProvisioningFailed storageclass.storage.example "fast" not found
"#;
const OWNERS: &str = "
    deploy/a @shop finalizers=[foregroundDeletion] deleting
    deploy/b @shop finalizers=[foregroundDeletion] deleting
    deploy/c @shop finalizers=[foregroundDeletion] deleting
    deploy/d @shop finalizers=[foregroundDeletion] deleting
    cm/of-a @shop owners=[deploy/a!]
    cm/of-b @shop owners=[deploy/b!]
";

/// So many terminating pods on a node that is gone, and on one that is ready.
fn pods(on_dead: usize, on_healthy: usize) -> String {
    let mut world = r#"ns/shop
        node/healthy
        status node/healthy {"conditions": [{"type": "Ready", "status": "True"}]}
    "#
    .to_owned();
    for (node, count) in [("dead", on_dead), ("healthy", on_healthy)] {
        for number in 0..count {
            world += &format!("runs pod/{node}-{number} @shop {node}\ndelete pod/{node}-{number} @shop\n");
        }
    }
    world
}

/// The owners `c` and `d` get a dependent after their deletion, whose reference has this kind.
fn with_late_dependents(kind: &str) -> Front {
    let (front, _) = start(OWNERS);
    for name in ["c", "d"] {
        let owner = front.with(|server| server.object("deployments.apps", "shop", name)).unwrap();
        let uid = owner.text("metadata.uid");
        let reference = json!({"apiVersion": "apps/v1", "kind": kind, "name": name, "uid": uid, "blockOwnerDeletion": true});
        let object = json!({"metadata": {"name": format!("of-{name}"), "ownerReferences": [reference]}});
        change(&front, &format!("post /api/v1/namespaces/shop/configmaps {object}"));
    }
    front
}

fn text(plugin: &Plugin, args: &str) -> String {
    String::from_utf8(plugin.command(args).output().unwrap().stdout).unwrap()
}

fn ask(plugin: &Plugin, args: &str) -> Value {
    serde_json::from_str(&text(plugin, &format!("{args} -o json"))).unwrap()
}

/// One line for each object of each cause, with these fields of the cause.
fn diagnoses(answer: &Value, fields: &[&str]) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    for cause in answer.items("causes") {
        let values: Vec<&str> = fields.iter().map(|field| cause.text(field)).collect();
        lines.extend(
            cause.items("objects").iter().map(|object| format!("{} {values:?}", object.text("name"))),
        );
    }
    lines
}

#[test]
fn x2_why_stuck_and_the_page_agree() {
    const FIELDS: [&str; 4] = ["cause", "finalizer", "outlook", "controller"];
    let worlds = [
        (start(&pods(2, 2)).0, "pod/dead-0 pod/dead-1 pod/healthy-0 pod/healthy-1"),
        (start(FINALIZERS).0, "cephcluster/main widget/failing widget/silent pvc/unbound"),
        (with_late_dependents("Deployment"), "deployment/a deployment/b deployment/c deployment/d"),
        (with_late_dependents("Deploymnt"), "deployment/a deployment/b deployment/c deployment/d"),
    ];
    let mut differences = Vec::new();
    for (front, terminating) in worlds {
        let mut plugin = Plugin::new(&front);
        let stuck = ask(&plugin, "stuck");
        let answers = terminating.split(' ').map(|name| ask(&plugin, &format!("why {name} -n shop")));
        let of_why: BTreeSet<String> = answers.flat_map(|answer| diagnoses(&answer, &FIELDS)).collect();
        differences.extend(of_why.symmetric_difference(&diagnoses(&stuck, &FIELDS)).cloned());

        // The page shows no diagnosis, but the same objects, finalizers and owners.
        let page: Value = serde_json::from_str(&get(&plugin.start_ui(), "/ui/stuck")).unwrap();
        assert_eq!(page["count"], stuck["count"]);
        differences.extend(diagnoses(&page, &[]).symmetric_difference(&diagnoses(&stuck, &[])).cloned());
        let mut finalizers = diagnoses(&page, &FIELDS[..2]);
        finalizers.retain(|line| line.contains("Finalizer"));
        differences.extend(finalizers.difference(&diagnoses(&stuck, &FIELDS[..2])).cloned());
        let printed = text(&plugin, "stuck");
        for owner in page.items("causes").iter().flat_map(|cause| cause.items("holds")) {
            if !printed.contains(&format!("/{} -n shop", owner.text("name"))) {
                differences.push(format!("stuck does not name {}", owner.text("name")));
            }
        }
    }
    assert!(differences.is_empty(), "{differences:#?}");
}

#[test]
fn x2_stuck_is_short() {
    let (front, _) = start(&(pods(4, 3) + FINALIZERS));
    let printed = text(&Plugin::new(&front), "stuck");
    expect![[r#"
        Objects that are being deleted: 11

        Data that is lost if these deletions finish
          Destroys   with cephcluster.ceph.rook.io/main -n shop: the Ceph daemons, so that all volumes become unavailable, and the data on the disks if cleanupPolicy is confirmed

        Unclear, 3d: Finalizer backup.example/hold on persistentvolumeclaim/unbound -n shop
          Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it

        Stuck, 3d: Finalizer cephcluster.ceph.rook.io on cephcluster.ceph.rook.io/main -n shop
          Controller   the Rook operator, which seems to be gone: no workload is named rook-ceph-operator
          Destroys     when the controller finishes: data that is named above

        Stuck, 3d: Finalizer example.com/hold on widget.example.com/failing -n shop
          Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
          Reason       the controller keeps failing, so the deletion does not finish by itself
          Status       Ready=False: failed to delete: secrets "login" not found (for 3d)

        Unclear, 3d: Finalizer example.com/hold on widget.example.com/silent -n shop
          Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it

        Unclear, 3d: Finalizer kubernetes.io/pvc-protection on persistentvolumeclaim/unbound -n shop
          Controller   kube-controller-manager, which may or may not run: there is no Lease kube-system/kube-controller-manager
          Reason       no pod on a node uses it

        Stuck, 3d: Containers of pod/dead-0 -n shop, pod/dead-1 -n shop, pod/dead-2 -n shop and 1 more have not stopped
          Controller   the kubelet of its node, which is not running: there is no node dead

        Stuck, 3d: Containers of pod/healthy-0 -n shop, pod/healthy-1 -n shop, pod/healthy-2 -n shop have not stopped
          Controller   the kubelet of its node, which runs: node healthy is ready
          Reason       the grace period ended 2d23h ago

        For the fixes, ask why about a terminating object, or add -o wide.
    "#]].assert_eq(&printed);
}

#[test]
fn x2_unread_pods_get_no_cause_of_others() {
    let (front, _) = start(&pods(2_000, 3));
    front.with(|server| server.forget_requests());
    let stuck = ask(&Plugin::new(&front), "stuck");
    let causes = stuck.items("causes").iter();
    let sizes: Vec<_> = causes.map(|cause| (cause.text("outlook"), cause.items("objects").len())).collect();
    assert_eq!(sizes, [("Stuck", 2_000), ("Unknown", 3)]);
    assert!(front.with(|server| server.requests().count()) < 200);
}

#[test]
fn x1_provisioning_failure_does_not_explain_a_finalizer() {
    let (front, _) = start(FINALIZERS);
    let why = ask(&Plugin::new(&front), "why pvc/unbound -n shop");
    assert!(!why["causes"].to_string().contains("fast"), "{why:#}");
    assert!(why["notes"].to_string().contains("fast"), "{why:#}");
}

#[test]
fn r14_page_finds_volumes_by_their_claim_reference() {
    let (front, _) = start(
        "pvc/restored @shop
        volume pv/disk shop/restored Retain
        pvc/unbound @shop finalizers=[example.com/hold] deleting",
    );
    let mut plugin = Plugin::new(&front);
    let url = plugin.start_ui();
    let path = "/api/v1/namespaces/shop/persistentvolumeclaims/restored";
    front.with(|server| {
        delete(server, path);
        finalize(server, path);
    });
    eventually("volumeRemains", || get(&url, "/ui/deleted"));
    let page: Value = serde_json::from_str(&get(&url, "/ui/deleted")).unwrap();
    assert_eq!(page["volumes"]["counts"], json!({"claimTerminating": 1, "volumeRemains": 1}));
    assert_eq!(page["volumes"]["items"][0]["retainCommand"], "");
    assert_eq!(page["volumes"]["items"][1]["volume"]["name"], "disk");
}

#[test]
fn r14_page_warns_without_reading_the_past() {
    let (front, _) = start(
        "pvc/doomed @shop finalizers=[example.com/hold] deleting
        volume pv/first shop/doomed
        pvc/retained @shop finalizers=[example.com/hold] deleting
        volume pv/second shop/retained Retain
        pvc/trashed @shop finalizers=[example.com/hold] deleting
        volume pv/third shop/trashed
        patch pv/third {\"metadata\":{\"labels\":{\"gc-daemon/trash\":\"true\"}}}",
    );
    let mut plugin = Plugin::new(&front);
    let page: Value = serde_json::from_str(&get(&plugin.start_ui(), "/ui/deleted")).unwrap();
    let items = page["volumes"]["items"].as_array().unwrap();
    let dooms: Value = items
        .iter()
        .map(|item| json!([item["claim"]["name"], item["isDoomed"], item["isRetained"]]))
        .collect();
    assert_eq!(dooms, json!([["doomed", true, false], ["retained", false, true], ["trashed", false, false]]));
}

#[test]
fn r14_retained_disk_of_an_unknown_driver_is_in_doubt() {
    let (front, _) = start(
        r#"pvc/data @shop finalizers=[example.com/hold] deleting
        volume pv/disk shop/data Retain
        patch pv/disk {"metadata":{"annotations":{"pv.kubernetes.io/provisioned-by":"csi.example.com"}},"spec":{"csi":{"driver":"csi.example.com","volumeHandle":"shop/data"}}}"#,
    );
    let mut plugin = Plugin::new(&front);
    let page: Value = serde_json::from_str(&get(&plugin.start_ui(), "/ui/deleted")).unwrap();
    let item = &page["volumes"]["items"][0];
    assert_eq!(json!([item["isDoomed"], item["hasRetain"], item["isRetained"]]), json!([false, true, false]));
}

#[test]
fn r14_commands_name_only_what_was_asked() {
    let (front, _) = start(
        "cm/first @shop finalizers=[example.com/hold] deleting
        cm/second @shop finalizers=[example.com/hold] deleting
        cm/third @blog finalizers=[example.com/hold] deleting",
    );
    let mut plugin = Plugin::new(&front);
    let url = plugin.start_ui();
    let ask =
        |query: &str| -> Value { serde_json::from_str(&get(&url, &format!("/ui/why?{query}"))).unwrap() };
    let mut commands = String::new();
    for query in ["", "namespace=blog", "apiVersion=v1&kind=ConfigMap&namespace=shop&name=second"] {
        commands += &format!("?{query}\n");
        for row in ask(query)["causes"][0]["rows"].as_array().unwrap() {
            let Some((command, _)) = row.text("command").split_once(" --finalizer") else { continue };
            assert_eq!(row["isRisky"], true, "{command}");
            commands += &format!("  {command}\n");
        }
    }
    expect![[r#"
        ?
          kubectl gc release configmap/third -n blog
          kubectl gc release configmap/first configmap/second -n shop
        ?namespace=blog
          kubectl gc release configmap/third -n blog
        ?apiVersion=v1&kind=ConfigMap&namespace=shop&name=second
          kubectl gc release configmap/second -n shop
    "#]]
    .assert_eq(&commands);
    let gone = ask("apiVersion=v1&kind=ConfigMap&namespace=shop&name=gone");
    assert_eq!(gone["headline"], "configmap/gone -n shop does not exist.");
}
