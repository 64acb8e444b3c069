cause: The operator creates the StatefulSet again and again. The chain ends at a pod in its grace period.
objects:
  - {object: Server shop/main, deleted: 3h, cascade: Foreground}
  - {object: StatefulSet shop/main, by: manager, owners: [Server shop/main], created: 3s, deleted: 2s, cascade: Foreground}
  - {object: Pod shop/main-0, owners: [StatefulSet shop/main], created: 3s, deleted: 2s}
why: servers.ledger.example/main -n shop
expect:
  outlook: [Stuck]
  cause: [Created again ... statefulset.apps/main]
  step: [kubectl delete --cascade=background server]
  never: [needs no action]
