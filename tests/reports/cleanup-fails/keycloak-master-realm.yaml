url: https://github.com/epam/edp-keycloak-operator/issues/404
cause: >-
  Keycloak refuses to delete its realm master. Tell the operator to preserve it, or remove the finalizer.
operators:
  edp-keycloak:
    workloads:
      keycloak-operator:
        retries: {every: 16m, count: 6}
        log:
          - 'ERROR Reconciler error {"controller": "keycloakrealm", "namespace": "security", "name": "master", "error": "failed to delete realm: 400 Bad Request: Can''t remove master realm"}'
objects:
  - object: KeycloakRealm security/master
    controller: manager
    finalizers: [keycloak.realm.operator.finalizer.name]
    deleted: 2h
    spec: {realmName: master}
    status: {available: false}
why: keycloakrealm/master -n security
expect:
  outlook: [Stuck]
  cause: [keycloak-operator, remove master realm]
  step: [[preserve-resources-on-deletion, kubectl gc release ... master]]
  never: [needs no action, credentials, is gone]
