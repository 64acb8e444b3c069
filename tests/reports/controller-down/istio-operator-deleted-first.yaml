url: https://github.com/istio/istio/issues/18815
cause: >-
  The operator and its custom resource are in one namespace. Its deletion removed the operator before it could remove
  its finalizer. It cannot be installed there again, so remove the finalizer.
operators:
  istio:
    workloads:
      istio-operator: null
objects:
  - object: IstioOperator istio-operator/example-istiocontrolplane
    controller: operator
    finalizers: [istio-finalizer.install.istio.io]
    deleted: 7h
    written: 2d
    spec: {profile: demo}
    status: {status: HEALTHY, componentStatus: {Base: {status: HEALTHY}, Pilot: {status: HEALTHY}}}
  - object: Namespace istio-operator
    deleted: 7h
    written: 7h
    statusBy: kube-controller-manager
    status:
      conditions:
        - {type: NamespaceDeletionDiscoveryFailure, status: "False", reason: ResourcesDiscovered, message: "All resources successfully discovered", lastTransitionTime: $(ago 7h)}
        - {type: NamespaceDeletionGroupVersionParsingFailure, status: "False", reason: ParsedGroupVersions, message: "All legacy kube types successfully parsed", lastTransitionTime: $(ago 7h)}
        - {type: NamespaceDeletionContentFailure, status: "False", reason: ContentDeleted, message: "All content successfully deleted, may be waiting on finalization", lastTransitionTime: $(ago 7h)}
        - type: NamespaceContentRemaining
          status: "True"
          reason: SomeResourcesRemain
          message: 'Some resources are remaining: istiooperators.install.istio.io has 1 resource instances'
          lastTransitionTime: $(ago 7h)
        - type: NamespaceFinalizersRemaining
          status: "True"
          reason: SomeFinalizersRemain
          message: 'Some content in the namespace has finalizers remaining: istio-finalizer.install.istio.io in 1 resource instances'
          lastTransitionTime: $(ago 7h)
why: namespace/istio-operator
expect:
  outlook: [Stuck, Unknown]
  cause: [istio-finalizer.install.istio.io, example-istiocontrolplane, [gone, not installed, uninstalled, no longer exists, does not exist, no workload, not running, does not run, no controller]]
  step: [[kubectl gc release ... example-istiocontrolplane, kubectl patch ... example-istiocontrolplane]]
  never: [needs no action, kubectl logs ... istiod, kubectl logs ... tigera, kubectl logs ... argocd]
