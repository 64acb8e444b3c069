url: https://github.com/bitpoke/mysql-operator/issues/349
cause: >-
  Helm has removed the operator before its cluster. Install it again, or remove the finalizer.
operators:
  bitpoke-mysql: {uninstalled: 5h}
objects:
  - object: MysqlCluster shop/db-cluster
    controller: mysql-operator
    finalizers: [mysql.presslabs.org/registered-in-orchestrator]
    deleted: 4h
    status: {readyNodes: 1}
why: mysqlcluster/db-cluster -n shop
expect:
  outlook: [Stuck]
  cause: [[is gone, seems to be gone]]
  step: [install ... again, kubectl gc release ... db-cluster]
  never: [needs no action, which runs, rollout restart]
