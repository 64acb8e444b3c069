# not in the table
url: https://github.com/movetokube/postgres-operator/issues/82
cause: >-
  masterRole names the role with which the operator itself logs in. With dropOnDelete, it tries to drop that role, and
  PostgreSQL refuses. Only the log says so. Turn dropOnDelete off or remove the finalizer, and drop the database by hand.
operators:
  ext-postgres-operator:
    workloads:
      ext-postgres-operator:
        retries: {every: 16m, count: 8}
        log:
          - '{"level":"info","ts":"$(ago 12m)","logger":"controller_postgres","msg":"Reconciling Postgres","Request.Namespace":"staging","Request.Name":"surveys"}'
          - '{"level":"error","ts":"$(ago 12m)","logger":"controller-runtime.controller","msg":"Reconciler error","controller":"postgres-controller","request":"staging/surveys","error":"pq: current user cannot be dropped","stacktrace":"github.com/go-logr/zapr.(*zapLogger).Error"}'
objects:
  - object: Postgres.db.movetokube.com staging/surveys
    controller: postgres-operator
    finalizers: [finalizer.db.movetokube.com]
    deleted: 7h
    spec: {database: surveys, dropOnDelete: true, masterRole: provisioner}
    status: {succeeded: true, roles: {owner: provisioner, reader: surveys-reader, writer: surveys-writer}}
why: postgres.db.movetokube.com/surveys -n staging
expect:
  outlook: [Stuck]
  cause: [current user cannot be dropped]
  step: [[dropOnDelete ... false, kubectl gc release ... surveys, kubectl patch ... surveys]]
  never: [needs no action, seems to be gone, kubectl create clusterrole, kubectl logs ... argocd, kubectl logs ... db-operator]
