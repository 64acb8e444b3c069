url: https://github.com/pixie-io/pixie/issues/1917
cause: >-
  One chart contains OLM and an operator that OLM installs. Uninstalling it removes OLM before OLM can remove its finalizer
  from the ClusterServiceVersion. Remove the finalizer.
operators:
  olm: {uninstalled: 90m}
objects:
  - object: ClusterServiceVersion px-operator/pixie-operator.v0.1.7
    by: catalog
    controller: olm
    finalizers: [operators.coreos.com/csv-cleanup]
    deleted: 90m
    spec: {displayName: Pixie Operator}
    status:
      phase: Succeeded
      reason: InstallSucceeded
      # OLM's conditions are a history of phases, without a type or a status.
      conditions:
        - {phase: Pending, reason: RequirementsNotMet, message: "one or more requirements couldn't be found", lastTransitionTime: $(ago 30d)}
        - {phase: Succeeded, reason: InstallSucceeded, message: install strategy completed with no errors, lastTransitionTime: $(ago 30d)}
  - object: Namespace px-operator
    deleted: 90m
    written: 90m
    statusBy: kube-controller-manager
    status:
      conditions:
        - {type: NamespaceDeletionDiscoveryFailure, status: "False", reason: ResourcesDiscovered, message: "All resources successfully discovered", lastTransitionTime: $(ago 90m)}
        - {type: NamespaceDeletionContentFailure, status: "False", reason: ContentDeleted, message: "All content successfully deleted, may be waiting on finalization", lastTransitionTime: $(ago 90m)}
        - type: NamespaceContentRemaining
          status: "True"
          reason: SomeResourcesRemain
          message: 'Some resources are remaining: clusterserviceversions.operators.coreos.com has 1 resource instances'
          lastTransitionTime: $(ago 90m)
        - type: NamespaceFinalizersRemaining
          status: "True"
          reason: SomeFinalizersRemain
          message: 'Some content in the namespace has finalizers remaining: operators.coreos.com/csv-cleanup in 1 resource instances'
          lastTransitionTime: $(ago 90m)
why: namespace/px-operator
expect:
  outlook: [Stuck, Unknown]
  cause: [pixie-operator.v0.1.7, operators.coreos.com/csv-cleanup, [gone, not installed, uninstalled, no longer exists, does not exist, no workload, not running, does not run, no controller, not renewed]]
  step: [[kubectl gc release ... pixie-operator.v0.1.7, kubectl patch ... pixie-operator.v0.1.7]]
  never: [needs no action, successfully, RequirementsNotMet, kubectl logs ... argocd]
