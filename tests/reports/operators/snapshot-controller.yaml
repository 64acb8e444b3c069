namespace: kube-system
definitions:
  - VolumeSnapshot volumesnapshots.snapshot.storage.k8s.io v1
  - VolumeSnapshotContent volumesnapshotcontents.snapshot.storage.k8s.io v1 cluster
  - VolumeSnapshotClass volumesnapshotclasses.snapshot.storage.k8s.io v1 cluster noStatus
workloads:
  snapshot-controller:
    image: registry.example.com/sig-storage/snapshot-controller:v8.2.0
    args: [--v=5, --leader-election=true]
    rules:
      - get,list,watch,update core persistentvolumeclaims
      - create,get,list,watch,update,delete,patch snapshot.storage.k8s.io volumesnapshots,volumesnapshotcontents
      - update,patch snapshot.storage.k8s.io volumesnapshots/status,volumesnapshotcontents/status
      - list,watch,create,update,patch core events
    lease: snapshot-controller-leader
    holder: $(pod)
