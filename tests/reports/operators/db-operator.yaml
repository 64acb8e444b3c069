namespace: db-operator
by: helm
labels: {app.kubernetes.io/instance: db-operator, app.kubernetes.io/managed-by: Helm}
definitions:
  - Database databases.kinda.rocks v1beta1
  - DbUser dbusers.kinda.rocks v1beta1
workloads:
  db-operator:
    image: registry.example.com/db-operator/db-operator:2.22.0
    container: operator
    rules:
      - "* kinda.rocks *"
      - get,list,watch,create,update,patch,delete core secrets,configmaps
      - create,patch core,events.k8s.io events
