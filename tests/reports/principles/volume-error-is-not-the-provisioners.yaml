cause: The error is from Kubernetes, and the provisioner whose finalizer the volume has says nothing.
objects:
  - object: PersistentVolume disk-7
    finalizers: [external-provisioner.volume.kubernetes.io/finalizer]
    deleted: 4h
    written: 3h
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 1Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: shop, name: data, uid: 0c5a7d1e-2f43-4b6a-9c80-1d2e3f4a5b6c}
      csi: {driver: disks.example, volumeHandle: vol-7}
      persistentVolumeReclaimPolicy: Delete
    status: {phase: Failed, message: "error getting deleter volume plugin for volume \"disk-7\": no deletable volume plugin matched"}
    events:
      - {reason: VolumeFailedDelete, from: persistentvolume-controller, message: "error getting deleter volume plugin for volume \"disk-7\": no deletable volume plugin matched", first: 3h, last: 2m, count: 40}
why: pv/disk-7
expect:
  cause: [no deletable volume plugin]
  never: [keeps failing, retries by itself]
