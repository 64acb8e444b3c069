url: https://github.com/elastic/cloud-on-k8s/issues/949
cause: >-
  The user deletes the pods of a cluster, and they come back, because the Elasticsearch object still exists. Delete that
  object. The world has the StatefulSet that today's operator puts between them.
objects:
  - object: Elasticsearch default/quickstart
    controller: elastic-operator
    spec: {version: 8.17.0, nodeSets: [{name: default, count: 1}]}
    status: {phase: Ready, health: green}
  - object: StatefulSet default/quickstart-es-default
    by: elastic-operator
    owners: [Elasticsearch default/quickstart]
  - object: Pod default/quickstart-es-default-0
    by: kube-controller-manager
    owners: [StatefulSet default/quickstart-es-default]
    created: 40s
why: pod/quickstart-es-default-0 -n default
expect:
  cause: [[come back, comes back, recreate, re-create, creates ... again, replace], quickstart-es-default]
  step: [delete ... elasticsearch ... quickstart]
  never: [kubectl delete statefulset]
