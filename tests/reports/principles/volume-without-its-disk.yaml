cause: The provisioner fails to delete a disk that its driver does not find.
objects:
  - object: PersistentVolume disk-7
    annotations: {pv.kubernetes.io/provisioned-by: disks.example}
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 1Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: shop, name: data, uid: 0c5a7d1e-2f43-4b6a-9c80-1d2e3f4a5b6c}
      csi: {driver: disks.example, volumeHandle: vol-7}
      persistentVolumeReclaimPolicy: Delete
    status: {phase: Released}
    events:
      - {reason: VolumeFailedDelete, message: "rpc error: code = NotFound desc = vol-7 does not exist", first: 3h, last: 2m, count: 40}
why: pv/disk-7
expect:
  cause: [disk may be gone already ... vol-7 does not exist, perhaps the data of ... if the disk still exists]
