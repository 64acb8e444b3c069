url: https://github.com/JaeAeich/poiesis/issues/45
cause: The pods of a finished task still name the claim. Delete them or their Jobs.
objects:
  - object: PersistentVolumeClaim poiesis/pvc-task-41
    by: OpenAPI-Generator
    created: 9h
    deleted: 8h
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 10Gi}}
      storageClassName: rook-ceph-block
      volumeName: pvc-5e72ab90
    statusBy: kube-controller-manager
    status: {phase: Bound}
  - object: PersistentVolume pvc-5e72ab90
    by: csi-provisioner
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 10Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: poiesis, name: pvc-task-41, uid: "$(uid PersistentVolumeClaim poiesis/pvc-task-41)"}
      csi: {driver: rook-ceph.rbd.csi.ceph.com, volumeHandle: 0001-0009-5e72ab90}
      persistentVolumeReclaimPolicy: Delete
      storageClassName: rook-ceph-block
    statusBy: kube-controller-manager
    status: {phase: Bound}
  - object: Job poiesis/te-task-41-0
    by: OpenAPI-Generator
    created: 9h
  - object: Pod poiesis/te-task-41-0-x7k2p
    by: kube-controller-manager
    owners: [Job poiesis/te-task-41-0]
    created: 9h
    state: succeeded
    spec: &mounts
      restartPolicy: Never
      volumes: [{name: task, persistentVolumeClaim: {claimName: pvc-task-41}}]
  - object: Job poiesis/te-task-41-1
    by: OpenAPI-Generator
    created: 9h
  - object: Pod poiesis/te-task-41-1-m4q9d
    by: kube-controller-manager
    owners: [Job poiesis/te-task-41-1]
    created: 9h
    state: succeeded
    spec: *mounts
why: pvc/pvc-task-41 -n poiesis
expect:
  outlook: [Stuck]
  cause: [te-task-41-0, te-task-41-1]
  step: [kubectl delete ... te-task-41-]
  never: [needs no action, start it, kubectl scale]
follow:
  run: [delete ... te-task-41-]
  then:
    - object: PersistentVolumeClaim poiesis/pvc-task-41
      removes: kubernetes.io/pvc-protection
      ifGone: [Pod poiesis/te-task-41-0-x7k2p, Pod poiesis/te-task-41-1-m4q9d]
