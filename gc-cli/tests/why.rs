//! `kubectl gc why`. The tests for the usual causes of stuck deletions are in causes.rs.

use expect_test::expect;
use gc_tests::http::Front;
use gc_tests::sim::{Effect, FaultRule, Method, Request, Timestamp};
use jiff::SignedDuration;

use crate::world::{check, run, run_on, start};

#[test]
fn x1_namespace_with_a_broken_conversion_webhook() {
    check(&expect![[r#"
        define Challenge challenges.acme.cert-manager.io
        challenge/web-1 @shop finalizers=[finalizer.acme.cert-manager.io]
        delete ns/shop
        broken challenges.acme.cert-manager.io
        $ why ns/shop
        > This answer is incomplete, because requests failed for challenges.acme.cert-manager.io (conversion webhook for Challenge.acme.cert-manager.io failed)
        >
        > namespace/shop has been terminating for 3d and is stuck. It needs manual action.
        >
        > challenges.acme.cert-manager.io cannot be listed, so nobody knows whether any are left
        >   Reason     conversion webhook for Challenge.acme.cert-manager.io failed
        >   Destroys   other deletions that wait for this webhook finish too; to see their data:
        >                kubectl gc stuck --kubeconfig=KUBECONFIG
        >   Fix        repair the program that converts them, or the caBundle in the definition
        >              only if all objects of this kind in the cluster should go, turn the conversion off; a change can then lose fields that differ between versions:
        >                kubectl patch customresourcedefinition challenges.acme.cert-manager.io --type=merge -p '{"spec":{"conversion":{"strategy":"None","webhook":null}}}' --kubeconfig=KUBECONFIG
        >
        > Not included, because the API server cannot list them: challenges.acme.cert-manager.io
        > exit status 2
    "#]]);
}

#[test]
fn x1_temporary_list_error_proves_nothing() {
    let (front, _) = start("cm/a @shop\nstopped namespace-controller\ndelete ns/shop");
    let message = "etcdserver: request timed out".into();
    let effect = Effect::Status { code: 500, reason: String::new(), message, retry_after_s: None };
    front.with(|server| server.faults.push(FaultRule::new("*/configmaps", effect)));
    let (output, _) = run(&front, "why ns/shop");
    assert!(output.contains("terminating for 3d.\n") && !output.contains("finalize\n"), "{output}");
    assert!(output.contains("Reason   etcdserver: request timed out"), "{output}");
}

#[test]
fn x1_object_that_cannot_be_decrypted_is_named() {
    let (front, _) = start("secret/a @shop\nstopped namespace-controller\ndelete ns/shop");
    let message = "failed to read one or more secrets from the storage: StorageError: corrupt object, Code: 7, Key: \
        /registry/secrets/shop/lost, ResourceVersion: 0, AdditionalErrorMsg: data from the storage is not transformable";
    let effect = Effect::Status {
        code: 500,
        reason: "StorageReadError".into(),
        message: message.into(),
        retry_after_s: None,
    };
    front.with(|server| server.faults.push(FaultRule::new("*/secrets", effect)));
    let (output, _) = run(&front, "why ns/shop");
    assert!(output.contains("cannot decrypt or decode secret/lost -n shop"), "{output}");
    assert!(output.contains("is stuck") && !output.contains("try again"), "{output}");
}

/// kube-apiserver returns 400 if a webhook denies a request without setting a status code. It also returns 400 if a
/// webhook does not support dry runs. Only the first case must be reported as a refused change.
#[test]
fn x1_webhook_denial_without_a_code_is_reported() {
    for (words, is_stuck) in [("denied the request: no", true), ("does not support dry run", false)] {
        let (front, _) = start("cm/a @shop finalizers=[example.com/hold] deleting");
        let message = format!("admission webhook \"example.com\" {words}");
        let effect = Effect::Status { code: 400, reason: String::new(), message, retry_after_s: None };
        front.with(|server| server.faults.push(FaultRule::new("*/a", effect).for_method(Method::Patch)));
        let (output, _) = run(&front, "why cm/a");
        assert_eq!(output.contains("every change is refused"), is_stuck, "{output}");
    }
}

#[test]
fn x1_foreground_deletion_without_a_garbage_collector() {
    check(&expect![[r#"
        lease kube-system/kube-controller-manager 3h
        deploy/web @shop finalizers=[foreground] deleting
        rs/web-1 @shop owners=[deploy/web*!]
        $ why deploy/web
        > deployment.apps/web has been terminating for 3d and is stuck. It needs manual action.
        >
        > Not deleted yet: replicaset.apps/web-1
        >   Holds        deployment.apps/web
        >   Controller   the garbage collector, which is not running: the Lease kube-system/kube-controller-manager was last renewed 3h ago
        >   Destroys     other deletions that wait for this controller finish too; to see their data:
        >                  kubectl gc stuck --kubeconfig=KUBECONFIG
        >   Fix          start it; if a provider manages the control plane, ask the provider:
        >                  kubectl get pods -n kube-system --kubeconfig=KUBECONFIG
        > exit status 2
    "#]]);
}

#[test]
fn x1_pod_on_a_node_that_is_not_ready() {
    check(&expect![[r#"
        node/a
        status node/a {"conditions": [{"type": "Ready", "status": "Unknown"}]}
        ns/shop
        runs pod/web @shop a
        delete pod/web @shop
        $ why pod/web
        > pod/web has been terminating for 3d and is stuck. It needs manual action.
        >
        > Containers of pod/web have not stopped
        >   Controller   the kubelet of its node, which is not running: node a is not ready
        >   Fix          bring the node back, or start its kubelet:
        >                  kubectl describe node a --kubeconfig=KUBECONFIG
        >                or, only if the machine is switched off, let Kubernetes remove all its pods and detach their volumes:
        >                  kubectl taint node a node.kubernetes.io/out-of-service=nodeshutdown:NoExecute --kubeconfig=KUBECONFIG
        >                or, if you are sure that its containers no longer run, force the deletion:
        >                  kubectl delete --force --grace-period=0 pod/web -n shop --kubeconfig=KUBECONFIG
        >   If forced    the containers may keep running, and may write to the same volume as new ones
        > exit status 2
    "#]]);
}

#[test]
fn x1_pod_within_its_grace_period_is_waiting() {
    let (front, _) = start(
        r#"node/a
        status node/a {"conditions": [{"type": "Ready", "status": "True"}]}
        ns/shop
        runs pod/web @shop a"#,
    );
    let delete = Request::new(Method::Delete, "/api/v1/namespaces/shop/pods/web?gracePeriodSeconds=600");
    assert_eq!(front.with(|server| server.handle(Timestamp::now(), &delete)).code, 200);
    let output = run(&front, "why pod/web").0;
    assert!(output.contains("waits for a controller"), "{output}");
    assert!(output.contains("wait until the end of the grace period at 20"), "{output}");
}

#[test]
fn x1_living_object_and_its_owners() {
    check(&expect![[r#"
        cm/owner @shop
        cm/elsewhere @other
        cm/child @shop owners=[cm/owner, cm/gone, cm/elsewhere, cm/owner#old]
        $ why cm/child
        > configmap/child is not being deleted, because it has an owner that exists.
        >
        > OWNER                 STATE
        > configmap/owner       exists
        > configmap/gone        gone
        > configmap/elsewhere   invalid: it is in the namespace other
        > configmap/owner       gone; another object has its name now
        > exit status 0
    "#]]);
}

#[test]
fn x1_object_with_an_orphaning_owner() {
    check(&expect![[r#"
        cm/owner @shop finalizers=[orphan] deleting
        cm/child @shop owners=[cm/owner]
        cm/shared @shop owners=[cm/owner, cm/gone]
        $ why cm/child
        > configmap/child is not being deleted. Its owners are orphaning it, so it stays until somebody deletes it.
        >
        > OWNER             STATE
        > configmap/owner   being deleted; its dependents stay
        > exit status 0
        $ why cm/shared
        > configmap/shared is not being deleted, but may be deleted later, because only some of its owners are orphaning it.
        >
        > OWNER             STATE
        > configmap/owner   being deleted; its dependents stay
        > configmap/gone    gone
        > exit status 0
    "#]]);
}

#[test]
fn x1_object_that_should_have_been_deleted() {
    check(&expect![[r#"
        cm/child @shop owners=[cm/gone]
        $ why cm/child
        > configmap/child should be deleted, because all of its owners have been deleted.
        >
        > OWNER            STATE
        > configmap/gone   gone
        >
        > About configmap/child
        >   Controller   the garbage collector, which may or may not run: there is no Lease kube-system/kube-controller-manager or kube-system/gc-daemon
        >   Fix          if it stays, check that a garbage collector runs: kube-controller-manager or gc-daemon
        > exit status 2
    "#]]);
}

#[test]
fn x1_object_without_owners() {
    check(&expect![[r#"
        cm/web @shop
        $ why configmaps/web
        > configmap/web is not being deleted. It has no owners, so it stays until somebody deletes it.
        > exit status 0
    "#]]);
}

#[test]
fn x1_empty_namespace_without_a_controller() {
    check(&expect![[r#"
        lease kube-system/kube-controller-manager 2h
        cm/a @shop
        stopped namespace-controller
        delete ns/shop
        $ why ns/shop
        > namespace/shop has been terminating for 3d and is stuck. It needs manual action.
        >
        > Not deleted yet: configmap/a
        >   Holds        namespace/shop
        >   Controller   the namespace controller, which is not running: the Lease kube-system/kube-controller-manager was last renewed 120m ago
        >   Destroys     other deletions that wait for this controller finish too; to see their data:
        >                  kubectl gc stuck --kubeconfig=KUBECONFIG
        >   Fix          start it; if a provider manages the control plane, ask the provider:
        >                  kubectl get pods -n kube-system --kubeconfig=KUBECONFIG
        > exit status 2
    "#]]);
}

#[test]
fn x1_missing_permission_is_reported() {
    check(&expect![[r#"
        deploy/web @shop finalizers=[foreground] deleting
        forbidden secrets
        forbidden replicasets
        $ why deploy/web
        > deployment.apps/web has been terminating for 3d.
        >
        > Finalizer foregroundDeletion on deployment.apps/web
        >   Controller   the garbage collector, which may or may not run: there is no Lease kube-system/kube-controller-manager or kube-system/gc-daemon
        >   Reason       a dependent that you may not list can hold it
        >   Destroys     when the controller finishes: the object's dependents
        >   Fix          if the controller has overlooked the deletion, a change makes it look again:
        >                  kubectl annotate --overwrite deployment.apps/web -n shop kubectl-gc/wake=1007 --kubeconfig=KUBECONFIG
        >                or let the object go before any dependents:
        >                  kubectl delete --cascade=background deployment.apps/web -n shop --kubeconfig=KUBECONFIG
        >   If removed   the object is deleted before its dependents, which are deleted in the background
        >
        > Not included, because you may not list them: secrets, replicasets.apps
        > exit status 2
    "#]]);
}

#[test]
fn x1_forbidden_leases_are_reported() {
    check(&expect![[r#"
        svc/web @shop finalizers=[service.kubernetes.io/load-balancer-cleanup] deleting
        forbidden leases
        forbidden leases/*
        $ why svc/web
        > service/web has been terminating for 3d.
        >
        > Finalizer service.kubernetes.io/load-balancer-cleanup on service/web
        >   Controller   the cloud controller manager, which may or may not run: no workload is named cloud-controller-manager, but it can run outside of the cluster
        >   Destroys     when the controller finishes: the load balancer, and its address unless that is reserved
        >   Fix          check the cloud credentials and whether the load balancer is protected from deletion
        >                if the controller has overlooked the deletion, a change makes it look again:
        >                  kubectl annotate --overwrite service/web -n shop kubectl-gc/wake=1007 --kubeconfig=KUBECONFIG
        >                or, if it will never finish, clean up by hand and remove the finalizer:
        >                  kubectl gc release service/web -n shop --finalizer service.kubernetes.io/load-balancer-cleanup --kubeconfig=KUBECONFIG
        >   If removed   the load balancer, its address and its firewall rules stay and cost money
        >
        > Not included, because you may not list them: leases.coordination.k8s.io
        > exit status 2
    "#]]);
}

#[test]
fn x1_errors_match_those_of_kubectl() {
    check(&expect![[r#"
        cm/web @shop
        $ why cm/nothing
        > error: configmaps "nothing" does not exist in the namespace "shop"; to find out why it was deleted, add --daemon with the address of gc-daemon (no running pod of gc-daemon was found)
        > exit status 1
        $ why thing/web
        > error: the server doesn't have a resource type "thing"
        > exit status 1
        $ why cm
        > error: "cm" names no object; add a name, -l or --all
        > exit status 1
    "#]]);
}

#[test]
fn x1_object_in_a_terminating_namespace() {
    check(&expect![[r#"
        cm/a @shop
        stopped namespace-controller
        delete ns/shop
        $ why cm/a
        > configmap/a is not deleted yet, but will be, because namespace/shop is being deleted.
        > exit status 2
        ---
        cm/owner @shop
        cm/a @shop owners=[cm/owner]
        stopped namespace-controller
        delete ns/shop
        $ why cm/a
        > configmap/a is not deleted yet, but will be, because namespace/shop is being deleted.
        >
        > OWNER             STATE
        > configmap/owner   exists
        > exit status 2
    "#]]);
}

#[test]
fn x1_job_with_a_ttl() {
    check(&expect![[r#"
        ns/shop
        finished import @shop 1h 7200
        $ why job/import
        > job.batch/import is not being deleted. It has no owners, so it stays until its TTL deletes it, 120m after its end.
        > exit status 0
    "#]]);
}

#[test]
fn x1_namespace_with_blocking_dependents_elsewhere() {
    check(&expect![[r#"
        ns/shop finalizers=[foreground] deleting
        cm/b @other owners=[ns/shop!] finalizers=[example.com/hold] deleting
        $ why ns/shop
        > namespace/shop has been terminating for 3d.
        >
        > Finalizer example.com/hold on configmap/b -n other
        >   Holds        namespace/shop
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   Fix          find the program that uses this finalizer, and look at its log
        >                or, if it is gone for good, clean up by hand and remove the finalizer:
        >                  kubectl gc release configmap/b -n other --finalizer example.com/hold --kubeconfig=KUBECONFIG
        >   If removed   whatever the controller would have cleaned up stays
        > exit status 2
    "#]]);
}

#[test]
fn x1_lease_expiry_uses_the_server_clock() {
    let (front, _) = start(
        "lease kube-system/kube-controller-manager 605s
        deploy/web @shop finalizers=[foreground] deleting
        rs/web-1 @shop owners=[deploy/web*!]",
    );
    let ten_minutes_ago = Timestamp::now() - SignedDuration::from_mins(10);
    let date = ten_minutes_ago.strftime("%a, %d %b %Y %H:%M:%S GMT").to_string();
    front.with(|server| server.faults.push(FaultRule::new("", Effect::Date(date))));
    let output = run(&front, "why deploy/web").0;
    assert!(output.contains("node-1 holds the Lease"), "{output}");
}

#[test]
fn x1_object_can_be_named_by_its_uid() {
    let (front, _) = start("cm/a @other finalizers=[example.com/hold] deleting");
    let object = front.with(|server| server.object("configmaps", "other", "a")).unwrap();
    let uid = object["metadata"]["uid"].as_str().unwrap();
    let output = run(&front, &format!("why {uid}")).0;
    assert!(output.starts_with("configmap/a has been terminating for 3d."), "{output}");
    let output = run(&front, "why 00000000-0000-0000-0000-000000000000").0;
    expect![[r#"
        error: no object has the UID 00000000-0000-0000-0000-000000000000; to find out why it was deleted, add --daemon with the address of gc-daemon (no running pod of gc-daemon was found)
        exit status 1
    "#]]
    .assert_eq(&output);
}

#[test]
fn x1d_object_that_goes_meanwhile_shows_progress() {
    let world = "cm/a @shop\ncm/b @shop\nstopped namespace-controller\ndelete ns/shop\n";
    let why = |more: &str| run(&start(&format!("{world}{more}")).0, "why ns/shop").0;
    assert!(why("").contains("terminating for 3d.\n"));
    assert!(why("vanishes */configmaps/b").contains("and is in progress"));
}

#[test]
fn x3_color_adds_nothing_to_the_words() {
    let (front, _) = start("lease kube-system/gc-daemon 1h\ncm/a @shop finalizers=[foreground] deleting");
    let output =
        |args, has_color| run_on(&front, args, gc_cli::Terminal { has_color, ..Default::default() }).0;
    let red = output("why cm/a", true);
    assert!(red.starts_with("\x1b[1;31mconfigmap/a "), "{red}");
    assert_eq!(red.replace("\x1b[1;31m", "").replace("\x1b[0m", ""), output("why cm/a", false));
    assert!(!output("why cm/a -o json", true).contains('\x1b'));
}

#[test]
fn x1_snapshot_gives_the_same_answer_offline() {
    let (front, _) = start("secret/tls @shop finalizers=[example.com/hold]\nforbidden pods\ndelete ns/shop");
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("snapshot.json");
    let name = file.display();
    let (output, live) = run(&front, &format!("why ns/shop --snapshot {name}"));
    assert!(
        live.contains("example.com/hold on secret/tls") && output.ends_with("exit status 2\n"),
        "{output}"
    );
    let saved = std::fs::read(&file).unwrap();
    assert!(
        run(&front, &format!("why ns/shop --snapshot {name}")).0.contains("error: --snapshot: cannot create")
    );
    assert_eq!(std::fs::read(&file).unwrap(), saved);

    front.with(|server| server.forget_requests());
    let (output, offline) = run(&front, &format!("why --from {name}"));
    assert_eq!(offline, live);
    assert!(output.ends_with("you may not list them: pods\nexit status 2\n"), "{output}");
    assert_eq!(front.with(|server| server.requests().count()), 0);

    std::fs::write(&file, &saved[..saved.len() / 2]).unwrap();
    assert!(run(&front, &format!("why --from {name}")).0.contains("it is damaged"));
}

#[test]
fn x1_namespace_is_held_by_its_own_finalizer() {
    let (front, _) = start("ns/shop finalizers=[controller.cattle.io/namespace-auth]\ndelete ns/shop");
    let output = run(&front, "why ns/shop").0;
    assert!(output.contains("Finalizer controller.cattle.io/namespace-auth on namespace/shop"), "{output}");
    assert!(!output.contains("Finalizer kubernetes"), "{output}");
}

#[test]
fn x1_recently_deleted_pod_keeps_its_events() {
    let event = serde_json::json!({
        "metadata": {"name": "web"}, "involvedObject": {"kind": "Pod", "name": "web"},
        "type": "Warning", "reason": "Evicted", "message": "low on memory",
    });
    let (front, _) =
        start(&format!("pod/web @shop\npost /api/v1/namespaces/shop/events {event}\ndelete pod/web @shop"));
    let text = run(&front, "why pod/web").0;
    assert!(text.contains("was deleted") && text.contains("Evicted: low on memory"), "{text}");
    let json = run(&front, "why pod/web -o json").0;
    assert!(json.contains(r#""deletion""#) && json.contains("Evicted: low on memory"), "{json}");
}

fn with_spec_finalizer(finalizer: &str, more: &str) -> Front {
    let namespace = format!(r#"{{"metadata":{{"name":"odd"}},"spec":{{"finalizers":["{finalizer}"]}}}}"#);
    start(&format!("post /api/v1/namespaces {namespace}\n{more}delete ns/odd")).0
}

#[test]
fn x1_finalizer_in_the_spec_is_named() {
    let front = with_spec_finalizer("foregroundDeletion", "");
    expect![[r#"
        namespace/odd has been terminating for 3d and is stuck. It needs manual action.

        Finalizer foregroundDeletion on namespace/odd, in its spec
          Reason   the garbage collector looks for this finalizer only in the metadata, so nothing removes it from the spec
          Fix      remove the finalizer; the namespace is empty:
                     kubectl patch --dry-run=client -o json namespace/odd --type=merge -p '{"metadata":{"resourceVersion":"1007","uid":"491718de-357e-4da8-8b43-5c8e74616796"},"spec":{"finalizers":[]}}' --kubeconfig=KUBECONFIG | kubectl replace -f - --raw /api/v1/namespaces/odd/finalize --kubeconfig=KUBECONFIG
        exit status 2
    "#]].assert_eq(&run(&front, "why ns/odd").0);
    let (stuck, _) = run(&front, "stuck");
    assert!(stuck.contains("Finalizer foregroundDeletion on namespace/odd, in its spec"), "{stuck}");
    assert!(!stuck.contains("Finalizer kubernetes"), "{stuck}");
    assert_eq!(run(&front, "stuck -n odd").0, stuck);
    let (refusal, _) = run(&front, "release ns/odd --finalizer foregroundDeletion --yes");
    assert!(refusal.contains("from the spec of namespace/odd"), "{refusal}");
}

#[test]
fn x1_only_an_empty_namespace_is_finalized() {
    let gives_command = |more: &str, command: &str| {
        let (output, _) = run(&with_spec_finalizer("example.com/hold", more), command);
        output.contains("/api/v1/namespaces/odd/finalize")
    };
    for command in ["why ns/odd", "stuck -o wide"] {
        assert!(gives_command("", command), "{command}");
        for more in [
            "cm/a @odd finalizers=[example.com/x]\n",
            "forbidden configmaps\n",
            "down metrics.k8s.io/v1beta1\n",
        ] {
            assert!(!gives_command(more, command), "{command} with {more}");
        }
    }
}

#[test]
fn x1_equal_answers_are_printed_once() {
    check(&expect![[r#"
        cm/a @shop finalizers=[example.com/hold] deleting
        cm/b @shop finalizers=[example.com/other] deleting
        cm/c @shop finalizers=[example.com/hold] deleting
        cm/d @shop finalizers=[example.com/hold] deleting
        $ why cm --all
        > configmap/a has been terminating for 3d.
        >
        > Finalizer example.com/hold on configmap/a
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   Fix          find the program that uses this finalizer, and look at its log
        >                or, if it is gone for good, clean up by hand and remove the finalizer:
        >                  kubectl gc release configmap/a -n shop --finalizer example.com/hold --kubeconfig=KUBECONFIG
        >   If removed   whatever the controller would have cleaned up stays
        >
        > The same holds for 2 more objects, apart from name and age: configmap/c, configmap/d
        >
        > configmap/b has been terminating for 3d.
        >
        > Finalizer example.com/other on configmap/b
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   Fix          find the program that uses this finalizer, and look at its log
        >                or, if it is gone for good, clean up by hand and remove the finalizer:
        >                  kubectl gc release configmap/b -n shop --finalizer example.com/other --kubeconfig=KUBECONFIG
        >   If removed   whatever the controller would have cleaned up stays
        > exit status 2
    "#]]);
}

#[test]
fn x1_one_namespace_warns_of_the_other_deletions() {
    let (front, _) = start(
        r#"cm/a @shop finalizers=[example.com/hold] deleting
        define ValidatingWebhookConfiguration validatingwebhookconfigurations.admissionregistration.k8s.io cluster
        post /apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations {"apiVersion":"admissionregistration.k8s.io/v1","kind":"ValidatingWebhookConfiguration","metadata":{"name":"check"},"webhooks":[{"name":"check.a.io"}]}"#,
    );
    let message = r#"failed calling webhook "check.a.io": connection refused"#.into();
    let effect = Effect::Status { code: 500, reason: String::new(), message, retry_after_s: None };
    front.with(|server| server.faults.push(FaultRule::new("*/a", effect).for_method(Method::Patch)));
    let warns = |command: &str| run(&front, command).0.contains("other deletions that wait for");
    assert!(warns("stuck -n shop") && !warns("stuck"));
}

#[test]
fn x1_repaired_webhook_leaves_only_the_back_off() {
    let (front, _) = start(
        r#"cm/owner @shop finalizers=[orphan] deleting
        cm/child @shop owners=[cm/owner]
        stopped garbage-collector
        warning configmap/owner @shop NotOrphaned failed calling webhook "check.a.io": connection refused"#,
    );
    let (output, _) = run(&front, "why cm/owner");
    assert!(
        output.contains("its dependents can be changed now") && !output.contains("kubectl delete"),
        "{output}"
    );
}

#[test]
fn x1_stuck_names_only_the_data_of_its_namespace() {
    let (front, _) = start(
        r#"ns/shop
        ns/other
        runs pod/a @shop lost-node
        runs pod/b @other lost-node
        persistentvolumeclaim/data @other
        volume persistentvolume/disk other/data
        node/lost-node
        status node/lost-node {"conditions":[{"type":"Ready","status":"False"}]}
        delete pod/a @shop
        delete ns/other"#,
    );
    let (output, _) = run(&front, "stuck -n shop");
    assert!(!output.contains("Data that is lost"), "{output}");
    assert!(run(&front, "stuck").0.contains("Data that is lost"));
}
