url: https://github.com/arangodb/kube-arangodb/issues/157
cause: >-
  The operator looks at a claim only on behalf of its ArangoDeployment. That is already gone, so the operator runs but
  never removes its finalizer, and logs nothing. No pod uses the claim. Remove the finalizer.
objects:
  - object: ArangoDeployment graphs/routes
    gone: true
  - object: PersistentVolumeClaim graphs/routes-dbserver-k4t9zq2m
    by: arangodb_operator
    statusBy: kube-controller-manager
    owners: [ArangoDeployment graphs/routes]
    labels: {app: arangodb, arango_deployment: routes, role: dbserver}
    finalizers: [pvc.database.arangodb.com/member-exists]
    writes: [{by: kube-controller-manager, ago: 7h, patch: {metadata: {finalizers: [pvc.database.arangodb.com/member-exists]}}}]
    deleted: 7h
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 8Gi}}
      storageClassName: rook-ceph-block
      volumeName: pvc-91be40d6
    status: {phase: Bound}
  - object: PersistentVolume pvc-91be40d6
    by: csi-provisioner
    statusBy: kube-controller-manager
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 8Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: graphs, name: routes-dbserver-k4t9zq2m, uid: "$(uid PersistentVolumeClaim graphs/routes-dbserver-k4t9zq2m)"}
      csi: {driver: rook-ceph.rbd.csi.ceph.com, volumeHandle: 0001-0009-91be40d6}
      persistentVolumeReclaimPolicy: Delete
      storageClassName: rook-ceph-block
    status: {phase: Bound}
why: pvc/routes-dbserver-k4t9zq2m -n graphs
expect:
  outlook: [Stuck, Unknown]
  cause:
    - pvc.database.arangodb.com/member-exists
    - - arangodeployment ... gone
      - arangodeployment ... no longer exists
      - arangodeployment ... does not exist
      - arangodeployment ... not found
      - arangodeployment ... was deleted
      - arangodeployment ... missing
      - owner ... gone
      - owner ... no longer exists
      - owner ... does not exist
      - owner ... was deleted
      - missing owner
  step: [[kubectl gc release ... routes-dbserver-k4t9zq2m, kubectl patch ... routes-dbserver-k4t9zq2m]]
  never: [needs no action, start it, kubectl delete pod, kubectl scale, kubectl logs ... csi-rbdplugin, kubectl logs ... argocd]
knownMiss: The answer asks to check whether the ArangoDeployment exists, and does not say that it is gone.
