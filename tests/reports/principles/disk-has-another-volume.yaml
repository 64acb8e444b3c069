cause: Somebody has made a second volume for a retained disk, and a claim uses that. `restore` refuses the first.
objects:
  - object: PersistentVolume disk-old
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 1Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: shop, name: data, uid: 0c5a7d1e-2f43-4b6a-9c80-1d2e3f4a5b6c}
      csi: {driver: disks.example, volumeHandle: vol-3}
      persistentVolumeReclaimPolicy: Retain
    status: {phase: Released}
  - object: PersistentVolume disk-new
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 1Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: shop, name: moved, uid: 1c5a7d1e-2f43-4b6a-9c80-1d2e3f4a5b6c}
      csi: {driver: disks.example, volumeHandle: vol-3}
      persistentVolumeReclaimPolicy: Retain
    status: {phase: Bound}
why: pv/disk-old
expect:
  cause: [claim shop/moved has this disk ... disk-new]
  never: [kubectl gc restore]
