//! Pods that their kubelet does not remove.

use expect_test::expect;
use serde_json::{Value, json};

use crate::cluster::{Cluster, ago};

/// A pod on a ready node, whose grace period ends or has ended `minutes` ago.
fn pod(minutes: i64, grace_s: i64, container: &Value, state: &Value) -> Cluster {
    let metadata = json!({"deletionTimestamp": ago(minutes), "deletionGracePeriodSeconds": grace_s});
    let spec =
        json!({"nodeName": "n", "containers": [container], "volumes": [{"name": "cache", "emptyDir": {}}]});
    let status = json!({"phase": "Running", "containerStatuses": [{"name": "main", "state": state}]});
    Cluster::default()
        .put("Node n", json!({"status": {"conditions": [{"type": "Ready", "status": "True"}]}}))
        .put("Pod shop/a", json!({"metadata": metadata, "spec": spec, "status": status}))
}

#[test]
fn x1_hanging_pre_stop_hook_is_named() {
    let container =
        json!({"name": "main", "lifecycle": {"preStop": {"exec": {"command": ["sleep", "infinity"]}}}});
    let why = |minutes| pod(minutes, 3_600, &container, &json!({"running": {}})).why("Pod shop/a");
    assert!(why(-58).contains("preStop hook") && !why(-58).contains("kubectl delete"), "{}", why(-58));
    assert!(why(2).contains("kill the hook's process"), "{}", why(2));
    expect![[r#"
        pod/a has been terminating for 15m. It may still be in progress; nothing proves that it is stuck.

        Containers of pod/a have not stopped
          Controller   the kubelet of its node, which runs: node n is ready
          Reason       the pod has 60m to stop
                       its container main has a preStop hook, and is told to stop only when that hook has ended
          Fix          wait until the end of the grace period at 2027-01-15T08:45:00Z
                       the hook may hang; to see what it runs:
                         kubectl get pod/a -n shop -o 'jsonpath={.spec.containers[?(@.name=="main")].lifecycle.preStop}'
                       or kill the hook's process, on the node or in this shell, since a shorter grace period does not end it; the program then stops, and loses what the hook has not handed over or saved:
                         kubectl exec -it pod/a -n shop -c main -- sh
                       or, only if its containers may keep running for now, remove just the object:
                         kubectl delete --force --grace-period=0 pod/a -n shop
          If forced    the containers may keep running, and may write to the same volume as new ones
    "#]].assert_eq(&why(-45));
}

#[test]
fn x1_stopped_pod_that_stays_waits_for_its_volumes() {
    let why = |minutes| {
        let state = json!({"terminated": {"exitCode": 0, "finishedAt": ago(minutes)}});
        pod(minutes, 30, &json!({"name": "main"}), &state).why("Pod shop/a")
    };
    assert!(why(0).contains("needs no action yet"), "{}", why(0));
    assert!(why(2).contains("ended 2m ago") && !why(2).contains("--force"), "{}", why(2));
    expect![[r#"
        pod/a has been terminating for 15m and is stuck. It needs manual action.

        Stopped, but not removed by the kubelet: pod/a
          Controller   the kubelet of its node, which runs: node n is ready
          Reason       the grace period ended 15m ago
                       the kubelet removes a pod only after it has unmounted its volumes, and reports a failure only in its own log
          Fix          look for the pod in the log of the kubelet and of the container runtime on n, and at its events:
                         kubectl describe pod/a -n shop
                       on n, journalctl -u kubelet | grep uid-Pod-a shows why; for "target is busy", end the process or the mount that uses the volume's directory, and allow two minutes for the next attempt
                       or force the deletion:
                         kubectl delete --force --grace-period=0 pod/a -n shop
          If forced    its volumes may stay mounted, and its address in use
    "#]].assert_eq(&why(15));
}
