url: https://github.com/kubernetes-sigs/aws-load-balancer-controller/issues/3172
cause: >-
  A VPC link of API Gateway uses the Service's load balancer, so AWS refuses to delete it. Remove that association in AWS;
  the controller then finishes.
operators:
  aws-load-balancer-controller:
    workloads:
      aws-load-balancer-controller:
        retries: {every: 16m, count: 6}
        log:
          - '{"level":"info","ts":"$(ago 7m)","logger":"controllers.service","msg":"successfully built model","model":"{\"id\":\"partners/quotes\",\"resources\":{}}"}'
          - '{"level":"info","ts":"$(ago 7m)","logger":"controllers.service","msg":"deleting loadBalancer","arn":"arn:aws:elasticloadbalancing:eu-west-1:111122223333:loadbalancer/net/k8s-partners-quotes-81c4/5d0e"}'
          - '{"level":"error","ts":"$(ago 7m)","msg":"Reconciler error","controller":"service","namespace":"partners","name":"quotes","error":"ResourceInUse: Load balancer ''arn:aws:elasticloadbalancing:eu-west-1:111122223333:loadbalancer/net/k8s-partners-quotes-81c4/5d0e'' cannot be deleted because it is currently associated with another service"}'
objects:
  - object: Service partners/quotes
    controller: controller
    annotations:
      service.beta.kubernetes.io/aws-load-balancer-type: external
      service.beta.kubernetes.io/aws-load-balancer-nlb-target-type: ip
    finalizers: [service.k8s.aws/resources]
    deleted: 100m
    spec: {type: NodePort, ports: [{port: 80}]}
    events:
      - reason: FailedDeployModel
        message: "Failed deploy model due to ResourceInUse: Load balancer 'arn:aws:elasticloadbalancing:eu-west-1:111122223333:loadbalancer/net/k8s-partners-quotes-81c4/5d0e' cannot be deleted because it is currently associated with another service"
        from: service
        first: 100m
        last: 7m
        count: 22
why: service/quotes -n partners
expect:
  outlook: [Stuck]
  cause: [[associated with another service, ResourceInUse]]
  # Removing the finalizer would only leave the load balancer behind. The step is outside of the cluster.
  step:
    - - VPC link
      - endpoint service
      - the association
      - disassociate
      - detach
      - delete what
      - remove what
      - what still uses
      - what uses
      - Fix ... in AWS
      - Fix ... in the cloud
      - Fix ... outside
  never: [needs no action, seems to be gone, deletion_protection.enabled=false, kubectl logs ... openstack, kubectl logs ... tailscale]
