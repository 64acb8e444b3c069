namespace: appmesh-system
by: helm
labels: {app.kubernetes.io/instance: appmesh-controller, app.kubernetes.io/managed-by: Helm}
definitions:
  - VirtualNode virtualnodes.appmesh.k8s.aws v1beta2
  - VirtualRouter virtualrouters.appmesh.k8s.aws v1beta2
workloads:
  appmesh-controller:
    image: registry.example.com/amazon/appmesh-controller:v1.1.1
    container: controller
    rules:
      - get,list,watch,create,update,patch,delete appmesh.k8s.aws virtualnodes,virtualrouters
      - get,update,patch appmesh.k8s.aws virtualnodes/status,virtualrouters/status
      - get,list,watch core namespaces,pods,nodes
    service: appmesh-controller-webhook-service
webhooks:
  - configuration: ValidatingWebhookConfiguration appmesh-controller-validating-webhook-configuration
    name: vvirtualnode.appmesh.k8s.aws
    service: appmesh-controller-webhook-service
    rules: ["CREATE,UPDATE appmesh.k8s.aws virtualnodes"]
