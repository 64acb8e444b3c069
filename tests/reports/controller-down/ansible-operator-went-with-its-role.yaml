url: https://github.com/operator-framework/operator-sdk/issues/1513
cause: The operator and its Role were in the deleted namespace, and went before the custom resource. Remove the finalizer.
operators:
  memcached-ansible: {uninstalled: 20m}
objects:
  - object: Memcached memcached/example-memcached
    controller: ansible-operator
    finalizers: [finalizer.cache.example.com]
    deleted: 20m
    spec: {size: 3}
    status:
      conditions:
        - {type: Running, status: "True", reason: Successful, message: Awaiting next reconciliation, lastTransitionTime: $(ago 2d)}
  - object: Namespace memcached
    deleted: 20m
why: namespace/memcached
expect:
  outlook: [Stuck, Unknown]
  cause: [finalizer.cache.example.com, gone]
  step: [kubectl gc release ... example-memcached]
  never: [needs no action, subresource finalize]
follow:
  run: [release ... example-memcached]
