url: https://github.com/cert-manager/cert-manager/issues/1978
cause: >-
  cert-manager was removed while a Challenge was pending. Nobody removes the Challenge's finalizer, so its definition stays.
  Remove that finalizer, not the one of the definition, or install cert-manager again.
operators:
  cert-manager: {uninstalled: 9h, leaves: [leases]}
objects:
  - object: Challenge edge/gateway-certs-718204653-0
    by: controller
    finalizers: [finalizer.acme.cert-manager.io]
    created: 2d
    deleted: 8h
    spec: {dnsName: gateway.example.com, type: HTTP-01}
    status:
      state: pending
      presented: true
      processing: true
      reason: "Waiting for HTTP-01 challenge propagation: wrong status code '404', expected '200'"
  - object: CustomResourceDefinition challenges.acme.cert-manager.io
    deleted: 8h
why: crd/challenges.acme.cert-manager.io
expect:
  outlook: [Stuck]
  cause:
    - gateway-certs-718204653-0
    - finalizer.acme.cert-manager.io
    - [gone, not installed, uninstalled, no longer exists, does not exist, no workload, not running, does not run, no controller, not renewed]
  step: [[kubectl gc release ... gateway-certs-718204653-0, kubectl patch ... gateway-certs-718204653-0, install ... again, reinstall]]
  never: [needs no action, kubectl gc release customresourcedefinition, kubectl gc release crd, kubectl logs ... argocd, kubectl logs ... cattle]
