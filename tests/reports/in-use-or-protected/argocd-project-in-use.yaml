url: https://github.com/argoproj/argo-cd/issues/9722
cause: >-
  The AppProject was deleted long ago, and Argo CD keeps its finalizer while applications refer to it. Only the
  controller's log says so. Move or delete the applications, or remove the finalizer and let Argo CD create the project again.
operators:
  argo-cd:
    workloads:
      argocd-application-controller:
        log:
          - 'time="$(ago 4m)" level=info msg="Refreshing app status (comparison expired)" application=argocd/self'
          - 'time="$(ago 2m)" level=info msg="Cannot remove project ''superproject'' finalizer as is referenced by 2 applications"'
          - 'time="$(ago 1m)" level=info msg="Reconciliation completed" application=argocd/storefront time_ms=41'
objects:
  - object: AppProject argocd/superproject
    by: argocd-controller
    finalizers: [resources-finalizer.argocd.argoproj.io]
    deleted: 12d
    spec: {sourceRepos: ["*"]}
  - object: Application argocd/self
    spec: {project: superproject}
  - object: Application argocd/storefront
    spec: {project: superproject}
why: appproject/superproject -n argocd
expect:
  outlook: [Stuck, Unknown]
  cause: [[referenced by 2 applications, storefront]]
  step: [[kubectl logs ... argocd-application-controller, delete ... application, kubectl gc release, remove the finalizer]]
  never: [look at the Application's conditions, needs no action, start it, kubectl logs ... argocd-server]
follow:
  run: [delete ... storefront]
  then:
    - object: AppProject argocd/superproject
      by: StatefulSet argocd/argocd-application-controller
      removes: resources-finalizer.argocd.argoproj.io
      ifGone: [Application argocd/self, Application argocd/storefront]
