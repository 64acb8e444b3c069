url: https://github.com/redhat-cop/vault-config-operator/issues/133
cause: >-
  The operator logs in to Vault with a service account of the deleted namespace. Remove the finalizer.
operators:
  vault-config:
    workloads:
      vault-config-operator:
        retries: {every: 16m, count: 6}
        log:
          - 'ERROR Reconciler error {"controller": "randomsecret", "namespace": "deletion-test", "name": "test-secret", "error": "serviceaccounts \"sa-vault-kv-creator\" not found"}'
objects:
  - {object: Namespace deletion-test, deleted: 2h}
  - object: RandomSecret deletion-test/test-secret
    controller: manager
    finalizers: [controller-randomsecret]
    deleted: 2h
    spec: {authentication: {serviceAccount: {name: sa-vault-kv-creator}}}
why: ns/deletion-test
expect:
  outlook: [Stuck]
  cause: [vault-config-operator, sa-vault-kv-creator]
  step: [kubectl gc release ... test-secret]
  never: [needs no action, namespace-configuration-operator, create or restore]
