//! `kubectl gc why` for the usual causes of stuck deletions, the most frequent first.

use expect_test::expect;

use crate::world::check;

#[test]
fn x1_namespace_while_an_aggregated_api_is_down() {
    check(&expect![[r#"
        apiservice/v1beta1.metrics.k8s.io
        status apiservice/v1beta1.metrics.k8s.io {"conditions": [{"type": "Available", "status": "False", "message": "endpoints for service/metrics-server in \"kube-system\" have no addresses"}]}
        cm/settings @shop finalizers=[example.com/hold]
        delete ns/shop
        down metrics.k8s.io/v1beta1
        $ why namespace shop
        > namespace/shop has been terminating for 3d and is stuck. It needs manual action.
        >
        > API metrics.k8s.io/v1beta1 is not available, so nobody knows whether it has objects here
        >   Reason     endpoints for service/metrics-server in "kube-system" have no addresses
        >   Destroys   other deletions that wait for this API finish too; to see their data:
        >                kubectl gc stuck --kubeconfig=KUBECONFIG
        >   Fix        repair the program that serves the API, or the API server's connection to it:
        >                kubectl describe apiservice v1beta1.metrics.k8s.io --kubeconfig=KUBECONFIG
        >              if it was uninstalled on purpose, remove the API; whatever uses it stops working:
        >                kubectl delete apiservice v1beta1.metrics.k8s.io --kubeconfig=KUBECONFIG
        >
        > Finalizer example.com/hold on configmap/settings
        >   Holds        namespace/shop
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   Fix          find the program that uses this finalizer, and look at its log
        >   If removed   whatever the controller would have cleaned up stays
        >
        > Not included, because the API server cannot list them: metrics.k8s.io/v1beta1
        > exit status 2
    "#]]);
}

#[test]
fn x1_namespace_after_cert_manager_was_uninstalled() {
    check(&expect![[r#"
        define Challenge challenges.acme.cert-manager.io
        challenge/web-1 @shop finalizers=[finalizer.acme.cert-manager.io]
        challenge/web-2 @shop finalizers=[finalizer.acme.cert-manager.io]
        cm/settings @shop
        lease kube-system/kube-controller-manager 5s
        lease kube-system/cert-manager-controller 72h
        delete ns/shop
        $ why ns/shop
        > namespace/shop has been terminating for 3d and is stuck. It needs manual action.
        >
        > Finalizer finalizer.acme.cert-manager.io on challenge.acme.cert-manager.io/web-1, challenge.acme.cert-manager.io/web-2
        >   Holds        namespace/shop
        >   Controller   cert-manager, which is gone: no workload is named cert-manager, and the Lease kube-system/cert-manager-controller was last renewed 3d ago
        >   Fix          install cert-manager again; it then finishes the deletion (only if it can run outside of shop, which is being deleted)
        >                or, if it is gone for good, clean up by hand and remove the finalizer:
        >                  kubectl gc release challenge.acme.cert-manager.io/web-1 challenge.acme.cert-manager.io/web-2 -n shop --finalizer finalizer.acme.cert-manager.io --kubeconfig=KUBECONFIG
        >   If removed   the DNS record or the Ingress for the challenge stays
        > exit status 2
    "#]]);
}

#[test]
fn x1_rook_was_uninstalled_before_its_cluster() {
    check(&expect![[r#"
        define CephCluster cephclusters.ceph.rook.io
        cephclusters/main @rook-ceph finalizers=[cephcluster.ceph.rook.io]
        delete ns/rook-ceph
        $ why ns/rook-ceph
        > namespace/rook-ceph has been terminating for 3d. If you need the data below, act now.
        >
        > Data that is lost if this deletion finishes
        >   Destroys   with cephcluster.ceph.rook.io/main: the Ceph daemons, so that all volumes become unavailable, and the data on the disks if cleanupPolicy is confirmed
        >
        > Finalizer cephcluster.ceph.rook.io on cephcluster.ceph.rook.io/main
        >   Holds        namespace/rook-ceph
        >   Controller   the Rook operator, which seems to be gone: no workload is named rook-ceph-operator
        >   Destroys     when the controller finishes: data that is named above
        >   Fix          install the Rook operator again; it then finishes the deletion (only if it can run outside of rook-ceph, which is being deleted)
        >                or, if it is gone for good, clean up by hand and remove the finalizer:
        >                  kubectl gc release cephcluster.ceph.rook.io/main -n rook-ceph --finalizer cephcluster.ceph.rook.io --kubeconfig=KUBECONFIG
        >   If removed   the disks are not cleaned, and any Ceph daemons that it still owns are deleted although volumes or buckets may need them
        > exit status 2
    "#]]);
}

#[test]
fn x1_webhook_that_refuses_to_remove_a_finalizer() {
    check(&expect![[r#"
        define Volume volumes.longhorn.io
        volumes/data @longhorn-system finalizers=[longhorn.io]
        delete ns/longhorn-system
        refused volumes
        $ why ns/longhorn-system
        > namespace/longhorn-system has been terminating for 3d and is stuck. It needs manual action.
        >
        > Data that is lost if this deletion finishes
        >   Destroys   with volume.longhorn.io/data: the data of the volume, replica, snapshot or backup that this object stands for
        >
        > No finalizer can be removed from volume.longhorn.io/data, because every change is refused
        >   Reason   Internal error occurred: failed calling webhook "webhook.example.com": service "webhook" not found
        >   Fix      repair the program behind the webhook; if it was uninstalled, delete its configuration, which is one of these:
        >              kubectl get validatingwebhookconfigurations,mutatingwebhookconfigurations --kubeconfig=KUBECONFIG
        >
        > Finalizer longhorn.io on volume.longhorn.io/data
        >   Holds        namespace/longhorn-system
        >   Controller   Longhorn, which seems to be gone: no workload is named longhorn-manager
        >   Destroys     when the controller finishes: data that is named above
        >   Fix          install Longhorn again; it then finishes the deletion (only if it can run outside of longhorn-system, which is being deleted)
        >                or, if it is gone for good, clean up by hand and remove the finalizer:
        >                  kubectl gc release volume.longhorn.io/data -n longhorn-system --finalizer longhorn.io --kubeconfig=KUBECONFIG
        >   If removed   the replicas' data stays on the disks, or a volume can no longer be repaired
        > exit status 2
    "#]]);
}

#[test]
fn x1_volume_that_cannot_be_detached() {
    check(&expect![[r#"
        define VolumeAttachment volumeattachments.storage.k8s.io cluster
        volumeattachments/csi-1 finalizers=[external-attacher/ebs-csi-aws-com] deleting
        status volumeattachments.storage.k8s.io/csi-1 {"detachError": {"message": "rpc error: code = NotFound desc = instance i-0abc not found"}}
        $ why volumeattachment/csi-1
        > volumeattachment.storage.k8s.io/csi-1 has been terminating for 3d and is stuck. It needs manual action.
        >
        > Finalizer external-attacher/ebs-csi-aws-com on volumeattachment.storage.k8s.io/csi-1
        >   Controller   the driver's CSI attacher, which may or may not run: no workload of this driver has a container csi-attacher, but it can run outside of the cluster
        >   Reason       the controller keeps failing, so the deletion does not finish by itself
        >   Status       detachError.message: rpc error: code = NotFound desc = instance i-0abc not found
        >   Fix          to let the deletion finish, remove the cause of the error; the controller retries by itself
        >                or, if what the controller looks for is gone for good, clean up the rest by hand and remove the finalizer:
        >                  kubectl gc release volumeattachment.storage.k8s.io/csi-1 --finalizer external-attacher/ebs-csi-aws-com --kubeconfig=KUBECONFIG
        >   If removed   the volume may stay attached to its old node, so that two nodes write to it or no other node can mount it
        > exit status 2
    "#]]);
}

#[test]
fn x1_application_whose_project_was_deleted_first() {
    check(&expect![[r#"
        define Application applications.argoproj.io
        applications/shop @argocd finalizers=[resources-finalizer.argocd.argoproj.io] deleting
        condition applications.argoproj.io/shop @argocd DeletionError error getting app project "shop": appproject.argoproj.io "shop" not found
        cm/settings @argocd
        operator argocd-application-controller @argocd
        $ why application/shop -n argocd
        > application.argoproj.io/shop has been terminating for 3d. If you need the data below, act now.
        >
        > Data that is lost if this deletion finishes
        >   Destroys   with application.argoproj.io/shop: what it has deployed in its target cluster, which is not listed here
        >   Keep       to keep what the controller would delete, first run:
        >                kubectl patch application.argoproj.io/shop -n argocd --type=merge -p '{"metadata":{"finalizers":null}}' --kubeconfig=KUBECONFIG
        >
        > Finalizer resources-finalizer.argocd.argoproj.io on application.argoproj.io/shop
        >   Controller   Argo CD, which runs: deployment.apps/argocd-application-controller -n argocd is ready
        >   Reason       nothing shows that the controller has reacted to the deletion
        >   Log          you may not read the log; somebody who may can run:
        >                  kubectl logs argocd-application-controller-0 -n argocd -c manager --kubeconfig=KUBECONFIG
        >   Destroys     when the controller finishes: data that is named above
        >   Fix          check that its AppProject exists and that Argo CD reaches its cluster
        >                look at its log; if it has overlooked the deletion, a new pod looks at all objects again:
        >                  kubectl rollout restart deployment.apps/argocd-application-controller -n argocd --kubeconfig=KUBECONFIG
        >                or, if its version no longer uses this finalizer, remove the finalizer:
        >                  kubectl gc release application.argoproj.io/shop -n argocd --finalizer resources-finalizer.argocd.argoproj.io --kubeconfig=KUBECONFIG
        >   If removed   everything that the Application deployed keeps running, and nothing manages it
        > exit status 2
    "#]]);
}

#[test]
fn x1_load_balancer_without_permission() {
    check(&expect![[r#"
        define Ingress ingresses.networking.k8s.io
        ingresses/web @shop finalizers=[ingress.k8s.aws/resources] deleting
        warning ingresses.networking.k8s.io/web @shop FailedDeployModel AccessDenied: not authorized to perform elasticloadbalancing:DeleteLoadBalancer
        cm/settings @kube-system
        operator aws-load-balancer-controller @kube-system
        $ why ingress/web
        > ingress.networking.k8s.io/web has been terminating for 3d.
        >
        > Finalizer ingress.k8s.aws/resources on ingress.networking.k8s.io/web
        >   Controller   the AWS Load Balancer Controller, which runs: deployment.apps/aws-load-balancer-controller -n kube-system is ready
        >   Event        FailedDeployModel: AccessDenied: not authorized to perform elasticloadbalancing:DeleteLoadBalancer (30m ago)
        >   Log          you may not read the log; somebody who may can run:
        >                  kubectl logs aws-load-balancer-controller-0 -n kube-system -c manager --kubeconfig=KUBECONFIG
        >   Destroys     when the controller finishes: the load balancer with its DNS name, target groups and security groups
        >   Fix          correct the credentials that the controller uses, or give them the permission that the error names; the controller retries by itself
        >                if the error cannot be corrected, clean up by hand and remove the finalizer:
        >                  kubectl gc release ingress.networking.k8s.io/web -n shop --finalizer ingress.k8s.aws/resources --kubeconfig=KUBECONFIG
        >   If removed   the load balancer and its security groups stay and cost money
        > exit status 2
    "#]]);
}

#[test]
fn x1_flux_without_its_service_account() {
    check(&expect![[r#"
        define Kustomization kustomizations.kustomize.toolkit.fluxcd.io
        kustomizations/shop @shop finalizers=[finalizers.fluxcd.io]
        delete ns/shop
        condition kustomizations.kustomize.toolkit.fluxcd.io/shop @shop Ready serviceaccounts "deployer" not found
        cm/settings @flux-system
        operator kustomize-controller @flux-system
        $ why ns/shop
        > namespace/shop has been terminating for 3d and is stuck. It needs manual action.
        >
        > Finalizer finalizers.fluxcd.io on kustomization.kustomize.toolkit.fluxcd.io/shop
        >   Holds        namespace/shop
        >   Controller   Flux's kustomize-controller, which runs: deployment.apps/kustomize-controller -n flux-system is ready
        >   Reason       the controller keeps failing, so the deletion does not finish by itself
        >   Status       Ready=False: serviceaccounts "deployer" not found (for 3d)
        >   Log          you may not read the log; somebody who may can run:
        >                  kubectl logs kustomize-controller-0 -n flux-system -c manager --kubeconfig=KUBECONFIG
        >   Fix          serviceaccounts "deployer" is missing, and nothing can be created in a namespace that is being deleted
        >                if the error cannot be corrected, clean up by hand and remove the finalizer:
        >                  kubectl gc release kustomization.kustomize.toolkit.fluxcd.io/shop -n shop --finalizer finalizers.fluxcd.io --kubeconfig=KUBECONFIG
        >   If removed   everything that this object deployed keeps running, and nothing manages it
        > exit status 2
    "#]]);
}

#[test]
fn x1_webhook_that_changes_immutable_fields() {
    check(&expect![[r#"
        define Backup backups.example.com
        backups/daily @shop finalizers=[example.com/backup] deleting
        invalid backups Backup.example.com "daily" is invalid: spec.schedule: Invalid value: "object": field is immutable
        $ why backup/daily
        > backup.example.com/daily has been terminating for 3d and is stuck. It needs manual action.
        >
        > No finalizer can be removed from backup.example.com/daily, because every change is refused
        >   Reason   Backup.example.com "daily" is invalid: spec.schedule: Invalid value: "object": field is immutable
        >   Fix      correct the fields that the reason names:
        >              kubectl edit backup.example.com/daily -n shop --kubeconfig=KUBECONFIG
        >
        > Finalizer example.com/backup on backup.example.com/daily
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   Reason       the controller cannot remove its finalizer while changes are refused
        >   Fix          remove the cause of the refusal, and ask again if the object stays
        >   If removed   whatever the controller would have cleaned up stays
        > exit status 2
    "#]]);
}

#[test]
fn x1_pod_of_a_job_that_nobody_counts() {
    check(&expect![[r#"
        lease kube-system/kube-controller-manager 5s
        pod/import-1 @shop finalizers=[batch.kubernetes.io/job-tracking] deleting
        invalid pods Pod "import-1" is invalid: spec: Forbidden: pod updates may not change fields other than `spec.containers[*].image`
        $ why pod/import-1
        > pod/import-1 has been terminating for 3d and is stuck. It needs manual action.
        >
        > No finalizer can be removed from pod/import-1, because every change is refused
        >   Reason   Pod "import-1" is invalid: spec: Forbidden: pod updates may not change fields other than `spec.containers[*].image`
        >   Fix      correct the fields that the reason names:
        >              kubectl edit pod/import-1 -n shop --kubeconfig=KUBECONFIG
        >
        > Finalizer batch.kubernetes.io/job-tracking on pod/import-1
        >   Controller   the Job controller, which runs: node-1 holds the Lease kube-system/kube-controller-manager
        >   Reason       the controller cannot remove its finalizer while changes are refused
        >   Fix          remove the cause of the refusal, and ask again if the object stays
        >   If removed   the Job may start another pod or never finish
        > exit status 2
    "#]]);
}

#[test]
fn x1_snapshot_that_was_never_ready() {
    check(&expect![[r#"
        define VolumeSnapshot volumesnapshots.snapshot.storage.k8s.io
        volumesnapshots/daily @shop finalizers=[snapshot.storage.kubernetes.io/volumesnapshot-bound-protection] deleting
        warning volumesnapshots.snapshot.storage.k8s.io/daily @shop SnapshotContentMissing VolumeSnapshotContent is missing
        lease kube-system/snapshot-controller-leader 48h
        $ why volumesnapshot/daily
        > volumesnapshot.snapshot.storage.k8s.io/daily has been terminating for 3d and is stuck. It needs manual action.
        >
        > Finalizer snapshot.storage.kubernetes.io/volumesnapshot-bound-protection on volumesnapshot.snapshot.storage.k8s.io/daily
        >   Controller   snapshot-controller, which is gone: no workload is named snapshot-controller, and the Lease kube-system/snapshot-controller-leader was last renewed 2d ago
        >   Event        SnapshotContentMissing: VolumeSnapshotContent is missing (30m ago)
        >   Fix          install snapshot-controller again; it then finishes the deletion
        >                or, if it is gone for good, clean up by hand and remove the finalizer:
        >                  kubectl gc release volumesnapshot.snapshot.storage.k8s.io/daily -n shop --finalizer snapshot.storage.kubernetes.io/volumesnapshot-bound-protection --kubeconfig=KUBECONFIG
        >   If removed   the snapshot may stay in the storage system
        > exit status 2
    "#]]);
}

#[test]
fn x1_machine_pool_without_its_cluster() {
    check(&expect![[r#"
        define MachinePool machinepools.cluster.x-k8s.io
        machinepools/workers @shop finalizers=[machinepool.cluster.x-k8s.io] deleting
        condition machinepools.cluster.x-k8s.io/workers @shop Ready failed to retrieve kubeconfig secret for Cluster shop/main: secret not found
        cm/settings @capi-system
        operator capi-controller-manager @capi-system
        $ why machinepool/workers
        > machinepool.cluster.x-k8s.io/workers has been terminating for 3d and is stuck. It needs manual action.
        >
        > Finalizer machinepool.cluster.x-k8s.io on machinepool.cluster.x-k8s.io/workers
        >   Controller   Cluster API, which runs: deployment.apps/capi-controller-manager -n capi-system is ready
        >   Reason       the controller keeps failing, so the deletion does not finish by itself
        >   Status       Ready=False: failed to retrieve kubeconfig secret for Cluster shop/main: secret not found (for 3d)
        >   Log          you may not read the log; somebody who may can run:
        >                  kubectl logs capi-controller-manager-0 -n capi-system -c manager --kubeconfig=KUBECONFIG
        >   Destroys     when the controller finishes: the pool's instances
        >   Fix          to let the deletion finish, remove the cause of the error; the controller retries by itself
        >                or, if what the controller looks for is gone for good, clean up the rest by hand and remove the finalizer:
        >                  kubectl gc release machinepool.cluster.x-k8s.io/workers -n shop --finalizer machinepool.cluster.x-k8s.io --kubeconfig=KUBECONFIG
        >   If removed   instances may keep running
        > exit status 2
    "#]]);
}

#[test]
fn x1_definition_with_a_held_object() {
    check(&expect![[r#"
        define Cluster cephclusters.ceph.rook.io
        cephclusters/main @rook-ceph finalizers=[cephcluster.ceph.rook.io]
        cm/settings @rook-ceph
        operator rook-ceph-operator @rook-ceph
        delete crd/cephclusters.ceph.rook.io
        $ why crd/cephclusters.ceph.rook.io
        > customresourcedefinition.apiextensions.k8s.io/cephclusters.ceph.rook.io has been terminating for 3d. If you need the data below, act now.
        >
        > Data that is lost if this deletion finishes
        >   Destroys   with cluster.ceph.rook.io/main -n rook-ceph: the Ceph daemons, so that all volumes become unavailable, and the data on the disks if cleanupPolicy is confirmed
        >
        > Finalizer cephcluster.ceph.rook.io on cluster.ceph.rook.io/main -n rook-ceph
        >   Holds        customresourcedefinition.apiextensions.k8s.io/cephclusters.ceph.rook.io
        >   Controller   the Rook operator, which runs: deployment.apps/rook-ceph-operator -n rook-ceph is ready
        >   Log          you may not read the log; somebody who may can run:
        >                  kubectl logs rook-ceph-operator-0 -n rook-ceph -c manager --kubeconfig=KUBECONFIG
        >   Destroys     when the controller finishes: data that is named above
        >   Fix          wait, or look at the controller's log
        >   If removed   the disks are not cleaned, and any Ceph daemons that it still owns are deleted although volumes or buckets may need them
        >
        > About customresourcedefinition.apiextensions.k8s.io/cephclusters.ceph.rook.io
        >   Status   NamesAccepted=True: NoConflicts: no conflicts found (for 3d)
        >            Established=True: InitialNamesAccepted: the initial names have been accepted (for 3d)
        >            Terminating=True: InstanceDeletionPending: CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon (for 3d)
        > exit status 2
    "#]]);
}

#[test]
fn x1_claim_that_a_completed_pod_uses() {
    check(&expect![[r#"
        pvc/data @shop deleting
        uses pod/backup-1 @shop data
        cm/other @shop
        $ why pvc data
        > persistentvolumeclaim/data has been terminating for 3d and is stuck. It needs manual action.
        >
        > Used by pod/backup-1
        >   Holds        persistentvolumeclaim/data
        >   Fix          if you no longer need what uses it, delete that:
        >                  kubectl delete pod/backup-1 -n shop --kubeconfig=KUBECONFIG
        >   If removed   the volume can be deleted while a pod uses it, and its data is lost
        > exit status 2
    "#]]);
}

#[test]
fn x1_only_pods_that_can_mount_a_claim_hold_it() {
    let (front, _) = crate::world::start(
        r#"pvc/web-data @shop finalizers=[kubernetes.io/pvc-protection] deleting
        uses pod/scheduled @shop web-data
        post /api/v1/namespaces/shop/pods {"metadata": {"name": "pending"}, "spec": {"volumes": [{"name": "a", "persistentVolumeClaim": {"claimName": "web-data"}}]}}
        post /api/v1/namespaces/shop/pods {"metadata": {"name": "web"}, "spec": {"nodeName": "node-1", "volumes": [{"name": "data", "ephemeral": {}}]}}"#,
    );
    let output = crate::world::run(&front, "why pvc/web-data").0;
    assert!(output.contains("\nUsed by pod/scheduled\n"), "{output}");
}

#[test]
fn x1_pod_in_foreground_deletion_and_its_claim_have_a_cause() {
    let (front, _) = crate::world::start(
        r#"pvc/data @shop finalizers=[kubernetes.io/pvc-protection] deleting
        post /api/v1/namespaces/shop/pods {"metadata": {"name": "db", "finalizers": ["foregroundDeletion"]}, "spec": {"nodeName": "node-1", "volumes": [{"name": "a", "persistentVolumeClaim": {"claimName": "data"}}]}}
        blocked pod/db persistentvolumeclaim/data @shop
        delete pod/db @shop"#,
    );
    for object in ["pod/db", "pvc/data"] {
        let output = crate::world::run(&front, &format!("why {object}")).0;
        assert!(output.contains("\nContainers of pod/db have not stopped\n"), "{output}");
    }
}

#[test]
fn x1_istio_operator_in_the_same_namespace() {
    check(&expect![[r#"
        define IstioOperator istiooperators.install.istio.io
        istiooperators/main @istio-operator finalizers=[istio-finalizer.install.istio.io]
        delete ns/istio-operator
        $ why ns/istio-operator
        > namespace/istio-operator has been terminating for 3d.
        >
        > Finalizer istio-finalizer.install.istio.io on istiooperator.install.istio.io/main
        >   Holds        namespace/istio-operator
        >   Controller   the old Istio operator, which seems to be gone: no workload is named istio-operator
        >   Destroys     when the controller finishes: the Istio control plane and the gateways that this object installed
        >   Fix          install the old Istio operator again; it then finishes the deletion (only if it can run outside of istio-operator, which is being deleted)
        >                or, if it is gone for good, clean up by hand and remove the finalizer:
        >                  kubectl gc release istiooperator.install.istio.io/main -n istio-operator --finalizer istio-finalizer.install.istio.io --kubeconfig=KUBECONFIG
        >   If removed   parts of Istio stay installed
        > exit status 2
    "#]]);
}

#[test]
fn x1_foreground_deletion_with_a_held_dependent() {
    check(&expect![[r#"
        deploy/web @shop finalizers=[foreground] deleting
        rs/web-1 @shop owners=[deploy/web*!] finalizers=[foreground] deleting
        pod/web-1-a @shop owners=[rs/web-1*!] finalizers=[example.com/hold] deleting
        pod/web-1-b @shop owners=[rs/web-1*!] finalizers=[example.com/hold] deleting
        $ why deploy/web
        > deployment.apps/web has been terminating for 3d.
        >
        > Finalizer example.com/hold on pod/web-1-a, pod/web-1-b
        >   Holds        replicaset.apps/web-1, which holds deployment.apps/web
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   Fix          find the program that uses this finalizer, and look at its log
        >                or, if it is gone for good, clean up by hand and remove the finalizer:
        >                  kubectl gc release pod/web-1-a pod/web-1-b -n shop --finalizer example.com/hold --kubeconfig=KUBECONFIG
        >   If removed   whatever the controller would have cleaned up stays
        > exit status 2
    "#]]);
}

#[test]
fn x1_foreground_deletion_that_nobody_finishes() {
    check(&expect![[r#"
        lease kube-system/kube-controller-manager 5s
        deploy/web @shop finalizers=[foreground] deleting
        $ why deploy/web
        > deployment.apps/web has been terminating for 3d.
        >
        > Finalizer foregroundDeletion on deployment.apps/web
        >   Controller   the garbage collector, which may or may not run: node-1 holds the Lease kube-system/kube-controller-manager, but that shows only that the process lives, not that this controller works
        >   Reason       it has no dependents, so the garbage collector only has to remove the finalizer
        >   Fix          if it stays, and you run the control plane, look for -garbage-collector-controller in --controllers; if it is there, start gc-daemon or remove that entry:
        >                  kubectl describe pods -n kube-system -l component=kube-controller-manager --kubeconfig=KUBECONFIG
        >                if the controller has overlooked the deletion, a change makes it look again:
        >                  kubectl annotate --overwrite deployment.apps/web -n shop kubectl-gc/wake=1008 --kubeconfig=KUBECONFIG
        >                or let the object go before any dependents:
        >                  kubectl delete --cascade=background deployment.apps/web -n shop --kubeconfig=KUBECONFIG
        >   If removed   the object goes
        > exit status 2
    "#]]);
}

#[test]
fn x1_service_without_a_cloud_controller() {
    check(&expect![[r#"
        svc/web @shop finalizers=[service.kubernetes.io/load-balancer-cleanup] deleting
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
        > exit status 2
    "#]]);
}

#[test]
fn x1_controller_that_needs_a_new_object() {
    check(&expect![[r#"
        define Bucket buckets.s3.aws.m.upbound.io
        buckets/data @shop finalizers=[finalizer.managedresource.crossplane.io]
        delete ns/shop
        condition buckets.s3.aws.m.upbound.io/data @shop Synced cannot track ProviderConfig usage: providerconfigusages.aws.m.upbound.io "a" is forbidden: unable to create new content in namespace shop because it is being terminated
        $ why ns/shop
        > namespace/shop has been terminating for 3d and is stuck. It needs manual action.
        >
        > Data that is lost if this deletion finishes
        >   Destroys   with bucket.s3.aws.m.upbound.io/data: the cloud resource and its data, unless managementPolicies excludes Delete, or is * while deletionPolicy is Orphan
        >   Keep       to keep what the controller would delete, first run:
        >                kubectl patch bucket.s3.aws.m.upbound.io/data -n shop --type=merge -p '{"spec":{"deletionPolicy":"Orphan","managementPolicies":["Observe"]}}' --kubeconfig=KUBECONFIG
        >
        > Finalizer finalizer.managedresource.crossplane.io on bucket.s3.aws.m.upbound.io/data
        >   Holds        namespace/shop
        >   Controller   the Crossplane provider of this kind, which may or may not run: nothing shows who has added the finalizer, and no workload was found for it
        >   Reason       the controller has to create an object, which is not possible in a namespace that is being deleted
        >   Status       Synced=False: cannot track ProviderConfig usage: providerconfigusages.aws.m.upbound.io "a" is forbidden: unable to create new content in namespace shop because it is being terminated (for 3d)
        >   Destroys     when the controller finishes: data that is named above
        >   Fix          clean up by hand, and remove the finalizer:
        >                  kubectl gc release bucket.s3.aws.m.upbound.io/data -n shop --finalizer finalizer.managedresource.crossplane.io --kubeconfig=KUBECONFIG
        >   If removed   the cloud resource stays and costs money
        > exit status 2
    "#]]);
}

#[test]
fn x1_each_claim_in_use_warns_of_its_own_volume() {
    let (front, _) = crate::world::start(
        "pvc/a @shop finalizers=[kubernetes.io/pvc-protection] deleting
        pvc/b @shop finalizers=[kubernetes.io/pvc-protection] deleting
        uses pod/a @shop a
        uses pod/b @shop b",
    );
    let output = crate::world::run(&front, "stuck -n shop").0;
    for name in ["a", "b"] {
        assert!(output.contains(&format!("Stuck, 3d: Used by pod/{name} -n shop\n")), "{output}");
        assert_eq!(output.matches(&format!("persistentvolumeclaim/{name} -n shop")).count(), 1, "{output}");
    }
}

#[test]
fn x1_refused_release_is_named_for_owner_and_dependent() {
    check(&expect![[r#"
        cm/owner @shop finalizers=[orphan] deleting
        pod/work @shop owners=[cm/owner]
        invalid pods ValidatingAdmissionPolicy 'frozen' with binding 'frozen' denied request: no updates
        $ why cm/owner
        > configmap/owner has been terminating for 3d and is stuck. It needs manual action.
        >
        > The owner reference cannot be removed from pod/work, because every change is refused
        >   Holds    configmap/owner
        >   Reason   ValidatingAdmissionPolicy 'frozen' with binding 'frozen' denied request: no updates
        >   Fix      if the policy need not protect the object that it refuses, exclude that one object; without the whole policy, all deletions that it holds back would finish:
        >              kubectl edit validatingadmissionpolicybinding frozen --kubeconfig=KUBECONFIG
        >
        > Finalizer orphan on configmap/owner
        >   Controller   the garbage collector, which may or may not run: there is no Lease kube-system/kube-controller-manager or kube-system/gc-daemon
        >   Waits for    pod/work
        >   If removed   the dependents can be deleted, although they should stay
        > exit status 2
        $ why pod/work
        > pod/work is not being deleted. Its owners are orphaning it, so it stays until somebody deletes it.
        >
        > OWNER             STATE
        > configmap/owner   being deleted; its dependents stay
        >
        > The owner reference cannot be removed from pod/work, because every change is refused
        >   Reason   ValidatingAdmissionPolicy 'frozen' with binding 'frozen' denied request: no updates
        >   Fix      if the policy need not protect the object that it refuses, exclude that one object; without the whole policy, all deletions that it holds back would finish:
        >              kubectl edit validatingadmissionpolicybinding frozen --kubeconfig=KUBECONFIG
        > exit status 2
    "#]]);
}

#[test]
fn x1_late_job_is_awaited_and_late_pod_is_a_deadlock() {
    for (kind, expected) in [("job", "wait for it"), ("pod", "--cascade=background")] {
        let (front, _) = crate::world::start(
            "cm/owner @shop finalizers=[foregroundDeletion] deleting
             cm/key @shop owners=[cm/owner!] finalizers=[example.com/backup] deleting",
        );
        let now = gc_tests::sim::Timestamp::now();
        front.with(|server| server.load(now, &format!("{kind}/late @shop owners=[cm/owner!]"))).unwrap();
        let output = crate::world::run(&front, "why cm/owner").0;
        assert!(output.contains(expected), "{output}");
        assert_eq!(output.contains("--cascade=background"), kind == "pod", "{output}");
    }
}

#[test]
fn x1_expired_lease_is_no_running_collector() {
    let (front, _) = crate::world::start(
        "lease kube-system/kube-controller-manager 1s
         lease kube-system/gc-daemon 150s
         cm/left @shop owners=[cm/gone#g]",
    );
    let output = crate::world::run(&front, "why cm/left").0;
    for expected in ["may or may not run", "gc-daemon was last renewed", "--controllers"] {
        assert!(output.contains(expected), "{output}");
    }
}
