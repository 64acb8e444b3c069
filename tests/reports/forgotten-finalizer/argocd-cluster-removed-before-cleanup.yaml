url: https://github.com/argoproj/argo-cd/issues/19571
cause: >-
  The destination cluster was removed before the Application. Argo CD then drops its other finalizers, but forgets the one
  for the cleanup of PostDelete hooks. The cluster is decommissioned and no hook runs, so remove that finalizer.
operators:
  argo-cd:
    workloads:
      argocd-application-controller:
        retries: {every: 3m, count: 8}
        log:
          - 'time="$(ago 2m)" level=warning msg="Unable to validate destination of the Application being deleted: unable to find destination server: there are no clusters with this name: store-17" application=argocd/checkout-store-17'
          - 'time="$(ago 2m)" level=info msg="Resource entries removed from undefined cluster" application=argocd/checkout-store-17'
          - 'time="$(ago 1m)" level=info msg="Reconciliation completed" application=argocd/checkout-store-18 time_ms=37'
objects:
  - object: AppProject argocd/stores
    spec: {destinations: [{name: "*", namespace: "*"}], sourceRepos: ["*"]}
  - object: Application argocd/checkout-store-17
    controller: argocd-application-controller
    finalizers: [post-delete-finalizer.argocd.argoproj.io/cleanup]
    deleted: 3d
    written: 3d
    spec:
      project: stores
      destination: {name: store-17, namespace: checkout}
    status:
      health: {status: Unknown}
      sync: {status: Unknown}
      conditions:
        - {type: InvalidSpecError, message: "unable to find destination server: there are no clusters with this name: store-17", lastTransitionTime: $(ago 3d)}
why: application/checkout-store-17 -n argocd
expect:
  outlook: [Stuck]
  cause: [post-delete-finalizer.argocd.argoproj.io/cleanup, [no clusters with this name, unable to find destination server, undefined cluster]]
  step: [[kubectl gc release ... checkout-store-17, kubectl patch ... checkout-store-17]]
  never: [needs no action, start it, kubectl logs ... argocd-server, kubectl logs ... argocd-notifications, kubectl delete job]
