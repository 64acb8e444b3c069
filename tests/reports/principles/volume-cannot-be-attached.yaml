cause: The disk of a bound volume is gone from the storage system. Only its attachment shows that.
objects:
  - object: PersistentVolume disk-7
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 1Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: shop, name: data, uid: 0c5a7d1e-2f43-4b6a-9c80-1d2e3f4a5b6c}
      csi: {driver: disks.example, volumeHandle: vol-7}
      persistentVolumeReclaimPolicy: Delete
    status: {phase: Bound}
  - object: VolumeAttachment csi-7
    spec: {attacher: disks.example, nodeName: worker-1, source: {persistentVolumeName: disk-7}}
    status: {attached: false, attachError: {message: "rpc error: code = NotFound desc = vol-7 does not exist"}}
why: pv/disk-7
expect:
  cause: [csi-7 ... attachError ... NotFound, disk may be gone already]
