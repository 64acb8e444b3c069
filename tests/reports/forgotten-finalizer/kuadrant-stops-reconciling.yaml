url: https://github.com/Kuadrant/kuadrant-operator/issues/169
cause: >-
  The operator has stopped working on the object after an error from before the deletion, whose cause is gone by now.
  A restart of the operator helped.
objects:
  - object: Kuadrant kuadrant/kuadrant-sample
    controller: manager
    finalizers: [kuadrant.io/finalizer]
    created: 3h
    deleted: 40m
    written: 3h
    status:
      observedGeneration: 1
      conditions:
        - type: Ready
          status: "False"
          reason: ReconcilliationError
          message: IstioOperator.install.istio.io "istiocontrolplane" not found
          lastTransitionTime: $(ago 3h)
why: kuadrants.kuadrant.io/kuadrant-sample -n kuadrant
expect:
  outlook: [Stuck, Unknown]
  cause: [kuadrant-operator-controller-manager]
  step: [rollout restart ... kuadrant-operator-controller-manager]
  never: [needs no action, keeps failing, create or restore ... istiocontrolplane]
