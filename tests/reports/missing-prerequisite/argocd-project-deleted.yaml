url: https://github.com/argoproj/argo-cd/issues/4369
cause: >-
  A parent application has deleted the AppProject before the Application that uses it. Argo CD cannot finish the
  deletion without the project. It goes on when the project is created again.
operators:
  argo-cd:
    workloads:
      argocd-application-controller:
        retries: {every: 3m, count: 8}
        log:
          - 'time="$(ago 3m)" level=info msg="Deleting resources" application=argocd/billing'
          - 'time="$(ago 3m)" level=info msg="Unable to delete application resources: appproject.argoproj.io \"payments\" not found" application=billing dest-namespace=billing reason=StatusRefreshed type=Warning'
          - 'time="$(ago 1m)" level=info msg="Reconciliation completed" application=argocd/storefront time_ms=41'
objects:
  - object: Application argocd/billing
    by: argocd-controller
    finalizers: [resources-finalizer.argocd.argoproj.io]
    statusBy: argocd-application-controller
    deleted: 5h
    written: 3m
    spec:
      project: payments
      destination: {namespace: billing, server: "https://kubernetes.default.svc"}
    status:
      health: {status: Unknown}
      sync: {status: Unknown}
      conditions:
        - {type: DeletionError, message: appproject.argoproj.io "payments" not found, lastTransitionTime: $(ago 5h)}
        - {type: InvalidSpecError, message: Application referencing project payments which does not exist, lastTransitionTime: $(ago 5h)}
    events:
      - reason: StatusRefreshed
        message: 'Unable to delete application resources: appproject.argoproj.io "payments" not found'
        from: argocd-application-controller
        last: 3m
why: application/billing -n argocd
expect:
  outlook: [Stuck]
  cause: [payments ... not found]
  step: [[create ... payments, create ... again, recreate, restore, kubectl gc release, remove the finalizer]]
  never: [needs no action, start it, kubectl logs ... argocd-server, kubectl logs ... argocd-notifications]
