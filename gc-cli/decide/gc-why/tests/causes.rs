//! Webhooks, drains, and the commands in the advice.

use expect_test::expect;
use serde_json::{Value, json};

use crate::cluster::{Cluster, FINALIZER, ago};

/// A finished pod, and a webhook for its deletion whose Service does not exist. `fields` changes the webhook.
fn with_webhook(fields: &Value) -> Cluster {
    let rules =
        json!([{"operations": ["DELETE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"]}]);
    let mut webhook = json!({"name": "check.a.io", "rules": rules, "clientConfig": {"service": {"namespace": "ops", "name": "hook"}}});
    fields.as_object().unwrap().iter().for_each(|(key, value)| webhook[key] = value.clone());
    Cluster::default()
        .put("Namespace shop", json!({"metadata": {"labels": {"tier": "test"}}}))
        .put(
            "Pod shop/a",
            json!({"metadata": {"deletionTimestamp": ago(60)}, "status": {"phase": "Succeeded"}}),
        )
        .put("ValidatingWebhookConfiguration check", json!({"webhooks": [webhook]}))
}

#[test]
fn x1_webhook_is_found_by_its_rules() {
    expect![[r#"
        pod/a has been terminating for 60m and is stuck. It needs manual action.

        A webhook that is down refuses the deletion of pod/a
          Reason      the webhook check.a.io of validatingwebhookconfiguration.admissionregistration.k8s.io/check must approve each DELETE
          Served by   service/hook -n ops does not exist
          Destroys    other deletions that wait for this webhook finish too; to see their data:
                        kubectl gc stuck
          Fix         install the program behind the webhook again
                      if it was uninstalled on purpose, delete its configuration; nothing checks or changes these objects any more then:
                        kubectl delete validatingwebhookconfiguration.admissionregistration.k8s.io/check
    "#]].assert_eq(&with_webhook(&json!({})).why("Pod shop/a"));
    let rule = |operation, resource| json!({"rules": [{"operations": [operation], "apiGroups": ["*"], "resources": [resource]}]});
    let tier = |operator| json!({"namespaceSelector": {"matchExpressions": [{"key": "tier", "operator": operator, "values": ["test"]}]}});
    for (fields, is_cause) in [
        (rule("*", "*"), true),
        (rule("DELETE", "*/*"), true),
        (rule("CREATE", "pods"), false),
        (rule("DELETE", "pods/status"), false),
        (tier("In"), true),
        (tier("NotIn"), false),
        (json!({"objectSelector": {"matchLabels": {"a": "b"}}}), false),
        (json!({"failurePolicy": "Ignore"}), false),
    ] {
        assert_eq!(with_webhook(&fields).why("Pod shop/a").contains("webhook"), is_cause, "{fields}");
    }
    let conditional = with_webhook(&json!({"matchConditions": [{"expression": "false"}]})).why("Pod shop/a");
    assert!(conditional.contains("probably") && !conditional.contains("and is stuck"), "{conditional}");
    let unread = Cluster { forbidden: vec!["services"], ..with_webhook(&json!({})) }.why("Pod shop/a");
    assert!(!unread.contains("does not exist") && !unread.contains("have not stopped"), "{unread}");
}

#[test]
fn x1d_budget_is_stuck_only_if_it_stays_closed() {
    let why = |expected: i64, closed_minutes: i64| {
        let closed = json!({"type": "DisruptionAllowed", "status": "False", "lastTransitionTime": ago(closed_minutes)});
        let status = json!({"currentHealthy": 1, "desiredHealthy": 1, "expectedPods": expected, "conditions": [closed]});
        Cluster::default()
            .workload("karpenter", &json!([{"apiGroups": [""], "resources": ["nodes"], "verbs": ["patch"]}]))
            .put("Node n", json!({"metadata": {"deletionTimestamp": ago(60), "finalizers": ["karpenter.sh/termination"]}}))
            .put("Pod shop/web", json!({"spec": {"nodeName": "n"}}))
            .put("PodDisruptionBudget shop/web", json!({"spec": {"selector": {}}, "status": status}))
            .why("Node n")
    };
    for (text, is_stuck) in [(why(1, 1), true), (why(2, 1), false), (why(2, 30), true)] {
        assert!(text.contains("poddisruptionbudget.policy/web -n shop stops the drain of node/n"), "{text}");
        assert_eq!(text.contains("and is stuck"), is_stuck, "{text}");
    }
}

#[test]
fn x3_text_from_the_cluster_stays_text() {
    let name = "Widget shop/a'; $(reboot)";
    let condition = json!({"type": "Ready", "status": "False", "message": "failed\n  Fix \u{1b}[31m"});
    let fields = json!({"metadata": {"deletionTimestamp": ago(60), "finalizers": [FINALIZER]}, "status": {"conditions": [condition]}});
    let text = Cluster::with_operator(60).put(name, fields).why(name);
    assert!(text.contains(r"kubectl gc release 'widget.acme.io/a'\''; $(reboot)' -n shop"), "{text}");
    assert!(text.contains(r"Ready=False: failed Fix \u{1b}[31m"), "{text}");
}

#[test]
fn d11_garbage_that_keeps_changing_gets_a_command() {
    let event = json!({
        "type": "Warning", "reason": "DeleteConflicts", "source": {"component": "garbage-collector-controller"},
        "involvedObject": {"kind": "Widget", "name": "a"}, "lastTimestamp": ago(1), "message": "it changes",
    });
    let cluster = Cluster { is_garbage: true, ..Cluster::default() }
        .put("Widget shop/a", json!({"metadata": {"finalizers": ["orphan"]}}))
        .put("Event shop/conflicts", event);
    expect![[r#"
        widget.acme.io/a is not being deleted. It has no owners, so it stays until it is deleted.

        Changing too often for gc-daemon to delete: widget.acme.io/a
          Event   DeleteConflicts: it changes (60s ago)
          Fix     delete it yourself; kubectl does not mind the changes:
                    kubectl delete --cascade=orphan widget.acme.io/a -n shop
    "#]]
    .assert_eq(&cluster.why("Widget shop/a"));
    let adopted = Cluster { is_garbage: false, ..cluster };
    assert!(!adopted.why("Widget shop/a").contains("delete it yourself"));
}

#[test]
fn x1_every_failed_dry_run_is_a_cause() {
    let first_cause = |code: u16, message: &'static str| {
        let cluster = Cluster { update_error: Some((code, message)), ..Cluster::with_operator(60) };
        cluster.json("Widget shop/a")["causes"][0]["cause"].clone()
    };
    for (code, message) in [
        (404, r#"namespaces "shop" not found"#),
        (403, r#"widgets.acme.io "a" is forbidden: exceeded quota"#),
        (500, "etcdserver: mvcc: database space exceeded"),
    ] {
        assert_eq!(first_cause(code, message), "UpdateRefused", "{message}");
    }
    for (code, message) in [
        (404, r#"widgets.acme.io "a" not found"#),
        (403, r#"a is forbidden: User "u" cannot patch resource "widgets" in API group "acme.io""#),
        (429, "too many requests"),
    ] {
        assert_eq!(first_cause(code, message), "Finalizer", "{message}");
    }
}

#[test]
fn o4_dependent_of_a_recorded_owner_is_no_garbage() {
    let why = |record: &str| {
        let owner = json!({"apiVersion": "batch/v1", "kind": "Job", "name": "j", "uid": "u1"});
        let lease = json!({"metadata": {"annotations": {"gc-daemon/orphaned-owners": record}}});
        Cluster { is_garbage: true, ..Cluster::default() }
            .put("Widget shop/a", json!({"metadata": {"ownerReferences": [owner]}}))
            .put("Lease kube-system/gc-daemon-orphans", lease)
            .why("Widget shop/a")
    };
    assert!(why(r#"{"shop":["u1"]}"#).contains("gc-daemon keeps it"));
    assert!(!why(r#"{"shop":["u2"],"other":["u1"]}"#).contains("gc-daemon keeps it"));
}

#[test]
fn d19_returning_garbage_shows_the_earlier_event() {
    let event = json!({
        "type": "Warning", "reason": "GarbageReturns", "lastTimestamp": ago(1), "message": "it waits",
        "involvedObject": {"kind": "Widget", "name": "a", "uid": "earlier"},
    });
    let cluster = Cluster { is_garbage: true, ..Cluster::default() }
        .put("Widget shop/a", json!({}))
        .put("Event shop/returns", event);
    assert!(cluster.why("Widget shop/a").contains("GarbageReturns: it waits"));
}

/// The Widget `a` has waited for the pod `work` for five minutes. The pod got its reference so many minutes ago.
fn with_blocking_pod(reference_minutes: i64) -> Cluster {
    let reference = json!({
        "apiVersion": "acme.io/v1", "kind": "Widget", "name": "a", "uid": "uid-Widget-a", "blockOwnerDeletion": true,
    });
    let writer =
        json!({"time": ago(reference_minutes), "fieldsV1": {"f:metadata": {"f:ownerReferences": {}}}});
    let pod = json!({
        "metadata": {"creationTimestamp": ago(60), "ownerReferences": [reference], "managedFields": [writer]},
        "spec": {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]},
    });
    Cluster { is_garbage: true, blocker: Some("Pod shop/work"), ..Cluster::default() }
        .put("Namespace shop", json!({}))
        .put("Widget shop/a", terminating("foregroundDeletion"))
        .put("Pod shop/work", pod)
}

fn terminating(finalizer: &str) -> Value {
    json!({"metadata": {"deletionTimestamp": ago(5), "finalizers": [finalizer]}})
}

#[test]
fn x1_adopted_user_of_terminating_claim_is_stuck() {
    let claim = terminating("kubernetes.io/pvc-protection");
    let late = with_blocking_pod(2).put("PersistentVolumeClaim shop/data", claim.clone());
    expect![[r#"
        widget.acme.io/a has been terminating for 5m and is stuck. It needs manual action.

        pod/work will not be deleted, and keeps persistentvolumeclaim/data in use
          Holds      widget.acme.io/a
          Reason     the pod seems to have become a dependent after the deletion of widget.acme.io/a; the garbage collector looks at it only when another dependent goes, the owner changes or the collector restarts, and the claim waits for the pod
          Destroys   when the pod is gone: the claim's volume and its data, unless the volume's reclaim policy is Retain
          Fix        once its work is done, delete the pod; the claim then goes too:
                       kubectl delete pod/work -n shop
    "#]].assert_eq(&late.why("Widget shop/a"));
    let of_pod = late.why("Pod shop/work");
    assert!(of_pod.contains("will not be deleted") && !of_pod.contains("should be deleted"), "{of_pod}");

    let in_backlog = with_blocking_pod(60).put("PersistentVolumeClaim shop/data", claim);
    let with_living_claim = with_blocking_pod(2).put("PersistentVolumeClaim shop/data", json!({}));
    for cluster in [in_backlog, with_living_claim] {
        assert!(!cluster.why("Widget shop/a").contains("will not be deleted"));
    }
}

#[test]
fn o4_refused_dependent_of_a_recorded_owner_stays() {
    let record = json!({"gc-daemon/orphaned-owners": r#"{"shop":["uid-Widget-a"]}"#});
    let mut cluster = with_blocking_pod(60)
        .put("Lease kube-system/gc-daemon-orphans", json!({"metadata": {"annotations": record}}));
    cluster.update_error =
        Some((422, "ValidatingAdmissionPolicy 'frozen' with binding 'frozen' denied request"));
    assert!(cluster.why("Widget shop/a").contains("The owner reference cannot be removed from pod/work"));

    let mut cluster = cluster.without("Widget shop/a");
    expect![[r#"
        pod/work stays. An owner was deleted with Orphan, so gc-daemon keeps it, and tries to remove the reference until that works. The built-in garbage collector would delete it.

        The owner reference cannot be removed from pod/work, because every change is refused
          Reason   ValidatingAdmissionPolicy 'frozen' with binding 'frozen' denied request
          Fix      if the policy need not protect the object that it refuses, exclude that one object; without the whole policy, all deletions that it holds back would finish:
                     kubectl edit validatingadmissionpolicybinding frozen
    "#]].assert_eq(&cluster.why("Pod shop/work"));

    cluster.forbidden.push("leases.coordination.k8s.io");
    assert!(cluster.why("Pod shop/work").contains("deleted with Orphan, it stays"));
}

fn blocking_reference(widget: &str) -> Value {
    let uid = format!("uid-Widget-{widget}");
    json!({"apiVersion": "acme.io/v1", "kind": "Widget", "name": widget, "uid": uid, "blockOwnerDeletion": true})
}

/// Adds recorded owners `w0`, `w1` and so on to a late pod. Each waits for a refused pod of the same name.
fn with_recorded_owners(count: i64) -> Cluster {
    let mut cluster = with_blocking_pod(2)
        .put("PersistentVolumeClaim shop/data", terminating("kubernetes.io/pvc-protection"));
    cluster.update_error =
        Some((422, "ValidatingAdmissionPolicy 'frozen' with binding 'frozen' denied request"));
    let mut uids = Vec::new();
    for index in 0..count {
        let name = format!("w{index}");
        let owner = json!({"deletionTimestamp": ago(20 + index), "finalizers": ["foregroundDeletion"]});
        let pod = json!({"ownerReferences": [blocking_reference(&name)]});
        cluster = cluster
            .put(&format!("Widget shop/{name}"), json!({"metadata": owner}))
            .put(&format!("Pod shop/{name}"), json!({"metadata": pod}));
        uids.push(format!("uid-Widget-{name}"));
    }
    let record = json!({"gc-daemon/orphaned-owners": json!({"shop": uids}).to_string()});
    cluster.put("Lease kube-system/gc-daemon-orphans", json!({"metadata": {"annotations": record}}))
}

#[test]
fn x1_each_finding_has_its_own_owner_and_age() {
    let sibling = json!({"metadata": {"ownerReferences": [blocking_reference("w0")]}});
    let text = with_recorded_owners(4).put("Pod shop/sibling", sibling).stuck();
    let lines = text.split_inclusive('\n').filter(|it| it.starts_with("Stuck") || it.contains("Holds"));
    expect![[r#"
        Stuck, 23m: The owner reference cannot be removed from pod/w3 -n shop, because every change is refused
          Holds    widget.acme.io/w3 -n shop
        Stuck, 22m: The owner reference cannot be removed from pod/w2 -n shop, because every change is refused
          Holds    widget.acme.io/w2 -n shop
        Stuck, 21m: The owner reference cannot be removed from pod/w1 -n shop, because every change is refused
          Holds    widget.acme.io/w1 -n shop
        Stuck, 20m: The owner reference cannot be removed from pod/sibling -n shop, pod/w0 -n shop, because every change is refused
          Holds    widget.acme.io/w0 -n shop
        Stuck, 5m: pod/work -n shop will not be deleted, and keeps persistentvolumeclaim/data -n shop in use
          Holds      widget.acme.io/a -n shop
    "#]].assert_eq(&lines.collect::<String>());
}

#[test]
fn x1_unread_dependents_are_counted() {
    let text = with_recorded_owners(40).stuck();
    expect![[r#"
        Unclear: Not deleted yet: pod/w1 -n shop, pod/w10 -n shop, pod/w11 -n shop and 29 more
          Holds   widget.acme.io/w1 -n shop
                  widget.acme.io/w10 -n shop, widget.acme.io/w11 -n shop, widget.acme.io/w12 -n shop and 28 more
          Read    none of these objects, so their cause is unknown; ask why about one"#]].assert_eq(text.rsplit("\n\n").nth(1).unwrap());
}

#[test]
fn o4_background_is_offered_only_if_dependents_stay() {
    let cluster = Cluster { blocker: Some("Pod shop/w0"), ..with_recorded_owners(1) };
    expect![[r#"
        widget.acme.io/w0 has been terminating for 20m and is stuck. It needs manual action.

        The owner reference cannot be removed from pod/w0, because every change is refused
          Holds    widget.acme.io/w0
          Reason   ValidatingAdmissionPolicy 'frozen' with binding 'frozen' denied request
          Fix      if the policy need not protect the object that it refuses, exclude that one object; without the whole policy, all deletions that it holds back would finish:
                     kubectl edit validatingadmissionpolicybinding frozen
                   or let the owner go; gc-daemon keeps what it could not release, but the built-in garbage collector would delete that:
                     kubectl delete --cascade=background widget.acme.io/w0 -n shop
    "#]].assert_eq(&cluster.why("Widget shop/w0"));

    let references = [blocking_reference("w0"), blocking_reference("a")];
    let shared = cluster.put("Pod shop/w0", json!({"metadata": {"ownerReferences": references}}));
    assert!(!shared.why("Widget shop/a").contains("--cascade=background"));
}

#[test]
fn x1_expired_lease_advises_checking_the_daemon() {
    for (minutes, is_expired) in [(0, false), (2, true)] {
        let spec = json!({"holderIdentity": "one", "leaseDurationSeconds": 15, "renewTime": ago(minutes)});
        let waiting = with_blocking_pod(60).put("Lease kube-system/gc-daemon", json!({"spec": spec}));
        let orphaning =
            Cluster { blocker: None, ..waiting.clone() }.put("Widget shop/a", terminating("orphan"));
        for text in
            [waiting.why("Widget shop/a"), waiting.why("Pod shop/work"), orphaning.why("Widget shop/a")]
        {
            assert_eq!(text.contains("check that gc-daemon runs"), is_expired, "{text}");
        }
    }
}

/// Adds a configuration with the webhook `check.a.io`, which runs behind the Service `ops/NAME`.
fn with_running_webhook(cluster: Cluster, name: &str, operation: &str) -> Cluster {
    let rules =
        json!([{"operations": [operation], "apiGroups": ["*"], "apiVersions": ["*"], "resources": ["*"]}]);
    let service = json!({"namespace": "ops", "name": name});
    let webhook = json!({"name": "check.a.io", "rules": rules, "clientConfig": {"service": service}});
    let slice = json!({"metadata": {"labels": {"kubernetes.io/service-name": name}}, "endpoints": [{}]});
    cluster
        .put(&format!("ValidatingWebhookConfiguration {name}"), json!({"webhooks": [webhook]}))
        .put(&format!("Service ops/{name}"), json!({}))
        .put(&format!("EndpointSlice ops/{name}"), slice)
}

#[test]
fn x1_running_webhook_may_refuse_the_kubelet() {
    let metadata = json!({"deletionTimestamp": ago(15), "deletionGracePeriodSeconds": 30});
    let pod = json!({"metadata": metadata, "spec": {"nodeName": "n"}, "status": {"phase": "Succeeded"}});
    let cluster = Cluster::default()
        .put("Node n", json!({"status": {"conditions": [{"type": "Ready", "status": "True"}]}}))
        .put("Pod shop/a", pod);
    expect![[r#"
        pod/a has been terminating for 15m and is stuck. It needs manual action.

        Stopped, but not removed by the kubelet: pod/a
          Controller   the kubelet of its node, which runs: node n is ready
          Reason       the grace period ended 15m ago
                       possibly the webhook check.a.io of validatingwebhookconfiguration.admissionregistration.k8s.io/hook refuses the DELETE with which the kubelet removes the pod; it would refuse a forced deletion too
          Fix          see whether a webhook refuses the deletion, and if so, exempt the pod from it; this dry run changes nothing:
                         kubectl delete --dry-run=server --force --grace-period=0 pod/a -n shop
                       look for the pod in the log of the kubelet and of the container runtime on n, and at its events:
                         kubectl describe pod/a -n shop
                       or force the deletion:
                         kubectl delete --force --grace-period=0 pod/a -n shop
          If forced    its volumes may stay mounted, and its address in use
    "#]].assert_eq(&with_running_webhook(cluster.clone(), "hook", "DELETE").why("Pod shop/a"));
    let unconcerned = with_running_webhook(cluster, "hook", "UPDATE").why("Pod shop/a");
    assert!(!unconcerned.contains("webhook"), "{unconcerned}");
}

const WEBHOOK_ERROR: &str = r#"Internal error occurred: failed calling webhook "check.a.io": failed to call webhook: Post "https://hook.ops.svc:443/?timeout=10s": connection refused"#;

/// The controller has reported that error. Two configurations have a webhook of its name.
fn after_webhook_error() -> Cluster {
    let condition = json!({"type": "Ready", "status": "False", "reason": "Failed", "message": WEBHOOK_ERROR});
    let cluster =
        Cluster::with_operator(120).put("Widget shop/a", json!({"status": {"conditions": [condition]}}));
    with_running_webhook(with_running_webhook(cluster, "hook", "DELETE"), "unrelated", "UPDATE")
}

#[test]
fn x1_old_error_deletes_no_webhook_configuration() {
    let answer = after_webhook_error().why("Widget shop/a");
    assert!(answer.contains("only waits for its back-off") && !answer.contains("kubectl delete"), "{answer}");
    assert!(answer.contains(".io/hook") && !answer.contains("unrelated"), "{answer}");
}

#[test]
fn x1_present_failure_offers_to_delete_its_configuration() {
    let down = after_webhook_error().without("Service ops/hook");
    let failing = Cluster { update_error: Some((500, WEBHOOK_ERROR)), ..after_webhook_error() };
    for cluster in [down, failing] {
        let answer = cluster.why("Widget shop/a");
        let command = "kubectl delete validatingwebhookconfiguration.admissionregistration.k8s.io/hook\n";
        assert!(answer.contains(command) && !answer.contains("unrelated"), "{answer}");
    }
}

#[test]
fn x1_webhooks_of_one_name_differ_by_url() {
    const ERROR: &str = r#"failed calling webhook "check.a.io": failed to call webhook: Post "https://hooks.test:38812/b?timeout=10s": connection refused"#;
    let answer = |other_url: &str| {
        let mut cluster = Cluster { update_error: Some((500, ERROR)), ..Cluster::with_operator(120) };
        for (name, url) in [("a-working", other_url), ("failing", "https://hooks.test:38812/b")] {
            let rules =
                json!([{"operations": ["*"], "apiGroups": ["*"], "apiVersions": ["*"], "resources": ["*"]}]);
            let webhook = json!({"name": "check.a.io", "rules": rules, "clientConfig": {"url": url}});
            cluster = cluster
                .put(&format!("ValidatingWebhookConfiguration {name}"), json!({"webhooks": [webhook]}));
        }
        cluster.why("Widget shop/a")
    };
    let distinct = answer("https://hooks.test:3881/a");
    assert!(distinct.contains(".io/failing\n") && !distinct.contains("a-working"), "{distinct}");
    // Only the paths differ, and the facts lack them.
    let ambiguous = answer("https://hooks.test:38812/a");
    assert!(!ambiguous.contains("kubectl delete"), "{ambiguous}");
}
