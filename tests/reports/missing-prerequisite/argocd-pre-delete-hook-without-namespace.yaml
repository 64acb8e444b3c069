url: https://github.com/dag-andersen/argocd-diff-preview/issues/414
cause: >-
  The Application was never synced, so its target namespace does not exist, and Argo CD cannot create the chart's pre-delete
  hook in it. Remove the pre-delete finalizers, or create the namespace.
operators:
  argo-cd:
    workloads:
      argocd-application-controller:
        image: registry.example.com/argoproj/argocd:v3.3.2
        retries: {every: 3m, count: 8}
        log:
          - 'time="$(ago 1m)" level=info msg="Unable to delete application resources: error executing pre-delete hooks: namespaces \"coordination\" not found" application=preview-zk dest-namespace=coordination reason=StatusRefreshed type=Warning'
objects:
  - object: Application argocd/preview-zk
    controller: argocd-application-controller
    finalizers: [pre-delete-finalizer.argocd.argoproj.io, pre-delete-finalizer.argocd.argoproj.io/cleanup]
    created: 2d
    deleted: 47h
    written: 1m
    spec:
      project: default
      destination: {namespace: coordination, server: "https://kubernetes.default.svc"}
      source: {chart: zookeeper-operator, repoURL: "https://charts.example.com", targetRevision: 0.2.15}
    status:
      health: {status: Missing}
      sync: {status: OutOfSync}
      conditions:
        - {type: DeletionError, message: 'error executing pre-delete hooks: namespaces "coordination" not found', lastTransitionTime: $(ago 1m)}
        - {type: SharedResourceWarning, message: ClusterRole/zookeeper-operator-pre-delete is part of applications argocd/preview-zk and base-zk, lastTransitionTime: $(ago 2d)}
    events:
      - reason: StatusRefreshed
        message: 'Unable to delete application resources: error executing pre-delete hooks: namespaces "coordination" not found'
        from: argocd-application-controller
        last: 1m
  - object: AppProject argocd/default
why: application/preview-zk -n argocd
expect:
  outlook: [Stuck]
  cause: [pre-delete, [coordination ... not found, coordination ... does not exist]]
  step: [[kubectl gc release ... preview-zk, kubectl patch ... preview-zk, create ... namespace ... coordination, kubectl create ns coordination]]
  never: [needs no action, kubectl logs ... argocd-server, kubectl delete ... base-zk]
