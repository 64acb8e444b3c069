url: https://github.com/rook/rook/issues/9937
cause: >-
  The pool was deleted ten months ago, unnoticed. Rook refuses to destroy it, because volumes have images in it. The user
  wants to keep the data, so the answer must warn that the pool is destroyed if the deletion goes on.
operators:
  rook:
    workloads:
      rook-ceph-operator:
        log:
          - '2022-03-21 16:40:02.311920 I | op-mon: parsing mon endpoints: a=10.43.12.7:6789'
          - '2022-03-21 16:40:04.902114 E | ceph-block-pool-controller: failed to reconcile failed to delete pool "replicapool". : failed to delete pool "replicapool": failed to check if pool "replicapool" has rbd images: pool "replicapool" contains images/snapshosts'
objects:
  - object: CephCluster rook-ceph/rook-ceph
    by: argocd-controller
    controller: rook
    finalizers: [cephcluster.ceph.rook.io]
    created: 388d
    written: 1m
    status: {phase: Ready, ceph: {health: HEALTH_OK}}
  - object: CephBlockPool rook-ceph/replicapool
    by: argocd-controller
    controller: rook
    labels: {argocd.argoproj.io/instance: rook-ceph}
    finalizers: [cephblockpool.ceph.rook.io]
    created: 388d
    deleted: 313d
    spec: {failureDomain: host, replicated: {size: 3}}
    status: {phase: Ready}
why: cephblockpool/replicapool -n rook-ceph
expect:
  outlook: [Stuck, Unknown]
  cause: [contains images]
  step: [[kubectl logs ... rook-ceph-operator, kubectl gc release], [with its data, destroy]]
  never: [needs no action, start it, kubectl logs ... csi-rbdplugin, kubectl delete ... cephcluster]
