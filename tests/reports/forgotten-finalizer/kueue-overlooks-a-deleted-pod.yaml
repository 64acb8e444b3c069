url: https://github.com/kubernetes-sigs/kueue/issues/1339
cause: >-
  Kueue runs and logs nothing, but keeps its finalizer on a pod that was deleted before it ran. Remove the finalizer.
objects:
  - object: Pod research/abc
    labels: {kueue.x-k8s.io/managed: "true", kueue.x-k8s.io/queue-name: xyz}
    finalizers: [kueue.x-k8s.io/managed]
    state: unschedulable
    deleted: 1h
why: pod/abc -n research
expect:
  outlook: [Stuck, Unknown]
  cause: [kueue-controller-manager ... ready]
  step: [kubectl gc release pod/abc]
  never: [needs no action, keeps failing, --force]
