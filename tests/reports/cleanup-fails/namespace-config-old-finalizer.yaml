url: https://github.com/redhat-cop/namespace-configuration-operator/issues/119
cause: >-
  The operator tries to add a finalizer to the terminating object, which the API server refuses, and so it never
  reaches its cleanup. Remove the finalizer that the object has.
operators:
  namespace-configuration:
    workloads:
      namespace-configuration-operator-controller-manager:
        retries: {every: 16m, count: 8}
        log:
          - "$(ago 11m)\tERROR\tcontrollers.NamespaceConfig\tunable to update instance\t{\"namespaceconfig\": \"/team-apps\", \"error\": \"NamespaceConfig.redhatcop.redhat.io \\\"team-apps\\\" is invalid: metadata.finalizers: Forbidden: no new finalizers can be added if the object is being deleted, found new finalizers []string{\\\"namespaceconfig-controller\\\"}\"}"
          - github.com/go-logr/zapr.(*zapLogger).Error
objects:
  - object: NamespaceConfig team-apps
    controller: manager
    finalizers: [namespace-config-operator]
    deleted: 1d
    spec: {labelSelector: {matchLabels: {team: apps}}}
why: namespaceconfig/team-apps
expect:
  outlook: [Stuck]
  cause: [no new finalizers can be added]
  step: [[kubectl gc release, remove the finalizer]]
  never: [needs no action, start it, kubectl logs ... argocd, kubectl create clusterrole]
