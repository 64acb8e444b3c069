cause: A tenant may delete the pod, which destroys the volume, but may not retain the volume.
objects:
  - object: PersistentVolumeClaim shop/data
    finalizers: [kubernetes.io/pvc-protection]
    deleted: 3h
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, volumeName: disk-0}
    status: {phase: Bound}
  - object: PersistentVolume disk-0
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 1Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: shop, name: data, uid: $(uid PersistentVolumeClaim shop/data)}
      csi: {driver: ebs.csi.aws.com, volumeHandle: vol-0}
      persistentVolumeReclaimPolicy: Delete
    status: {phase: Bound}
  - object: Pod shop/db
    spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}
why: pvc/data -n shop
user:
  localRules: {shop: ["* * *"]}
expect:
  outlook: [Stuck]
  step:
    - Keep ... needs an administrator ... may not patch persistentvolumes
    - Fix ... change nothing until an administrator
    - kubectl delete pod/db
  never: [may not delete pods]
