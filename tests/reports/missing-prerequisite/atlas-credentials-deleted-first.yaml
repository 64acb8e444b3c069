url: https://github.com/mongodb/mongodb-atlas-kubernetes/issues/425
cause: The Secret with the credentials was deleted before the project. Create it again, or remove the finalizer.
objects:
  - object: AtlasProject shop/orders
    controller: manager
    finalizers: [mongodbatlas/finalizer]
    deleted: 50m
    written: 50m
    spec: {name: orders, connectionSecretRef: {name: atlas-key}}
    status:
      conditions:
        - {type: Ready, status: "False", lastTransitionTime: $(ago 50m)}
        - type: ProjectReady
          status: "False"
          reason: AtlasCredentialsNotProvided
          message: Secret "atlas-key" not found
          lastTransitionTime: $(ago 50m)
why: atlasproject/orders -n shop
expect:
  outlook: [Stuck]
  cause: [atlas-key ... not found]
  step: [[create ... atlas-key, restore ... atlas-key], kubectl gc release ... orders]
  never: [needs no action, seems to be gone]
follow:
  run: [release ... orders]
