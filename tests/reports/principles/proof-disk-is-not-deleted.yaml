cause: The volume is released and not terminating. The crashing provisioner of another driver shares the word "aws".
objects:
  - object: PersistentVolume disk-0
    annotations: {pv.kubernetes.io/provisioned-by: ebs.csi.aws.com}
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 1Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: shop, name: data, uid: 0c5a7d1e-2f43-4b6a-9c80-1d2e3f4a5b6c}
      csi: {driver: ebs.csi.aws.com, volumeHandle: vol-0}
      persistentVolumeReclaimPolicy: Delete
    status: {phase: Released}
    events:
      - {reason: VolumeFailedDelete, message: "rpc error: code = Internal desc = VolumeInUse: vol-0 is attached to i-1", first: 3h, last: 2m, count: 40}
why: pv/disk-0
expect:
  cause: [deletion is stuck, VolumeInUse, Data that is lost]
  step: [detach it, kubectl patch persistentvolume/disk-0]
  never: [is not being deleted, is crashing, needs an administrator]
