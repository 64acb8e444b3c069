# Not in the table of finalizers.
namespace: knative-operator
by: helm
definitions:
  - KnativeServing knativeservings.operator.knative.dev v1beta1
workloads:
  knative-operator:
    image: registry.example.com/knative-releases/knative.dev/operator/cmd/operator:v1.16.0
    program: operator
    rules: ["* operator.knative.dev *", "create,delete,get,list,watch,update apps deployments"]
    lease: knative-operator.knative.dev.operator.pkg.reconciler.knativeserving.reconciler.00-of-01
