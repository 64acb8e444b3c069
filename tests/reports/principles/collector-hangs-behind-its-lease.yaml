cause: kube-controller-manager renews its Lease, but its garbage collector does nothing. The object has no dependents.
objects:
  - object: ConfigMap shop/lonely
    cascade: Foreground
    deleted: 2h
why: configmap/lonely -n shop
expect:
  outlook: [Unknown]
  cause: [garbage collector ... may or may not run ... Lease, has no dependents]
  step: [check that a garbage collector runs]
  never: [which runs, the object's dependents, before its dependents, what holds the dependents]
