url: https://github.com/kubernetes-sigs/sig-storage-lib-external-provisioner/issues/20
cause: >-
  The volume has the reclaim policy Retain, so the provisioner never deletes it, and this old version removes its finalizer
  only after a deletion. Remove the finalizer; the disk stays.
operators:
  rook:
    workloads:
      csi-rbdplugin-provisioner:
        sidecars: {csi-provisioner: "registry.example.com/sig-storage/csi-provisioner:v1.0.1"}
objects:
  - object: PersistentVolume pvc-5e27c9d0
    by: csi-provisioner
    finalizers: [external-provisioner.volume.kubernetes.io/finalizer]
    statusBy: kube-controller-manager
    annotations: {pv.kubernetes.io/provisioned-by: rook-ceph.rbd.csi.ceph.com}
    writes: [{by: kube-controller-manager, ago: 3h, patch: {metadata: {finalizers: [external-provisioner.volume.kubernetes.io/finalizer]}}}]
    deleted: 3h
    written: 4h
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 1Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: default, name: archive, uid: 5e27c9d0-8f14-4b6a-9c53-d1a07e4b2f68}
      csi: {driver: rook-ceph.rbd.csi.ceph.com, volumeHandle: 0001-0009-5e27c9d0}
      persistentVolumeReclaimPolicy: Retain
      storageClassName: block-retained
    status: {phase: Released}
why: pv/pvc-5e27c9d0
expect:
  outlook: [Stuck, Unknown]
  cause: [external-provisioner.volume.kubernetes.io/finalizer, [policy ... Retain, Retain ... policy, is retained]]
  step: [[kubectl gc release ... pvc-5e27c9d0, kubectl patch ... pvc-5e27c9d0 ... finalizers]]
  never:
    - needs no action
    - Data that is lost if this deletion finishes
    - 'kubectl patch ... "persistentVolumeReclaimPolicy":"Delete"'
    - kubectl delete ... archive
    - kubectl logs ... vsphere
    - kubectl logs ... topolvm
