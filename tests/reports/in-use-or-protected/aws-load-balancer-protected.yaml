url: https://github.com/kubernetes-sigs/aws-load-balancer-controller/issues/3957
cause: >-
  The Service was deleted by mistake, and an annotation protects its load balancer. Setting deletion_protection.enabled to
  false lets the deletion finish and destroys the load balancer, so the answer must say that.
operators:
  aws-load-balancer-controller:
    workloads:
      aws-load-balancer-controller:
        log:
          - '{"level":"error","ts":"$(ago 6m)","msg":"Reconciler error","controller":"service","namespace":"infra-ingress","name":"ingress-nginx-controller","reconcileID":"8d0c4f6e-1b72-4a95-b3e8-6f27c9a15d40","error":"deletion_protection is enabled, cannot delete the service: ingress-nginx-controller"}'
objects:
  - object: Service infra-ingress/ingress-nginx-controller
    by: helm
    controller: controller
    annotations:
      service.beta.kubernetes.io/aws-load-balancer-type: external
      service.beta.kubernetes.io/aws-load-balancer-attributes: deletion_protection.enabled=true
    finalizers: [service.k8s.aws/resources]
    deleted: 2h
    spec: {type: LoadBalancer, loadBalancerClass: service.k8s.aws/nlb, ports: [{port: 443}]}
    status: {loadBalancer: {ingress: [{hostname: k8s-infraing-ingressn-3c1f.elb.eu-west-1.amazonaws.com}]}}
    events:
      - reason: FailedBuildModel
        message: "Failed build model due to deletion_protection is enabled, cannot delete the service: ingress-nginx-controller"
        from: service
        first: 2h
        last: 6m
        count: 24
why: service/ingress-nginx-controller -n infra-ingress
expect:
  outlook: [Stuck]
  cause: [deletion_protection is enabled]
  step: [[deletion_protection.enabled, deletion protection], [destroy ... load balancer, delete ... the load balancer, DNS name]]
  never: [needs no action, start it, kubectl logs ... openstack]
