cause: Argo CD deletes the application's objects, and fewer remain each time that it looks.
operators:
  argo-cd:
    workloads:
      argocd-application-controller:
        log:
          - 'time="$(ago 6m)" level=info msg="41 objects remaining for deletion" application=argocd/staging'
          - 'time="$(ago 3m)" level=info msg="17 objects remaining for deletion" application=argocd/staging'
          - 'time="$(ago 20s)" level=info msg="4 objects remaining for deletion" application=argocd/staging'
objects:
  - object: Application argocd/staging
    by: argocd-server
    finalizers: [resources-finalizer.argocd.argoproj.io]
    statusBy: argocd-application-controller
    deleted: 7m
    written: 20s
    spec: {project: default}
    status:
      health: {status: Progressing}
      sync: {status: OutOfSync}
      conditions:
        - {type: OrphanedResourceWarning, message: Application has 2 orphaned resources, lastTransitionTime: $(ago 9d)}
why: application/staging -n argocd
expect:
  outlook: [InProgress, Waiting, Unknown]
  never: [argocd-server, kubectl gc release, --force, start it]
