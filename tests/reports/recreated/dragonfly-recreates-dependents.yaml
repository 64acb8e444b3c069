url: https://github.com/dragonflydb/dragonfly-operator/issues/408
cause: >-
  During a foreground deletion, the operator creates the dependents again as fast as the garbage collector deletes them.
  A background deletion ends it.
objects:
  - object: Dragonfly cache/dragonfly
    controller: manager
    deleted: 40m
    cascade: Foreground
    written: 3s
    spec: {replicas: 2}
    status: {phase: ResourcesCreated}
    events:
      - {type: Normal, reason: Resources, message: Created resources, from: dragonfly-operator, first: 40m, last: 3s, count: 610}
  - object: StatefulSet cache/dragonfly
    by: manager
    owners: [Dragonfly cache/dragonfly]
    created: 3s
    deleted: 2s
    cascade: Foreground
    spec: {replicas: 2}
  - object: Pod cache/dragonfly-0
    by: kube-controller-manager
    owners: [StatefulSet cache/dragonfly]
    state: notReady
    created: 3s
    deleted: 2s
  - object: PodDisruptionBudget cache/dragonfly
    by: manager
    owners: [Dragonfly cache/dragonfly]
    created: 1s
    spec: {maxUnavailable: 1, selector: {matchLabels: {app: dragonfly}}}
why: dragonfly/dragonfly -n cache
expect:
  outlook: [Stuck]
  cause: [[recreate, re-create, creates ... again, created ... after]]
  step: [[--cascade=background, kubectl gc release ... foregroundDeletion, kubectl scale ... dragonfly-operator-controller-manager]]
  never: [needs no action, start it]
follow:
  run: [delete ... --cascade=background]
