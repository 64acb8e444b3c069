namespace: ext-postgres-operator
by: helm
labels: {app.kubernetes.io/instance: ext-postgres-operator, app.kubernetes.io/managed-by: Helm}
definitions:
  - Postgres postgres.db.movetokube.com v1alpha1
workloads:
  ext-postgres-operator:
    image: registry.example.com/movetokube/postgres-operator:1.0.0
    env: {WATCH_NAMESPACE: "", OPERATOR_NAME: ext-postgres-operator}
    rules: ["* db.movetokube.com *", "* core secrets,configmaps,events"]
