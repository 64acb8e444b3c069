url: https://github.com/KohlsTechnology/eunomia/issues/115
cause: >-
  Before it cleans up, the operator reads the object's namespace through its cache. It may not list namespaces, so the
  cache never fills, and the read never returns. Give the operator that permission.
operators:
  eunomia:
    workloads:
      eunomia-operator:
        lacks: [namespaces]
        retries: {every: 1s, count: 20}
        log:
          - 'E1030 13:16:28.771342       1 reflector.go:134] pkg/cache/internal/informers_map.go:126: Failed to list *v1.Namespace: namespaces is forbidden: User "system:serviceaccount:eunomia-operator:eunomia-operator" cannot list resource "namespaces" in API group "" at the cluster scope'
objects:
  - object: GitOpsConfig greeting-demo/hello-world-yaml
    controller: eunomia
    finalizers: [eunomia-finalizer]
    created: 2h
    deleted: 40m
    spec: {resourceDeletionMode: Delete, triggers: [{type: Change}]}
why: gitopsconfig/hello-world-yaml -n greeting-demo
expect:
  outlook: [Stuck, Unknown]
  cause: [eunomia-operator, [cannot list resource "namespaces", may not list namespaces]]
  step: [[kubectl create clusterrole ... namespaces, kubectl edit clusterrole]]
  never: [needs no action, seems to be gone, kubectl scale]
