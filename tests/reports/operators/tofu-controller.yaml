namespace: tf-system
by: helm-controller
labels: {app.kubernetes.io/instance: tf-controller, app.kubernetes.io/managed-by: Helm}
definitions:
  - Terraform terraforms.infra.contrib.fluxcd.io v1alpha2
workloads:
  tf-controller:
    image: registry.example.com/weaveworks/tf-controller:v0.15.1
    args: [--watch-all-namespaces, --log-level=info, --log-encoding=json, --enable-leader-election]
    rules:
      - create,delete,get,list,patch,update,watch infra.contrib.fluxcd.io terraforms,terraforms/status,terraforms/finalizers
      - get,list,watch source.toolkit.fluxcd.io buckets,gitrepositories,ocirepositories
      - get,list,watch core configmaps,secrets,serviceaccounts
      - create,patch core events
    lease: 1953de50.contrib.fluxcd.io
