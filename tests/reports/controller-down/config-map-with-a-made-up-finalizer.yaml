url: https://github.com/rancher/rancher/issues/35427
cause: The manifest of a ConfigMap has a finalizer that no controller knows. Remove it.
objects:
  - object: ConfigMap ns1/stuck
    # The API server records no field managers for an object that was created without any field.
    data: {key: value}
    finalizers: [stuck.io/stuck]
    deleted: 25m
  - object: Namespace ns1
    deleted: 25m
why: namespace/ns1
expect:
  outlook: [Stuck, Unknown]
  cause: [stuck.io/stuck, manifest]
  step: [kubectl gc release configmap/stuck]
  never: [needs no action, rollout restart, subresource finalize]
follow:
  run: [release configmap/stuck]
