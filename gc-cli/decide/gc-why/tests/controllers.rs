//! Which workload is the controller of a finalizer, and its state.

use expect_test::expect;
use serde_json::{Value, json};

use crate::cluster::{Cluster, FINALIZER, ago};

const OPERATOR: &str = "Deployment ops/acme-operator";
const POD: &str = "Pod ops/acme-operator-0";

fn lines<const N: usize>(clusters: [Cluster; N]) -> String {
    clusters.map(|it| it.verdict()).map(|(outlook, controller)| format!("{outlook}: {controller}\n")).concat()
}

fn base() -> Cluster {
    Cluster::with_operator(60)
}

fn gone() -> Cluster {
    base().without(OPERATOR).without(POD)
}

fn with_containers(statuses: &Value) -> Cluster {
    let conditions = json!([{"type": "Ready", "status": "False", "lastTransitionTime": ago(60)}]);
    base().put(POD, json!({"status": {"conditions": conditions, "containerStatuses": statuses}}))
}

#[test]
fn x1_each_state_of_a_controller_is_recognized() {
    let pending = json!({"type": "PodScheduled", "status": "False", "message": "0/3 nodes are available"});
    let crash = json!({"waiting": {"reason": "CrashLoopBackOff"}});
    let killed = json!({"terminated": {"reason": "OOMKilled", "exitCode": 137}});
    let pull = json!({"waiting": {"reason": "ImagePullBackOff"}});
    let lease = json!({"spec": {"holderIdentity": "acme-operator-0_1", "renewTime": ago(30)}});
    let found = lines([
        base(),
        gone(),
        base().put(OPERATOR, json!({"spec": {"replicas": 0}})),
        base().put(POD, json!({"status": {"conditions": [pending]}})),
        with_containers(
            &json!([{"name": "manager", "restartCount": 9, "state": crash, "lastState": killed}]),
        ),
        with_containers(&json!([{"name": "manager", "state": pull}])),
        with_containers(
            &json!([{"name": "manager", "ready": true}, {"name": "proxy", "ready": false, "state": pull}]),
        ),
        base().put("Lease ops/1a2b.acme.io", lease),
        base()
            .without("ClusterRole acme-operator")
            .put("ClusterRole other", json!({}))
            .put("Widget shop/a", added_by("acme-operator", 999)),
    ]);
    expect![[r#"
        Unknown: acme-operator, which runs: deployment.apps/acme-operator -n ops is ready
        Stuck: unknown, but it seems to be gone: no controller has a role that names widgets.acme.io, and clusterrolebinding.rbac.authorization.k8s.io/acme-operator is left for the service account ops/acme-operator, which no pod uses
        Stuck: acme-operator, which is scaled to zero: deployment.apps/acme-operator -n ops has 0 replicas
        Stuck: acme-operator, which is unschedulable: pod/acme-operator-0 -n ops is Pending: 0/3 nodes are available
        Stuck: acme-operator, which is crashing: the container manager of pod/acme-operator-0 -n ops is in CrashLoopBackOff (9 restarts, last with OOMKilled and exit code 137)
        Stuck: acme-operator, which is not running: the container manager of pod/acme-operator-0 -n ops cannot start: ImagePullBackOff
        Unknown: acme-operator, which runs: deployment.apps/acme-operator -n ops is ready
        Stuck: acme-operator, which is not running: deployment.apps/acme-operator -n ops is ready, but the Lease ops/1a2b.acme.io was last renewed 30m ago
        Stuck: acme-operator, which lacks the permission: no role lets the service account acme-operator of deployment.apps/acme-operator -n ops update widgets.acme.io, and the ClusterRole acme-operator of clusterrolebinding.rbac.authorization.k8s.io/acme-operator does not exist
    "#]].assert_eq(&found);
}

#[test]
fn x1_controller_of_another_namespace_is_recognized() {
    let with = |container: Value| {
        base().put(OPERATOR, json!({"spec": {"template": {"spec": {"containers": [container]}}}}))
    };
    let own = json!({"fieldRef": {"fieldPath": "metadata.namespace"}});
    let subjects = json!([{"kind": "ServiceAccount", "name": "acme-operator"}]);
    let binding = json!({"roleRef": {"kind": "ClusterRole", "name": "acme-operator"}, "subjects": subjects});
    let found = lines([
        with(json!({"env": [{"name": "WATCH_NAMESPACE", "valueFrom": own}]})),
        with(json!({"env": [{"name": "WATCH_NAMESPACE", "value": "ops,shop"}]})),
        with(json!({"env": [{"name": "WATCH_NAMESPACE", "value": ""}]})),
        with(json!({"command": ["kopf", "run", "--namespace", "ops"]})),
        // For other programs, this is where they run.
        with(json!({"args": ["--namespace=ops"]})),
        base().without("ClusterRoleBinding acme-operator").put("RoleBinding ops/acme", binding),
    ]);
    expect![[r#"
        Stuck: acme-operator, which serves another namespace: the variable WATCH_NAMESPACE of deployment.apps/acme-operator -n ops limits it to ops
        Unknown: acme-operator, which runs: deployment.apps/acme-operator -n ops is ready
        Unknown: acme-operator, which runs: deployment.apps/acme-operator -n ops is ready
        Stuck: acme-operator, which serves another namespace: the flag --namespace of deployment.apps/acme-operator -n ops limits it to ops
        Unknown: acme-operator, which runs: deployment.apps/acme-operator -n ops is ready
        Stuck: unknown, but it seems to be gone: no copy of it serves this namespace; deployment.apps/acme-operator -n ops may update widgets.acme.io only in ops
    "#]].assert_eq(&found);
}

#[test]
fn x1_siblings_and_administrators_are_no_controllers() {
    let everything = json!([{"apiGroups": ["*"], "resources": ["*"], "verbs": ["*"]}]);
    let widgets = json!([{"apiGroups": ["acme.io"], "resources": ["widgets"], "verbs": ["patch"]}]);
    let fields = json!({"f:metadata": {"f:finalizers": {format!("v:{FINALIZER:?}"): {}}}});
    let by_helm =
        json!({"metadata": {"managedFields": [{"manager": "helm", "time": ago(1), "fieldsV1": fields}]}});
    let found = lines([
        gone().workload("acme-webhook", &widgets),
        gone().workload("acme-cainjector", &json!([])),
        gone().workload("argocd-application-controller", &everything),
        gone().workload("helm", &everything).put("Widget shop/a", by_helm),
        // The pod belongs to a kind of workload that is not listed.
        base().without(OPERATOR),
    ]);
    expect![[r#"
        Stuck: unknown, but it seems to be gone: no controller has a role that names widgets.acme.io, and clusterrolebinding.rbac.authorization.k8s.io/acme-operator is left for the service account ops/acme-operator, which no pod uses
        Stuck: unknown, but it seems to be gone: no controller has a role that names widgets.acme.io, and clusterrolebinding.rbac.authorization.k8s.io/acme-operator is left for the service account ops/acme-operator, which no pod uses
        Stuck: unknown, but it seems to be gone: no controller has a role that names widgets.acme.io, and clusterrolebinding.rbac.authorization.k8s.io/acme-operator is left for the service account ops/acme-operator, which no pod uses
        Stuck: unknown, but it seems to be gone: no controller has a role that names widgets.acme.io, and clusterrolebinding.rbac.authorization.k8s.io/acme-operator is left for the service account ops/acme-operator, which no pod uses
        Unknown: unknown; no controller has a role that names widgets.acme.io, but pod/acme-operator-0 -n ops may update the object
    "#]].assert_eq(&found);
}

#[test]
fn x1_what_may_not_be_read_is_not_gone() {
    let may_not_read = |resource| Cluster { forbidden: vec![resource], ..gone() };
    let found =
        lines([may_not_read("deployments.apps"), may_not_read("clusterroles.rbac.authorization.k8s.io")]);
    expect![[r#"
        Unknown: unknown; you may not read the workloads of all namespaces, and nothing shows who has added the finalizer
        Unknown: unknown; nothing shows who has added the finalizer, and no workload was found for it
    "#]].assert_eq(&found);
}

#[test]
fn x1_broken_copy_of_a_controller_is_named() {
    let rules =
        json!([{"apiGroups": ["acme.io"], "resources": ["widgets", "widgets/status"], "verbs": ["update"]}]);
    let template = json!({"spec": {"containers": [{"image": "a.io/acme-operator:1"}]}});
    let copies = base()
        .workload("blue-acme-operator", &rules)
        .put("Deployment ops/blue-acme-operator", json!({"spec": {"replicas": 0, "template": template}}));
    let labelled =
        copies.clone().put("Widget shop/a", json!({"metadata": {"labels": {"acme.io/shard": "blue"}}}));
    let answer = copies.why("Widget shop/a");
    assert!(!answer.contains("gc release") && !answer.contains("kubectl scale"), "{answer}");
    expect![[r#"
        Unknown: probably acme-operator, which runs: deployment.apps/acme-operator -n ops is ready; but another copy is scaled to zero: deployment.apps/blue-acme-operator -n ops has 0 replicas
        Stuck: blue-acme-operator, which is scaled to zero: deployment.apps/blue-acme-operator -n ops has 0 replicas
    "#]].assert_eq(&lines([copies, labelled]));
}

#[test]
fn x1_operator_of_another_group_lacks_no_permission() {
    let caches = json!([{"apiGroups": ["cache.acme.io"], "resources": ["caches"], "verbs": ["update"]}]);
    assert!(gone().workload("acme-cache-operator", &caches).verdict().1.contains("seems to be gone"));
}

fn added_by(manager: &str, minutes: i64) -> Value {
    let fields = json!({"f:metadata": {"f:finalizers": {format!("v:{FINALIZER:?}"): {}}}});
    json!({"metadata": {"managedFields": [{"manager": manager, "time": ago(minutes), "fieldsV1": fields}]}})
}

#[test]
fn x1_client_without_a_name_is_no_evidence() {
    let cluster = gone().workload("unknown", &json!([])).put("Widget shop/a", added_by("unknown", 999));
    assert!(cluster.verdict().1.contains("seems to be gone"), "{}", cluster.verdict().1);
    let unread = Cluster { forbidden: vec!["deployments.apps"], ..cluster };
    assert!(unread.verdict().1.ends_with("nothing shows who has added the finalizer"));
}

#[test]
fn x1_objects_share_the_search_through_all_workloads() {
    let [few, many] = [10, 100].map(|count| {
        let mut cluster = base();
        for number in 0..count {
            cluster = cluster.workload(&format!("shop-{number}"), &json!([]));
        }
        let ids = (0..count)
            .map(|number| gc_api::ObjectId::new("acme.io/v1", "Widget", "shop", &format!("w{number}"), ""));
        let ids = Vec::from_iter(ids);
        let allocations = allocation_counter::measure(|| {
            let (_, names) = cluster.gather(|facts| {
                let controllers = ids.iter().map(|id| gc_why::find_controller(facts, FINALIZER, id));
                Vec::from_iter(controllers.map(|it| it.name().map(String::from)))
            });
            assert!(names.iter().all(|name| name.as_deref() == Some("acme-operator")), "{names:?}");
        });
        allocations.count_total
    });
    assert!(many <= 12 * few, "{few} and {many} allocations");
}

#[test]
fn x1_controller_that_writes_is_not_gone() {
    let cluster =
        Cluster::default().put("ClusterRole other", json!({})).put("Widget shop/a", added_by("kopf", 1));
    let id = gc_api::ObjectId::of(&cluster.objects[1]);
    let describe = |cluster: &Cluster| {
        cluster.gather(|facts| gc_why::find_controller(facts, FINALIZER, &id)).1.describe()
    };
    expect!["unknown; no controller has a role that names widgets.acme.io, but kopf has written to the object 60s ago"].assert_eq(&describe(&cluster));
    assert!(describe(&cluster.put("Widget shop/a", added_by("kopf", 999))).contains("seems to be gone"));
}

#[test]
fn x1_controller_that_reports_events_is_not_gone() {
    let controller = |source: &str, minutes: i64| {
        let event = json!({
            "involvedObject": {"kind": "Widget", "name": "a"}, "source": {"component": source},
            "type": "Normal", "reason": "Deleting", "message": "deleting the bucket", "lastTimestamp": ago(minutes),
        });
        gone().put("Event shop/a.1", event).verdict().1
    };
    let recent = controller("widget-controller", 0);
    assert!(recent.starts_with("unknown; "), "{recent}");
    assert!(
        recent.ends_with("but widget-controller has reported an event about the object 0s ago"),
        "{recent}"
    );
    assert!(controller("widget-controller", 30).contains("seems to be gone"));
    assert!(controller("garbage-collector-controller", 0).contains("seems to be gone"));
}

#[test]
fn x1_guess_gets_no_diagnosis_and_no_change() {
    let everything = json!([{"apiGroups": ["*"], "resources": ["*"], "verbs": ["*"]}]);
    let widgets = json!([{"apiGroups": ["acme.io"], "resources": ["widgets"], "verbs": ["patch"]}]);
    let gadgets = json!([{"apiGroups": ["acme.io"], "resources": ["gadgets"], "verbs": ["patch"]}]);
    let lease = json!({"spec": {"holderIdentity": "acme-gadget-operator-0_1", "renewTime": ago(0)}});
    let as_editor = json!({"roleRef": {"name": "edit"}});
    let guesses = [
        gone().workload("acme-ci-controller", &everything),
        gone().workload("acme-ci-controller", &json!([])),
        gone().workload("acme-backup", &widgets),
        gone()
            .workload("acme-ci-controller", &everything)
            .put("ClusterRole edit", json!({"rules": widgets}))
            .put("ClusterRoleBinding acme-ci-controller", as_editor),
        // The operator of another kind of the same API group.
        gone().workload("acme-gadget-operator", &gadgets).put("Lease ops/1a2b.acme.io", lease),
        // Two programs fit equally well.
        gone().workload("acme-dns-operator", &widgets).workload("acme-mail-operator", &widgets),
        // Another program has added the finalizer.
        base().put("Widget shop/a", added_by("billing", 999)),
    ];
    for mut cluster in guesses {
        cluster.log = vec!["ERROR cannot poll: 401 Unauthorized".into(); 5];
        let cause = &cluster.json("Widget shop/a")["causes"][0];
        assert!(
            cause["controllerState"] == "Unknown" && cause["candidate"].is_string() && cause["log"].is_null(),
            "{cause}"
        );
        let mut commands = cause["commands"].as_array().unwrap().iter().map(|it| it.as_str().unwrap());
        assert!(
            commands.all(|it| it.starts_with("kubectl logs ") || it.contains("widget.acme.io/a")),
            "{cause}"
        );
    }
}

#[test]
fn x1_operator_of_the_same_company_needs_its_own_word() {
    let rules =
        json!([{"apiGroups": ["", "acme.io"], "resources": ["secrets", "gadgets"], "verbs": ["update"]}]);
    let metadata = json!({"deletionTimestamp": ago(60), "finalizers": ["acme.io/registration"]});
    let silent = Cluster::default()
        .workload("acme-dns-operator", &rules)
        .put("Namespace shop", json!({}))
        .put("Secret shop/token", json!({"metadata": metadata}));
    let speaking = Cluster { log: vec!["ERROR cannot unregister shop/token".into()], ..silent.clone() };
    let states =
        [silent, speaking].map(|it| it.json("Secret shop/token")["causes"][0]["controllerState"].clone());
    assert_eq!(states, ["Unknown", "Healthy"]);
}
