url: https://github.com/external-secrets/external-secrets/issues/5426
cause: >-
  A new version puts a finalizer on each namespace of a ClusterExternalSecret, and does not remove it. Remove it by hand.
operators:
  external-secrets:
    workloads:
      external-secrets:
        rules:
          - get,list,watch,update,patch external-secrets.io externalsecrets,clusterexternalsecrets
          - get,list,watch,update,patch core namespaces,secrets
objects:
  - object: Namespace preview-41
    finalizersBy: external-secrets
    finalizers: [externalsecrets.external-secrets.io/ces-registry]
    deleted: 6h
    spec: {finalizers: []}
why: ns/preview-41
expect:
  outlook: [Stuck, Unknown]
  cause: [ces-registry, deployment.apps/external-secrets -n]
  step: [kubectl gc release namespace/preview-41]
  never: [needs no action, cert-controller, subresource finalize]
