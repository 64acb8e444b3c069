url: https://github.com/nolar/kopf/issues/1088
cause: >-
  The operator serves namespaces by a pattern, and Kopf stops watching a namespace as soon as it is deleted. So it never sees
  the deletion of the object in it. Run the operator for the whole cluster, or remove the finalizer.
operators:
  kopf-example:
    workloads:
      sandbox-operator:
        log:
          - "[$(ago 7h)] kopf.objects         [INFO    ] [sandbox-12/demo] Handler 'create_fn' succeeded."
          - "[$(ago 7h)] kopf.objects         [INFO    ] [sandbox-12/demo] Creation is processed: 1 succeeded; 0 failed."
objects:
  - object: KopfExample sandbox-12/demo
    controller: kopf
    finalizers: [kopf.zalando.org/KopfFinalizerMarker]
    writes: [{by: kopf, ago: 7h, patch: {metadata: {annotations: {kopf.zalando.org/last-handled-configuration: '{"spec":{"field":"value"}}'}}}}]
    created: 7h
    deleted: 6h
    spec: {field: value}
  - object: Namespace sandbox-12
    deleted: 6h
    written: 6h
    statusBy: kube-controller-manager
    status:
      conditions:
        - {type: NamespaceContentRemaining, status: "True", reason: SomeResourcesRemain, message: "Some resources are remaining: kopfexamples.kopf.dev has 1 resource instances", lastTransitionTime: $(ago 6h)}
        - {type: NamespaceFinalizersRemaining, status: "True", reason: SomeFinalizersRemain, message: "Some content in the namespace has finalizers remaining: kopf.zalando.org/KopfFinalizerMarker in 1 resource instances", lastTransitionTime: $(ago 6h)}
why: namespace/sandbox-12
expect:
  outlook: [Stuck, Unknown]
  cause: [kopfexample ... demo, KopfFinalizerMarker, sandbox-operator]
  step: [[kubectl gc release ... demo, kubectl patch ... demo, kopf ... --all-namespaces, run ... cluster-wide, run ... clusterwide, run ... whole cluster]]
  never: [needs no action, seems to be gone, keeps failing, kubectl logs ... twingate, kubectl gc release namespace/]
