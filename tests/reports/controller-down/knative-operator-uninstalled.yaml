url: https://github.com/knative/operator/issues/1950
cause: >-
  The operator's chart was uninstalled before the KnativeServing was deleted. Knative Serving still runs in the object's
  namespace, but does not handle it. Remove the finalizer, or install the operator again.
operators:
  knative-operator: {uninstalled: 6h, leaves: [leases]}
objects:
  - object: KnativeServing knative-serving/knative-serving
    controller: operator
    finalizers: [knativeservings.operator.knative.dev]
    deleted: 5h
    spec: {ingress: {kourier: {enabled: true}}}
    status: {version: 1.16.0, conditions: [{type: Ready, status: "True", lastTransitionTime: $(ago 30d)}]}
why: knativeserving/knative-serving -n knative-serving
expect:
  outlook: [Stuck, Unknown]
  cause: [knativeservings.operator.knative.dev, [gone, not installed, uninstalled, no longer exists, does not exist, no workload, not running, does not run, no controller, not renewed]]
  step: [[kubectl gc release ... knative-serving, kubectl patch ... knative-serving, install ... again]]
  never: [needs no action, kubectl logs ... deployment/controller, kubectl logs ... olm-operator, kubectl logs ... argocd, kubectl logs ... tigera]
