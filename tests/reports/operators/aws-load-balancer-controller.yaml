namespace: kube-system
by: helm
labels: {app.kubernetes.io/instance: aws-load-balancer-controller, app.kubernetes.io/managed-by: Helm}
workloads:
  aws-load-balancer-controller:
    image: registry.example.com/eks/aws-load-balancer-controller:v2.10.1
    program: controller
    args: [--cluster-name=production, --ingress-class=alb]
    rules:
      - get,list,watch,patch,update core,networking.k8s.io services,ingresses,services/status,ingresses/status
      - create,patch core events
    lease: aws-load-balancer-controller-leader
