cause: The operator's role lacks the deletion of claims. The grant is for one claim, and names its data first.
operators:
  ledger:
    workloads:
      ledger:
        retries: {every: 16m, count: 4}
        log:
          - 'ERROR shop/main: persistentvolumeclaims "main-0" is forbidden: User "system:serviceaccount:ledger-system:ledger" cannot delete resource "persistentvolumeclaims" in API group "" in the namespace "shop"'
objects:
  - object: PersistentVolumeClaim shop/main-0
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, volumeName: disk-0}
    status: {phase: Bound}
  - object: PersistentVolume disk-0
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 1Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: shop, name: main-0, uid: $(uid PersistentVolumeClaim shop/main-0)}
      csi: {driver: disk.example, volumeHandle: "0"}
      persistentVolumeReclaimPolicy: Delete
    status: {phase: Bound}
  - object: Server shop/main
    controller: manager
    finalizers: [ledger.example/wipe]
    deleted: 2h
why: servers.ledger.example/main -n shop
expect:
  outlook: [Stuck]
  cause: [the data of persistentvolumeclaim/main-0]
  step: [kubectl create role ... --resource-name=main-0, kubectl patch persistentvolume/disk-0]
  never: [kubectl create clusterrole]
