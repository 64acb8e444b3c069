//! Tests of `gc_core::explain` that need no API server, mostly of how it judges a controller's health.
#![expect(deprecated, reason = "released programs use ControllerEvidence")]

use expect_test::expect;
use gc_core::api::{ApiResource, MetaRef};
use gc_core::explain::{
    Cause, ControllerEvidence, Health, Inventory, LeaseStatus, ObjectHistory, Outlook, age,
};
use gc_graph::{SourceId, Uid};
use gc_tests::sim::Timestamp;
use serde_json::json;

const NOW: &str = "2026-01-02T12:00:00Z";

fn seconds(time: &str) -> i64 {
    time.parse::<Timestamp>().unwrap().as_second()
}

fn evidence() -> ControllerEvidence {
    ControllerEvidence { now_s: seconds(NOW), ..ControllerEvidence::default() }
}

/// Builds the history of a terminating object. The field manager `writer` added `finalizer`. `written` is the time of
/// day of that manager's last update, on the same date as `NOW`.
fn object(finalizer: &str, writer: &str, written: &str) -> ObjectHistory {
    let finalizers = json!({format!("v:{finalizer:?}"): {}});
    ObjectHistory::new(&json!({
        "metadata": {
            "deletionTimestamp": "2026-01-02T11:00:30Z", "deletionGracePeriodSeconds": 30,
            "managedFields": [
                {"manager": writer, "time": "2026-01-01T00:00:00Z", "fieldsV1": {"f:metadata": {"f:finalizers": finalizers}}},
                {"manager": writer, "time": format!("2026-01-02T{written}Z"), "fieldsV1": {"f:status": {}}},
                {"manager": "other", "time": NOW},
            ],
        },
        "status": {"conditions": [
            {"type": "Ready", "message": "old", "lastTransitionTime": "2026-01-01T00:00:00Z"},
            {"type": "Deleting", "message": "bucket not empty", "lastTransitionTime": "2026-01-02T11:30:00Z"},
        ]},
    }))
}

#[test]
fn x1_controller_with_recent_writes_counts_as_running() {
    let working = evidence().health("example.com/x", &object("example.com/x", "operator", "11:59:30"));
    assert_eq!(working, Health::Working("operator changed the object 30s ago".into()));
    for (finalizer, written) in
        [("example.com/x", "11:50:00"), ("example.com/x", "10:59:59"), ("example.com/y", "11:59:30")]
    {
        let health = evidence().health("example.com/x", &object(finalizer, "operator", written));
        assert_eq!(health.outlook(), Outlook::Unknown, "{finalizer} {written}");
    }
    // A write in the second of the deletion may have come before it.
    let soon = ControllerEvidence { now_s: seconds("2026-01-02T11:00:10Z"), ..evidence() };
    let health = soon.health("example.com/x", &object("example.com/x", "operator", "11:00:00"));
    assert_eq!(health.outlook(), Outlook::Unknown);
}

#[test]
fn x1_history_has_the_deletion_and_new_messages() {
    let history = object("example.com/x", "operator", "11:59:30");
    assert_eq!(history.deleted_s, Some(seconds("2026-01-02T11:00:00Z")));
    assert_eq!(history.messages, ["Deleting: bucket not empty"]);
    assert_eq!(
        ObjectHistory::new(&json!({"metadata": {"managedFields": 7}, "status": []})),
        ObjectHistory::default()
    );
}

#[test]
fn x1_leases_and_pods_show_whether_a_controller_runs() {
    let lease = |holder: &str, age_s: i64| LeaseStatus {
        name: "kube-system/kube-controller-manager".into(),
        holder: holder.into(),
        renewed_s: Some(evidence().now_s - age_s),
    };
    let mut found = String::new();
    for leases in [vec![], vec![lease("a", 10)], vec![lease("a", 300)], vec![lease("", 10)]] {
        let health = ControllerEvidence { leases, ..evidence() }
            .health("foregroundDeletion", &ObjectHistory::default());
        found += &format!("{health:?}\n");
    }
    for pods in [
        None,
        Some(vec![]),
        Some(vec!["a/my-keda-operator-7d9f".into()]),
        Some(vec!["a/keda-operators".into()]),
    ] {
        let health =
            ControllerEvidence { pods, ..evidence() }.health("finalizer.keda.sh", &ObjectHistory::default());
        found += &format!("{health:?}\n");
    }
    let leases = vec![LeaseStatus { name: "a/keda-operator".into(), ..lease("a", 300) }];
    let without_pods = ControllerEvidence { leases, ..evidence() };
    for finalizer in ["finalizer.keda.sh", "customresourcecleanup.apiextensions.k8s.io"] {
        found += &format!("{:?}\n", without_pods.health(finalizer, &ObjectHistory::default()));
    }
    expect![[r#"
        Unknown("no Lease kube-system/kube-controller-manager or kube-system/gc-daemon was found")
        Running("a holds the Lease kube-system/kube-controller-manager")
        Stopped("the Lease kube-system/kube-controller-manager was last renewed 5m ago")
        Stopped("nobody holds the Lease kube-system/kube-controller-manager")
        Unknown("the pods cannot be listed")
        Missing("no pod or Lease has keda-operator in its name")
        Running("there is a pod a/my-keda-operator-7d9f")
        Missing("no pod or Lease has keda-operator in its name")
        Unknown("the pods cannot be listed")
        Running("the API server answers")
    "#]]
    .assert_eq(&found);
}

#[test]
fn x1_contradictory_evidence_does_not_count_as_running() {
    let leases = [
        ("kube-system/kube-controller-manager", 10),
        ("kube-system/gc-daemon", 259_200),
        ("a/keda-operator", 259_200),
    ];
    let lease = |(name, age_s): (&str, i64)| LeaseStatus {
        name: name.into(),
        holder: "a".into(),
        renewed_s: Some(evidence().now_s - age_s),
    };
    let pods = Some(vec!["a/keda-operator-7d9f".into()]);
    let evidence = ControllerEvidence { leases: leases.map(lease).into(), pods, ..evidence() };
    let health = ["foregroundDeletion", "finalizer.keda.sh"]
        .map(|finalizer| format!("{:?}\n", evidence.health(finalizer, &ObjectHistory::default())));
    expect![[r#"
        Unknown("a holds the Lease kube-system/kube-controller-manager, but the Lease kube-system/gc-daemon was last renewed 3d ago")
        Unknown("there is a pod a/keda-operator-7d9f, but the Lease a/keda-operator was last renewed 3d ago")
    "#]].assert_eq(&health.concat());
}

/// A Lease without a holder must not hide a held Lease of the same name in another namespace. Otherwise any tenant
/// could make a controller look stopped by creating a Lease that is named after it.
#[test]
fn x1_released_lease_does_not_hide_a_held_lease() {
    let lease = |(name, holder, age_s): (&str, &str, i64)| LeaseStatus {
        name: name.into(),
        holder: holder.into(),
        renewed_s: Some(evidence().now_s - age_s),
    };
    let leases = [("hostile/keda-operator", "", -86_400), ("keda/keda-operator", "a", 10)].map(lease).into();
    let evidence = ControllerEvidence { leases, pods: Some(vec![]), ..evidence() };
    let health = evidence.health("finalizer.keda.sh", &ObjectHistory::default());
    assert_eq!(health, Health::Running("a holds the Lease keda/keda-operator".into()));
}

#[test]
fn x3_ages_are_formatted_like_in_kubectl() {
    let ages =
        [0, 119, 120, 150, 600, 10_799, 10_800, 12_000, 172_799, 172_800, 180_000, 691_200, 63_072_000];
    let ages: Vec<String> = ages.into_iter().map(age).collect();
    assert_eq!(ages.join(" "), "0s 119s 2m 2m30s 10m 179m 3h 3h20m 47h 2d 2d2h 8d 2y");
}

/// An inventory without objects, and the source of each kind.
fn inventory<const N: usize>(kinds: [&str; N]) -> (Inventory, [SourceId; N]) {
    let mut inventory = Inventory::default();
    let sources = kinds.map(|kind| {
        let resource = ApiResource { version: "v1".into(), kind: kind.into(), ..ApiResource::default() };
        inventory.add_resource(&resource).unwrap()
    });
    (inventory, sources)
}

/// Lists run in parallel, so either resource can report the object first.
#[test]
fn x2_openshift_projects_do_not_replace_namespaces() {
    for order in [[0, 0, 1], [1, 0, 1], [1, 1, 0]] {
        let (mut inventory, sources) = inventory(["Namespace", "Project"]);
        for (at, finalizer) in order.into_iter().zip(["0", "1", "2"]) {
            let meta = MetaRef { name: "shop", uid: "ns", finalizers: &[finalizer], ..MetaRef::default() };
            inventory.observe(sources[at], &meta);
        }
        let (uid, last) = (Uid::new("ns"), order.iter().rposition(|at| *at == 0).unwrap());
        assert_eq!(inventory.graph().get(&uid).unwrap().kind(), "Namespace", "{order:?}");
        assert_eq!(inventory.finalizers(&uid), [last.to_string()], "{order:?}");
    }
}

/// The object is not a real CRD, because it is in another API group.
#[test]
fn x1_object_with_foreign_finalizer_needs_no_lists() {
    let (mut inventory, [source]) = inventory(["CustomResourceDefinition"]);
    let finalizers = &["example.com/hold"];
    inventory.observe(source, &MetaRef { uid: "u", being_deleted: true, finalizers, ..MetaRef::default() });
    assert_eq!(inventory.scopes(&Uid::new("u")), []);
}

#[test]
fn x1_all_contents_of_a_namespace_are_searched() {
    let (mut inventory, [namespaces, configmaps, pods]) = inventory(["Namespace", "ConfigMap", "Pod"]);
    let namespace = MetaRef { name: "shop", uid: "ns", being_deleted: true, ..MetaRef::default() };
    inventory.observe(namespaces, &namespace);
    for number in 0..10_001 {
        let uid = number.to_string();
        inventory.observe(configmaps, &MetaRef { namespace: "shop", uid: &uid, ..MetaRef::default() });
    }
    let finalizers = ["example.com/hold"];
    let pod = MetaRef { namespace: "shop", uid: "pod", finalizers: &finalizers, ..namespace };
    inventory.observe(pods, &pod);
    let causes = inventory.causes(&[Uid::new("ns")]);
    assert!(causes.iter().any(|it| it.cause == Cause::Finalizer("example.com/hold".into())));
}

#[test]
fn x1d_progress_counts_for_two_minutes() {
    use Outlook::{InProgress, Stuck, Unknown, Waiting};
    let working =
        evidence().health("example.com/x", &object("example.com/x", "operator", "11:59:30")).outlook();
    for (causes, last_gone_seconds, expected) in [
        ([working, Unknown], Some(120), InProgress),
        ([working, Unknown], Some(121), Unknown),
        ([working, InProgress], None, Waiting),
        ([working, Stuck], Some(0), Stuck),
    ] {
        assert_eq!(Outlook::of_deletion(causes.into_iter(), last_gone_seconds), expected);
    }
}
