url: https://github.com/rajsinghtech/garage-operator/issues/130
cause: >-
  The operator creates a Secret in its own namespace, with an owner in the tenant's namespace. The garbage collector
  finds no such owner there, and deletes the Secret at once. The owner must be in the Secret's namespace.
objects:
  - object: GarageCluster garage-tenant/garage
    spec: {replicas: 3}
  - object: Secret garage-operator-system/garage-operator-internal-82f3c99a
    by: manager
    owners: [GarageCluster garage-tenant/garage]
    created: 5s
    gone: true
    events:
      - reason: OwnerRefInvalidNamespace
        message: 'ownerRef [garage.rajsingh.info/v1beta1/GarageCluster, namespace: garage-operator-system, name: garage, uid: $(uid GarageCluster garage-tenant/garage)] does not exist in namespace "garage-operator-system"'
        from: garbage-collector-controller
        last: 5s
why: secret/garage-operator-internal-82f3c99a -n garage-operator-system
expect:
  cause: [[OwnerRefInvalidNamespace, does not exist in namespace], GarageCluster]
  step: [[same namespace, remove the owner reference, without ... owner reference, own namespace]]
  never: [a user ... deleted]
