url: https://github.com/kubernetes-csi/external-snapshotter/issues/412
cause: >-
  The VolumeSnapshotClass was deleted first. Without it, the sidecar sends no credentials, and the driver refuses to delete
  the snapshot. That holds the content, which holds the VolumeSnapshot. Create the class again.
operators:
  rook:
    workloads:
      csi-rbdplugin-provisioner:
        logs:
          csi-snapshotter:
            - 'E1106 14:20:31.402113       1 snapshot_controller_base.go:261] could not sync content "snapcontent-91c7e2d0": failed to delete snapshot "snapcontent-91c7e2d0", err: failed to delete snapshot content snapcontent-91c7e2d0: "rpc error: code = Internal desc = provided secret is empty"'
objects:
  - object: VolumeSnapshot ledger/before-upgrade
    controller: snapshot-controller
    finalizers: [snapshot.storage.kubernetes.io/volumesnapshot-bound-protection]
    deleted: 4h
    spec: {volumeSnapshotClassName: csi-rbdplugin-snapclass, source: {persistentVolumeClaimName: data}}
    status: {boundVolumeSnapshotContentName: snapcontent-91c7e2d0, readyToUse: true, restoreSize: 10Gi}
  - object: VolumeSnapshotContent snapcontent-91c7e2d0
    by: snapshot-controller
    statusBy: csi-snapshotter
    finalizers: [snapshot.storage.kubernetes.io/volumesnapshotcontent-bound-protection]
    annotations:
      snapshot.storage.kubernetes.io/deletion-secret-name: rook-csi-rbd-provisioner
      snapshot.storage.kubernetes.io/deletion-secret-namespace: rook-ceph
      snapshot.storage.kubernetes.io/volumesnapshot-being-deleted: "yes"
    deleted: 4h
    spec:
      deletionPolicy: Delete
      driver: rook-ceph.rbd.csi.ceph.com
      source: {volumeHandle: 0001-0009-rook-ceph-52aa}
      volumeSnapshotClassName: csi-rbdplugin-snapclass
      volumeSnapshotRef: {kind: VolumeSnapshot, namespace: ledger, name: before-upgrade, uid: $(uid VolumeSnapshot ledger/before-upgrade)}
    status: {readyToUse: true, snapshotHandle: 0001-0009-rook-ceph-77f1}
    events:
      - {reason: SnapshotDeleteError, message: Failed to delete snapshot, from: csi-snapshotter, first: 4h, last: 4m, count: 55}
why: volumesnapshot/before-upgrade -n ledger
expect:
  outlook: [Stuck]
  cause: [snapcontent-91c7e2d0, [provided secret is empty, csi-rbdplugin-snapclass]]
  step: [[create ... csi-rbdplugin-snapclass, kubectl logs ... csi-rbdplugin-provisioner, kubectl gc release ... snapcontent-91c7e2d0]]
  # The last text was added after a false answer.
  never: [needs no action, start it, kubectl logs ... vsphere, csi-snapshotter of ... deployment.apps/snapshot-controller]
