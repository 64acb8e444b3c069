cause: The Application deploys to another cluster. The failed hook in a local namespace of the same name is not its own.
objects:
  - object: Application argocd/billing
    controller: argocd-application-controller
    finalizers: [post-delete-finalizer.argocd.argoproj.io]
    deleted: 3h
    spec: {project: default, destination: {server: "https://edge.example.com", namespace: argocd}}
    status:
      conditions:
        - {type: DeletionError, message: "dial tcp: lookup edge.example.com: no such host", lastTransitionTime: $(ago 3h)}
why: application/billing -n argocd
expect:
  outlook: [Stuck]
  cause: [no such host]
  step: [bring back the server, kubectl gc release ... billing]
  never: [The hook job, kubectl delete job]
