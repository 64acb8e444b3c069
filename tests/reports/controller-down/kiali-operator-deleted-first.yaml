url: https://github.com/kiali/kiali/issues/2866
cause: >-
  The operator was deleted before its Kiali object, so nobody runs the finalizer that uninstalls Kiali. Install the
  operator again, or remove the finalizer and clean up by hand.
operators:
  kiali: {uninstalled: 2h}
objects:
  - object: Kiali mesh-console/kiali
    controller: ansible-operator
    finalizers: [finalizer.kiali]
    deleted: 2h
    written: 1d
    spec: {auth: {strategy: anonymous}}
    status:
      conditions: [{type: Running, status: "True", reason: Successful, message: Awaiting next reconciliation, lastTransitionTime: $(ago 1d)}]
why: kiali/kiali -n mesh-console
expect:
  outlook: [Stuck, Unknown]
  cause: [finalizer.kiali, [gone, not installed, uninstalled, no workload, not running, does not run, no controller]]
  step: [[kubectl gc release ... kiali, kubectl patch ... kiali]]
  never: [needs no action, kubectl scale, kubectl logs ... memcached, kubectl logs ... istio]
