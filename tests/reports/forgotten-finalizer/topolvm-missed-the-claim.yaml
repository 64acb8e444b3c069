# not in the table
url: https://github.com/topolvm/topolvm/issues/278
cause: >-
  The claim of an ephemeral volume was deleted while TopoLVM's controller was down. The controller runs again, but has missed
  the event and never looks at the claim. Remove the finalizer.
operators:
  topolvm:
    workloads:
      controller:
        since: 175m
        log:
          - '{"level":"info","ts":"$(ago 175m)","logger":"setup","msg":"starting manager"}'
          - '{"level":"info","ts":"$(ago 174m)","logger":"controller-runtime.manager.controller.persistentvolumeclaim","msg":"Starting workers","worker count":1}'
objects:
  - object: Pod search/indexer-0
    gone: true
  - object: PersistentVolumeClaim search/indexer-0-scratch
    # TopoLVM's webhook adds the finalizer when the claim is created.
    by: kube-controller-manager
    owners: [Pod search/indexer-0]
    annotations: {volume.beta.kubernetes.io/storage-provisioner: topolvm.cybozu.com, volume.kubernetes.io/selected-node: worker-2}
    finalizers: [topolvm.cybozu.com/pvc]
    writes: [{by: kube-controller-manager, ago: 3h, patch: {metadata: {finalizers: [topolvm.cybozu.com/pvc]}}}]
    deleted: 3h
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 1Gi}}
      storageClassName: topolvm-provisioner
      volumeName: pvc-9b30e6f2
    status: {phase: Bound}
  - object: PersistentVolume pvc-9b30e6f2
    by: csi-provisioner
    annotations: {pv.kubernetes.io/provisioned-by: topolvm.cybozu.com}
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 1Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: search, name: indexer-0-scratch, uid: "$(uid PersistentVolumeClaim search/indexer-0-scratch)"}
      csi: {driver: topolvm.cybozu.com, volumeHandle: 41c7a0de-6b25-4f83-9d10-e2f58c3a7b64}
      persistentVolumeReclaimPolicy: Delete
      storageClassName: topolvm-provisioner
    statusBy: kube-controller-manager
    status: {phase: Bound}
why: pvc/indexer-0-scratch -n search
expect:
  outlook: [Stuck, Unknown]
  cause: [topolvm.cybozu.com/pvc, topolvm-system]
  step: [[kubectl gc release ... indexer-0-scratch, kubectl patch ... indexer-0-scratch]]
  never: [needs no action, keeps failing, kubectl delete pod ... indexer-0, kubectl logs ... kube-controller-manager, kubectl logs ... longhorn, kubectl logs ... rook-ceph, kubectl logs ... kubeblocks]
