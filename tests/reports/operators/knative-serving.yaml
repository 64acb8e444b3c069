namespace: knative-serving
by: manifestival
labels: {app.kubernetes.io/name: knative-serving}
definitions:
  - Route routes.serving.knative.dev v1
workloads:
  controller:
    image: registry.example.com/knative-releases/knative.dev/serving/cmd/controller:v1.16.0
    labels: {app: controller}
    rules: ["get,list,create,update,delete,patch,watch serving.knative.dev *"]
    lease: controller.knative.dev.serving.pkg.reconciler.route.reconciler.00-of-01
