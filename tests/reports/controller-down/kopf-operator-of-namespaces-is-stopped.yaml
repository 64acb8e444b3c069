url: https://github.com/rgeraskin/remove-empty-ns-operator/issues/5
cause: >-
  An operator built with Kopf has put its finalizer on the namespace, and does not run when that is deleted. Start the
  operator, or remove the finalizer.
operators:
  remove-empty-ns:
    workloads:
      remove-empty-ns-operator: {state: scaledToZero}
objects:
  - object: Namespace release-testing
    controller: kopf
    annotations: {remove-empty-ns-operator.kopf.dev/will-remove: "True"}
    finalizers: [kopf.zalando.org/KopfFinalizerMarker]
    spec: {finalizers: []}
    deleted: 5h
why: namespace/release-testing
expect:
  outlook: [Stuck, Unknown]
  cause: [KopfFinalizerMarker, remove-empty-ns-operator]
  step: [kubectl gc release ... release-testing]
  never: [needs no action, subresource finalize, rollout restart ... twingate, rollout restart ... kopf-example]
follow:
  run: [release ... release-testing]
