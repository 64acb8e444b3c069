cause: A static volume has the policy Delete, and Kubernetes cannot delete its kind of disk.
objects:
  - object: PersistentVolume disk-7
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 1Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: shop, name: data, uid: 0c5a7d1e-2f43-4b6a-9c80-1d2e3f4a5b6c}
      nfs: {server: nfs.example, path: /data}
      persistentVolumeReclaimPolicy: Delete
    status: {phase: Failed, message: "error getting deleter volume plugin for volume \"disk-7\": no deletable volume plugin matched"}
    events:
      - {reason: VolumeFailedDelete, from: persistentvolume-controller, message: "error getting deleter volume plugin for volume \"disk-7\": no deletable volume plugin matched", first: 3h, last: 2m, count: 40}
why: pv/disk-7
expect:
  cause: [no deletable volume plugin, from the volume controller of Kubernetes]
  step: [remove it in the storage system]
  never: [retries by itself, when the controller finishes]
