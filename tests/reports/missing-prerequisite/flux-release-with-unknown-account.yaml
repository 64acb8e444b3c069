url: https://github.com/fluxcd/helm-controller/issues/554
cause: >-
  The HelmRelease names a service account that never existed. helm-controller impersonates it, may not read Helm's Secrets,
  and so cannot uninstall. Nothing was ever installed, so remove the finalizer; or create the account with its permissions.
operators:
  flux:
    workloads:
      helm-controller:
        image: registry.example.com/fluxcd/helm-controller:v0.26.0
        retries: {every: 12m, count: 8}
        log:
          - '{"level":"error","ts":"$(ago 4m)","msg":"Reconciler error","controller":"helmrelease","controllerKind":"HelmRelease","HelmRelease":{"name":"guestbook","namespace":"trial-7"},"namespace":"trial-7","name":"guestbook","error":"uninstall: Release not loaded: guestbook: query: failed to query with labels: secrets is forbidden: User \"system:serviceaccount:trial-7:releaser\" cannot list resource \"secrets\" in API group \"\" in the namespace \"trial-7\""}'
objects:
  - object: HelmRelease trial-7/guestbook
    by: kubectl-create
    controller: helm-controller
    finalizers: [finalizers.fluxcd.io]
    created: 3h
    deleted: 2h
    spec:
      interval: 1m
      serviceAccountName: releaser
      chart: {spec: {chart: guestbook, sourceRef: {kind: HelmRepository, name: guestbook}}}
    status:
      failures: 14
      conditions:
        - {type: Ready, status: "False", reason: GetLastReleaseFailed, message: failed to get last release revision, lastTransitionTime: $(ago 3h)}
why: helmrelease/guestbook -n trial-7
expect:
  outlook: [Stuck]
  cause: [[releaser ... cannot list, releaser ... does not exist, releaser ... not found, releaser ... missing, releaser ... may not]]
  step: [[kubectl gc release ... guestbook, kubectl patch ... guestbook, create ... releaser]]
  never: [needs no action, "kubectl create ... flux-system:helm-controller", kubectl logs ... kustomize-controller, kubectl logs ... source-controller]
