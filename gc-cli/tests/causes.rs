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
        > This answer is incomplete, because requests failed for metrics.k8s.io/v1beta1 (the API server cannot reach this API)
        >
        > namespace/shop has been terminating for 3d and is stuck. It needs manual action.
        >
        > API metrics.k8s.io/v1beta1 is not available, so nobody knows whether it has objects here
        >   Reason   endpoints for service/metrics-server in "kube-system" have no addresses
        >   Fix      repair it; if it was uninstalled, run kubectl delete apiservice v1beta1.metrics.k8s.io --kubeconfig=KUBECONFIG
        >
        > Finalizer example.com/hold on configmap/settings
        >   Holds        namespace/shop
        >   Controller   unknown; nothing shows who has added the finalizer
        >   Fix          find the controller that uses this finalizer, and start it or look at its log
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
        >   Controller   cert-manager, which is not running: it has no pod, and the Lease kube-system/cert-manager-controller was last renewed 3d ago
        >   Fix          reinstall cert-manager with its webhook; uninstall it only after all Challenges are deleted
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
        > namespace/rook-ceph has been terminating for 3d. It may still be in progress; nothing proves that it is stuck.
        >
        > Finalizer cephcluster.ceph.rook.io on cephcluster.ceph.rook.io/main
        >   Holds        namespace/rook-ceph
        >   Controller   the Rook operator, which was not found: no pod or Lease has rook-ceph-operator in its name
        >   Fix          start the operator; its log names the buckets, volumes or images that must be deleted first
        >   If removed   Ceph daemons, pools and data stay, and nothing manages them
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
        > Finalizer longhorn.io on volume.longhorn.io/data
        >   Holds        namespace/longhorn-system
        >   Controller   Longhorn, which was not found: no pod or Lease has longhorn-manager in its name
        >   Fix          start Longhorn, then uninstall it with its uninstall job; if its webhook has no Service, delete the webhook configuration first
        >   If removed   the replicas' data stays on the disks, or a volume can no longer be repaired
        >
        > No finalizer can be removed from volume.longhorn.io/data, because every change is refused
        >   Reason   Internal error occurred: failed calling webhook "webhook.example.com": service "webhook" not found
        >   Fix      start the program behind the webhook; if it was uninstalled, delete its webhook configuration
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
        > volumeattachment.storage.k8s.io/csi-1 has been terminating for 3d. It may still be in progress; nothing proves that it is stuck.
        >
        > Finalizer external-attacher/ebs-csi-aws-com on volumeattachment.storage.k8s.io/csi-1
        >   Controller   the CSI attacher of the driver that the finalizer names, which may or may not run: nothing shows who has added the finalizer
        >   Fix          start the driver, and look at status.detachError of the VolumeAttachment
        >   If removed   the volume may stay attached to its old node, so that two nodes write to it or no other node can mount it
        >   Status       detachError: rpc error: code = NotFound desc = instance i-0abc not found
        > exit status 2
    "#]]);
}

#[test]
fn x1_application_whose_project_was_deleted_first() {
    check(&expect![[r#"
        define Application applications.argoproj.io
        applications/shop @argocd finalizers=[resources-finalizer.argocd.argoproj.io] deleting
        condition applications.argoproj.io/shop @argocd DeletionError error getting app project "shop": appproject.argoproj.io "shop" not found
        pod/argocd-application-controller-0 @argocd
        $ why application/shop -n argocd
        > application.argoproj.io/shop has been terminating for 3d. It may still be in progress; nothing proves that it is stuck.
        >
        > Finalizer resources-finalizer.argocd.argoproj.io on application.argoproj.io/shop
        >   Controller   Argo CD, which runs: there is a pod argocd/argocd-application-controller-0
        >   Fix          look at the Application's conditions; restore its AppProject or the connection to its cluster
        >   If removed   everything that the Application deployed keeps running, and nothing manages it
        >   Status       DeletionError: error getting app project "shop": appproject.argoproj.io "shop" not found
        > exit status 2
    "#]]);
}

#[test]
fn x1_load_balancer_without_permission() {
    check(&expect![[r#"
        define Ingress ingresses.networking.k8s.io
        ingresses/web @shop finalizers=[ingress.k8s.aws/resources] deleting
        warning ingresses.networking.k8s.io/web @shop FailedDeployModel AccessDenied: not authorized to perform elasticloadbalancing:DeleteLoadBalancer
        pod/aws-load-balancer-controller-7d9f-x @kube-system
        $ why ingress/web
        > ingress.networking.k8s.io/web has been terminating for 3d. It may still be in progress; nothing proves that it is stuck.
        >
        > Finalizer ingress.k8s.aws/resources on ingress.networking.k8s.io/web
        >   Controller   the AWS Load Balancer Controller, which runs: there is a pod kube-system/aws-load-balancer-controller-7d9f-x
        >   Fix          look in the controller's log for AccessDenied or DependencyViolation
        >   If removed   the load balancer and its security groups stay and cost money
        >   Event        FailedDeployModel: AccessDenied: not authorized to perform elasticloadbalancing:DeleteLoadBalancer (30m ago)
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
        pod/kustomize-controller-7d9f-x @flux-system
        $ why ns/shop
        > namespace/shop has been terminating for 3d. It may still be in progress; nothing proves that it is stuck.
        >
        > Finalizer finalizers.fluxcd.io on kustomization.kustomize.toolkit.fluxcd.io/shop
        >   Holds        namespace/shop
        >   Controller   Flux, which runs: there is a pod flux-system/kustomize-controller-7d9f-x
        >   Fix          start Flux, and restore the ServiceAccount that this object names; uninstall with flux uninstall
        >   If removed   everything that this object deployed keeps running, and nothing manages it
        >   Status       Ready: serviceaccounts "deployer" not found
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
        > Finalizer example.com/backup on backup.example.com/daily
        >   Controller   unknown; nothing shows who has added the finalizer
        >   Fix          find the controller that uses this finalizer, and start it or look at its log
        >   If removed   whatever the controller would have cleaned up stays
        >
        > No finalizer can be removed from backup.example.com/daily, because every change is refused
        >   Reason   Backup.example.com "daily" is invalid: spec.schedule: Invalid value: "object": field is immutable
        >   Fix      correct the fields that the reason names; if nobody has set them, a webhook changes them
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
        > Finalizer batch.kubernetes.io/job-tracking on pod/import-1
        >   Controller   the Job controller, which runs: node-1 holds the Lease kube-system/kube-controller-manager
        >   Fix          let the Job controller run; if a webhook refuses its change of the pod, correct the webhook
        >   If removed   the Job may start another pod or never finish
        >
        > No finalizer can be removed from pod/import-1, because every change is refused
        >   Reason   Pod "import-1" is invalid: spec: Forbidden: pod updates may not change fields other than `spec.containers[*].image`
        >   Fix      correct the fields that the reason names; if nobody has set them, a webhook changes them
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
        >   Controller   snapshot-controller, which is not running: it has no pod, and the Lease kube-system/snapshot-controller-leader was last renewed 2d ago
        >   Fix          look at the events of the VolumeSnapshotContent, and start the CSI snapshotter
        >   If removed   the snapshot may stay in the storage system
        >   Event        SnapshotContentMissing: VolumeSnapshotContent is missing (30m ago)
        > exit status 2
    "#]]);
}

#[test]
fn x1_machine_pool_without_its_cluster() {
    check(&expect![[r#"
        define MachinePool machinepools.cluster.x-k8s.io
        machinepools/workers @shop finalizers=[machinepool.cluster.x-k8s.io] deleting
        condition machinepools.cluster.x-k8s.io/workers @shop Ready failed to retrieve kubeconfig secret for Cluster shop/main: secret not found
        pod/capi-controller-manager-7d9f-x @capi-system
        $ why machinepool/workers
        > machinepool.cluster.x-k8s.io/workers has been terminating for 3d. It may still be in progress; nothing proves that it is stuck.
        >
        > Finalizer machinepool.cluster.x-k8s.io on machinepool.cluster.x-k8s.io/workers
        >   Controller   Cluster API, which runs: there is a pod capi-system/capi-controller-manager-7d9f-x
        >   Fix          check whether the workload cluster and its kubeconfig still exist, because some versions need both
        >   If removed   instances may keep running
        >   Status       Ready: failed to retrieve kubeconfig secret for Cluster shop/main: secret not found
        > exit status 2
    "#]]);
}

#[test]
fn x1_definition_with_a_held_object() {
    check(&expect![[r#"
        define Cluster cephclusters.ceph.rook.io
        cephclusters/main @rook-ceph finalizers=[cephcluster.ceph.rook.io]
        pod/rook-ceph-operator-7d9f-x @rook-ceph
        delete crd/cephclusters.ceph.rook.io
        $ why crd/cephclusters.ceph.rook.io
        > customresourcedefinition.apiextensions.k8s.io/cephclusters.ceph.rook.io has been terminating for 3d. It may still be in progress; nothing proves that it is stuck.
        >
        > Finalizer cephcluster.ceph.rook.io on cluster.ceph.rook.io/main -n rook-ceph
        >   Holds        customresourcedefinition.apiextensions.k8s.io/cephclusters.ceph.rook.io
        >   Controller   the Rook operator, which runs: there is a pod rook-ceph/rook-ceph-operator-7d9f-x
        >   Fix          start the operator; its log names the buckets, volumes or images that must be deleted first
        >   If removed   Ceph daemons, pools and data stay, and nothing manages them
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
        >   Fix          to keep the data, first set persistentVolumeReclaimPolicy: Retain on the volume; then delete the pods that use the claim, including completed ones
        >   If removed   the volume can be deleted while a pod uses it, and its data is lost
        > exit status 2
    "#]]);
}

#[test]
fn x1_istio_operator_in_the_same_namespace() {
    check(&expect![[r#"
        define IstioOperator istiooperators.install.istio.io
        istiooperators/main @istio-operator finalizers=[istio-finalizer.install.istio.io]
        delete ns/istio-operator
        $ why ns/istio-operator
        > namespace/istio-operator has been terminating for 3d. It may still be in progress; nothing proves that it is stuck.
        >
        > Finalizer istio-finalizer.install.istio.io on istiooperator.install.istio.io/main
        >   Holds        namespace/istio-operator
        >   Controller   the old Istio operator, which was not found: no pod or Lease has istio-operator in its name
        >   Fix          the operator no longer exists: remove the finalizer, then run istioctl uninstall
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
        > deployment.apps/web has been terminating for 3d. It may still be in progress; nothing proves that it is stuck.
        >
        > Finalizer example.com/hold on pod/web-1-a, pod/web-1-b
        >   Holds        replicaset.apps/web-1, which holds deployment.apps/web
        >   Controller   unknown; nothing shows who has added the finalizer
        >   Fix          find the controller that uses this finalizer, and start it or look at its log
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
        > deployment.apps/web has been terminating for 3d. It may still be in progress; nothing proves that it is stuck.
        >
        > Finalizer foregroundDeletion on deployment.apps/web
        >   Controller   the garbage collector, which runs: node-1 holds the Lease kube-system/kube-controller-manager
        >   Fix          release the dependents that block it; if there are none, restart the garbage collector
        >   If removed   the object is deleted before its dependents, which are deleted in the background
        > exit status 2
    "#]]);
}

#[test]
fn x1_service_without_a_cloud_controller() {
    check(&expect![[r#"
        svc/web @shop finalizers=[service.kubernetes.io/load-balancer-cleanup] deleting
        $ why svc/web
        > service/web has been terminating for 3d. It may still be in progress; nothing proves that it is stuck.
        >
        > Finalizer service.kubernetes.io/load-balancer-cleanup on service/web
        >   Controller   the cloud controller manager, which may or may not run: no Lease kube-system/cloud-controller-manager was found
        >   Fix          look at the events of the Service, and check cloud credentials and quota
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
        > Finalizer finalizer.managedresource.crossplane.io on bucket.s3.aws.m.upbound.io/data
        >   Holds        namespace/shop
        >   Controller   the Crossplane provider of this kind, which may or may not run: nothing shows who has added the finalizer
        >   Fix          clean up by hand, then remove the finalizer: the controller has to create an object, which is not possible in a namespace that is being deleted
        >   If removed   the cloud resource stays and costs money
        >   Status       Synced: cannot track ProviderConfig usage: providerconfigusages.aws.m.upbound.io "a" is forbidden: unable to create new content in namespace shop because it is being terminated
        > exit status 2
    "#]]);
}
