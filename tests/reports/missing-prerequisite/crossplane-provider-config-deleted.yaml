url: https://github.com/crossplane/crossplane-runtime/issues/848
cause: >-
  A foreground deletion removed the ProviderConfigUsage, so the ProviderConfig went before the managed resource. The
  provider cannot connect without it. Create the ProviderConfig again.
objects:
  - object: Object sample-configmap
    controller: crossplane-kubernetes-provider
    finalizers: [finalizer.managedresource.crossplane.io]
    deleted: 50m
    written: 50m
    spec: {deletionPolicy: Delete, providerConfigRef: {name: in-cluster}}
    status:
      conditions:
        - {type: Ready, status: "False", reason: Deleting, lastTransitionTime: $(ago 50m)}
        - type: Synced
          status: "False"
          reason: ReconcileError
          message: 'connect failed: cannot get ProviderConfig: ProviderConfig.kubernetes.crossplane.io "in-cluster" not found'
          lastTransitionTime: $(ago 50m)
    events:
      - reason: CannotConnectToProvider
        message: 'cannot get ProviderConfig: ProviderConfig.kubernetes.crossplane.io "in-cluster" not found'
        from: managed/object.kubernetes.crossplane.io
        first: 50m
        last: 40s
        count: 55
why: objects.kubernetes.crossplane.io/sample-configmap
expect:
  outlook: [Stuck]
  cause: [ProviderConfig ... in-cluster ... not found]
  step: [[create ... ProviderConfig, create ... in-cluster, create ... again, recreate, restore, kubectl gc release, remove the finalizer]]
  never: [needs no action, start it, kubectl logs ... rbac-manager]
