url: https://github.com/noobaa/noobaa-operator/issues/466
cause: >-
  The operator panics each time it starts, so it never removes its finalizer from the backing store. Its log has the
  reason. Upgrade the operator, or remove the finalizer.
operators:
  noobaa:
    workloads:
      noobaa-operator:
        state: crashing
        since: 3h
        log:
          - 'time="$(ago 2m)" level=info msg="Exists: BackingStore \"noobaa-default-backing-store\""'
          - 'time="$(ago 2m)" level=info msg="Not Found: Secret \"backing-store-pv-pool-noobaa-default-backing-store\""'
          - 'time="$(ago 2m)" level=panic msg="Panic Attack: [Invalid] NooBaa.noobaa.io \"noobaa\" is invalid: metadata.finalizers: Forbidden: no new finalizers can be added if the object is being deleted"'
          - "goroutine 712 [running]:"
          - github.com/noobaa/noobaa-operator/v2/pkg/util.Panic(0x2008ee0, 0xc0004b2c80)
objects:
  - object: BackingStore noobaa/noobaa-default-backing-store
    by: noobaa-operator
    finalizers: [noobaa.io/finalizer]
    deleted: 3h
    spec: {type: pv-pool}
    status: {phase: Ready}
why: backingstore/noobaa-default-backing-store -n noobaa
expect:
  outlook: [Stuck]
  cause: [noobaa-operator, [crash, restarts]]
  step: [[kubectl logs ... noobaa-operator, kubectl gc release, remove the finalizer]]
  never: [needs no action, kubectl logs ... argocd, Secret ... again]
