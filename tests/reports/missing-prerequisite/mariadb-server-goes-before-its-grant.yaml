url: https://github.com/mariadb-operator/mariadb-operator/issues/1223
cause: >-
  A foreground deletion has removed the server first, so its Grant cannot be revoked. Remove the finalizer of the Grant.
operators:
  mariadb:
    workloads:
      mariadb-operator:
        retries: {every: 16m, count: 6}
        log:
          - '{"level":"error","msg":"Reconciler error","controller":"grant","namespace":"shop","name":"orders-all","error":"error finalizing: error waiting for MariaDB: MariaDB not healthy"}'
objects:
  - {object: MariaDB shop/orders, deleted: 2h, cascade: Foreground}
  - object: Grant shop/orders-all
    by: mariadb-operator
    owners: [MariaDB shop/orders]
    finalizers: [grant.k8s.mariadb.com/finalizer]
    deleted: 2h
    spec: {mariaDbRef: {name: orders}}
why: mariadb/orders -n shop
expect:
  outlook: [Stuck]
  cause: [orders-all, MariaDB not healthy]
  step: [[kubectl gc release ... orders-all, --cascade=background]]
  never: [needs no action, cert-controller]
knownMiss: The error says "waiting", so the deletion does not count as stuck yet.
