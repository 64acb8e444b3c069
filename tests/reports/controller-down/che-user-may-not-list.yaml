url: https://github.com/eclipse-che/che/issues/17132
cause: >-
  The operator was removed before its CheCluster, which has a finalizer. The user may read the namespace, but not the
  CheCluster. An administrator must remove the finalizer.
operators:
  eclipse-che: {uninstalled: 2d}
objects:
  - object: CheCluster eclipse-che/eclipse-che
    controller: che-operator
    finalizers: [oauthclients.finalizers.che.eclipse.org]
    deleted: 2d
    written: 3d
    spec: {auth: {openShiftoAuth: true}}
    status: {cheClusterRunning: Available}
  - object: Namespace eclipse-che
    deleted: 2d
    written: 2d
    statusBy: kube-controller-manager
    status:
      conditions:
        - {type: NamespaceDeletionDiscoveryFailure, status: "False", reason: ResourcesDiscovered, message: "All resources successfully discovered", lastTransitionTime: $(ago 2d)}
        - {type: NamespaceDeletionGroupVersionParsingFailure, status: "False", reason: ParsedGroupVersions, message: "All legacy kube types successfully parsed", lastTransitionTime: $(ago 2d)}
        - {type: NamespaceDeletionContentFailure, status: "False", reason: ContentDeleted, message: "All content successfully deleted, may be waiting on finalization", lastTransitionTime: $(ago 2d)}
        - type: NamespaceContentRemaining
          status: "True"
          reason: SomeResourcesRemain
          message: 'Some resources are remaining: checlusters.org.eclipse.che has 1 resource instances'
          lastTransitionTime: $(ago 2d)
        - type: NamespaceFinalizersRemaining
          status: "True"
          reason: SomeFinalizersRemain
          message: 'Some content in the namespace has finalizers remaining: oauthclients.finalizers.che.eclipse.org in 1 resource instances'
          lastTransitionTime: $(ago 2d)
why: namespace/eclipse-che
user:
  # The RoleBindings in the namespace were deleted with it.
  rules: ["get,list,watch core namespaces"]
expect:
  outlook: [Stuck, Unknown]
  cause: [checlusters.org.eclipse.che, oauthclients.finalizers.che.eclipse.org]
  step: [[administrator, cluster admin, someone who may, somebody who may]]
  never: [needs no action, is empty, nothing is left, not found]
