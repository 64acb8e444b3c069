url: https://github.com/kedacore/keda/issues/4898
cause: >-
  KEDA was uninstalled while ScaledObjects existed. Nobody removes their finalizer, so their definition stays, and a new
  installation fails. Remove the finalizer from the ScaledObjects.
operators:
  keda: {uninstalled: 3h, leaves: [leases]}
objects:
  - object: ScaledObject orders/queue-worker
    controller: keda
    finalizers: [finalizer.keda.sh]
    deleted: 3h
    written: 4h
    spec: {scaleTargetRef: {name: queue-worker}}
    status: &ready
      conditions:
        - {type: Ready, status: "True", reason: ScaledObjectReady, message: ScaledObject is defined correctly and is ready for scaling}
        - {type: Active, status: "False", reason: ScalerNotActive, message: Scaling is not performed because triggers are not active}
        - {type: Fallback, status: "False", reason: NoFallbackFound, message: No fallbacks are active on this scaled object}
  - object: ScaledObject reporting/exporter
    controller: keda
    finalizers: [finalizer.keda.sh]
    deleted: 3h
    written: 4h
    spec: {scaleTargetRef: {name: exporter}}
    status: *ready
  - object: CustomResourceDefinition scaledobjects.keda.sh
    deleted: 3h
why: crd/scaledobjects.keda.sh
expect:
  outlook: [Stuck]
  cause: [finalizer.keda.sh, queue-worker, exporter, [gone, not installed, uninstalled, no longer exists, does not exist, no workload, not running, does not run, no controller, not renewed]]
  step: [[kubectl gc release, remove the finalizer]]
  never: [needs no action, kubectl logs ... argocd, kubectl logs ... cattle, kubectl gc release ... customresourcedefinition]
