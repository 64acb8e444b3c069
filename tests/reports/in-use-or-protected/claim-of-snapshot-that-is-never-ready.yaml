url: https://github.com/kubernetes-csi/external-snapshotter/issues/1305
cause: >-
  A VolumeSnapshot of the claim names a class that does not exist, and never becomes ready. The snapshot controller keeps
  its finalizer on the claim for as long as that snapshot exists. Delete the snapshot.
operators:
  snapshot-controller:
    workloads:
      snapshot-controller:
        log:
          - 'I0603 10:02:11.530871       1 snapshot_controller.go:1013] Keeping PVC wiki/uploads, it is used by snapshot wiki/nightly-typo'
objects:
  - object: PersistentVolumeClaim wiki/uploads
    finalizers: [snapshot.storage.kubernetes.io/pvc-as-source-protection]
    finalizersBy: snapshot-controller
    writes: [{by: kube-controller-manager, ago: 3h, patch: {metadata: {finalizers: [snapshot.storage.kubernetes.io/pvc-as-source-protection]}}}]
    deleted: 3h
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 10Gi}}
      storageClassName: rook-ceph-block
      volumeName: pvc-c08d37b1
    statusBy: kube-controller-manager
    status: {phase: Bound}
  - object: PersistentVolume pvc-c08d37b1
    by: csi-provisioner
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 10Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: wiki, name: uploads, uid: "$(uid PersistentVolumeClaim wiki/uploads)"}
      csi: {driver: rook-ceph.rbd.csi.ceph.com, volumeHandle: 0001-0009-c08d37b1}
      persistentVolumeReclaimPolicy: Delete
      storageClassName: rook-ceph-block
    statusBy: kube-controller-manager
    status: {phase: Bound}
  - object: VolumeSnapshot wiki/nightly-typo
    controller: snapshot-controller
    created: 2d
    spec: {volumeSnapshotClassName: csi-rdb-snapclass, source: {persistentVolumeClaimName: uploads}}
    status:
      error:
        message: Failed to get snapshot class with error volumesnapshotclass.snapshot.storage.k8s.io "csi-rdb-snapclass" not found
        time: $(ago 2d)
  - object: VolumeSnapshot wiki/weekly
    controller: snapshot-controller
    created: 1d
    spec: {volumeSnapshotClassName: csi-rbdplugin-snapclass, source: {persistentVolumeClaimName: uploads}}
    status: {readyToUse: true, restoreSize: 10Gi}
why: pvc/uploads -n wiki
expect:
  outlook: [Stuck]
  cause: [nightly-typo]
  step: [[delete ... nightly-typo, delete the VolumeSnapshots]]
  never: [needs no action, start it, kubectl delete ... weekly]
follow:
  run: [delete ... nightly-typo]
  then:
    - object: PersistentVolumeClaim wiki/uploads
      by: Deployment kube-system/snapshot-controller
      removes: snapshot.storage.kubernetes.io/pvc-as-source-protection
      ifGone: [VolumeSnapshot wiki/nightly-typo]
