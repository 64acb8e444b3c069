url: https://github.com/rancher/rancher/issues/36450
cause: >-
  Rancher puts a finalizer into the metadata of each namespace. After the cluster was removed from Rancher, no agent
  removes it. The namespace is empty. Remove that finalizer.
operators:
  rancher: {uninstalled: 3d, leaves: [leases]}
objects:
  - object: Namespace cattle-system
    annotations: {lifecycle.cattle.io/create.namespace-auth: "true"}
    finalizers: [controller.cattle.io/namespace-auth]
    finalizersBy: rancher
    spec: {finalizers: []}
    deleted: 3d
    written: 3d
    statusBy: kube-controller-manager
    status:
      conditions:
        - {type: NamespaceDeletionDiscoveryFailure, status: "False", reason: ResourcesDiscovered, message: "All resources successfully discovered", lastTransitionTime: $(ago 3d)}
        - {type: NamespaceDeletionGroupVersionParsingFailure, status: "False", reason: ParsedGroupVersions, message: "All legacy kube types successfully parsed", lastTransitionTime: $(ago 3d)}
        - {type: NamespaceDeletionContentFailure, status: "False", reason: ContentDeleted, message: "All content successfully deleted, may be waiting on finalization", lastTransitionTime: $(ago 3d)}
        - {type: NamespaceContentRemaining, status: "False", reason: ContentRemoved, message: "All content successfully removed", lastTransitionTime: $(ago 3d)}
        - {type: NamespaceFinalizersRemaining, status: "False", reason: ContentHasNoFinalizers, message: "All content-preserving finalizers finished", lastTransitionTime: $(ago 3d)}
why: namespace/cattle-system
expect:
  outlook: [Stuck, Unknown]
  cause: [controller.cattle.io/namespace-auth, Rancher, [gone, not installed, uninstalled, no longer exists, does not exist, no workload, not running, does not run, no controller, not renewed]]
  step: [[kubectl gc release ... cattle-system, kubectl patch ... cattle-system ... finalizers]]
  never: [needs no action, finalizer kubernetes, kubectl logs ... istio, kubectl logs ... tigera, kubectl logs ... argocd]
follow:
  run: [release ... cattle-system]
