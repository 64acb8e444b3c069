url: https://github.com/rook/rook/issues/12516
cause: >-
  The bucket claim and its StorageClass were removed in one commit. Rook needs the class to find the object store, and fails
  without it. Create the class again, or remove the finalizer and the bucket by hand.
operators:
  rook:
    workloads:
      rook-ceph-operator:
        rules:
          - get,list,watch,update ceph.rook.io cephclusters,cephblockpools,cephclusters/status,cephblockpools/status
          - get,list,watch,patch,create,update,delete core events,persistentvolumes,persistentvolumeclaims,services
          - get,list,watch,create,update,delete objectbucket.io objectbucketclaims,objectbuckets,objectbucketclaims/status,objectbuckets/status
          - get,create,update,delete core secrets,configmaps
          - get storage.k8s.io storageclasses
        retries: {every: 16m, count: 8}
        log:
          - 'I0715 00:04:01.180452       1 controller.go:217]  "msg"="reconciling claim" "key"="traces/tempo-blocks"'
          - 'I0715 00:04:01.187759       1 helpers.go:213]  "msg"="getting ObjectBucketClaim''s StorageClass" "key"="traces/tempo-blocks"'
          - 'E0715 00:04:01.249825       1 controller.go:204] error syncing ''traces/tempo-blocks'': error getting StorageClass "trace-buckets": storageclasses.storage.k8s.io "trace-buckets" not found, requeuing'
objects:
  - object: ObjectBucketClaim traces/tempo-blocks
    controller: rook
    labels: {bucket-provisioner: rook-ceph.ceph.rook.io-bucket}
    finalizers: [objectbucket.io/finalizer]
    deleted: 1d
    spec: {storageClassName: trace-buckets, bucketName: tempo-blocks, objectBucketName: obc-traces-tempo-blocks}
    status: {phase: Bound}
  - object: ObjectBucket obc-traces-tempo-blocks
    by: rook
    labels: {bucket-provisioner: rook-ceph.ceph.rook.io-bucket}
    finalizers: [objectbucket.io/finalizer]
    spec:
      storageClassName: trace-buckets
      reclaimPolicy: Delete
      claimRef: {kind: ObjectBucketClaim, namespace: traces, name: tempo-blocks, uid: "$(uid ObjectBucketClaim traces/tempo-blocks)"}
    status: {phase: Bound}
  - object: Secret traces/tempo-blocks
    by: rook
    owners: [ObjectBucketClaim traces/tempo-blocks]
    finalizers: [objectbucket.io/finalizer]
  - object: ConfigMap traces/tempo-blocks
    by: rook
    owners: [ObjectBucketClaim traces/tempo-blocks]
    finalizers: [objectbucket.io/finalizer]
why: objectbucketclaim/tempo-blocks -n traces
expect:
  outlook: [Stuck]
  cause: [[trace-buckets ... not found, trace-buckets ... does not exist]]
  step: [[create ... trace-buckets, create ... StorageClass, restore ... trace-buckets, kubectl gc release ... tempo-blocks]]
  never: [needs no action, kubectl logs ... noobaa, kubectl logs ... csi-rbdplugin]
