url: https://github.com/crossplane/crossplane/issues/4839
cause: >-
  The namespace contains a claim with the annotation crossplane.io/paused, and Crossplane does not finalize paused
  objects. Remove the annotation.
objects:
  - object: PostgreSQLInstance example/orders-db
    controller: crossplane
    annotations: {crossplane.io/paused: "true"}
    finalizers: [finalizer.apiextensions.crossplane.io]
    deleted: 2h
    written: 3d
    spec: {resourceRef: {apiVersion: database.example.org/v1alpha1, kind: XPostgreSQLInstance, name: orders-db-x7k2p}}
    status:
      conditions:
        - {type: Synced, status: "False", reason: ReconcilePaused, lastTransitionTime: $(ago 3d)}
        - {type: Ready, status: "True", reason: Available, lastTransitionTime: $(ago 29d)}
  - object: Namespace example
    deleted: 2h
    written: 2h
    statusBy: kube-controller-manager
    status:
      conditions:
        - {type: NamespaceDeletionDiscoveryFailure, status: "False", reason: ResourcesDiscovered, message: "All resources successfully discovered", lastTransitionTime: $(ago 2h)}
        - {type: NamespaceDeletionGroupVersionParsingFailure, status: "False", reason: ParsedGroupVersions, message: "All legacy kube types successfully parsed", lastTransitionTime: $(ago 2h)}
        - {type: NamespaceDeletionContentFailure, status: "False", reason: ContentDeleted, message: "All content successfully deleted, may be waiting on finalization", lastTransitionTime: $(ago 2h)}
        - type: NamespaceContentRemaining
          status: "True"
          reason: SomeResourcesRemain
          message: 'Some resources are remaining: postgresqlinstances.database.example.org has 1 resource instances'
          lastTransitionTime: $(ago 2h)
        - type: NamespaceFinalizersRemaining
          status: "True"
          reason: SomeFinalizersRemain
          message: 'Some content in the namespace has finalizers remaining: finalizer.apiextensions.crossplane.io in 1 resource instances'
          lastTransitionTime: $(ago 2h)
why: namespace/example
expect:
  outlook: [Stuck]
  cause: [orders-db, crossplane.io/paused]
  step: [[kubectl annotate ... orders-db ... crossplane.io/paused-, kubectl annotate ... orders-db ... crossplane.io/paused=false]]
  never: [needs no action, start it]
follow:
  run: [annotate ... orders-db]
  then:
    - object: PostgreSQLInstance example/orders-db
      by: Deployment crossplane-system/crossplane
      removes: finalizer.apiextensions.crossplane.io
      unlessAnnotated: crossplane.io/paused
