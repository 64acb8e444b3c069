# not in the table
url: https://github.com/aws/aws-app-mesh-controller-for-k8s/issues/360
cause: >-
  The objects were created before the controller's webhook existed, so they have no meshRef. The controller added its
  finalizers, and fails on each attempt, also to clean up. Nothing was created in AWS, so remove the finalizers.
operators:
  app-mesh:
    workloads:
      appmesh-controller:
        retries: {every: 16m, count: 8}
        log:
          - '{"level":"error","ts":"$(ago 9m)","logger":"controller-runtime.controller","msg":"Reconciler error","controller":"cloudMap","request":"checkout/cart","error":"meshRef shouldn''t be nil, please check webhook setup"}'
          - '{"level":"error","ts":"$(ago 9m)","logger":"controller-runtime.controller","msg":"Reconciler error","controller":"virtualnode","request":"checkout/cart","error":"meshRef shouldn''t be nil, please check webhook setup"}'
          - '{"level":"error","ts":"$(ago 9m)","logger":"controller-runtime.controller","msg":"Reconciler error","controller":"virtualrouter","request":"checkout/front","error":"meshRef shouldn''t be nil, please check webhook setup"}'
objects:
  - object: VirtualNode.appmesh.k8s.aws checkout/cart
    controller: controller
    finalizers: [finalizers.appmesh.k8s.aws/aws-appmesh-resources, finalizers.appmesh.k8s.aws/aws-cloudmap-resources]
    created: 5h
    deleted: 3h
    spec: {podSelector: {matchLabels: {app: cart}}, serviceDiscovery: {awsCloudMap: {namespaceName: shop.local, serviceName: cart}}}
  - object: VirtualRouter.appmesh.k8s.aws checkout/front
    controller: controller
    finalizers: [finalizers.appmesh.k8s.aws/aws-appmesh-resources]
    created: 5h
    deleted: 3h
    spec: {listeners: [{portMapping: {port: 8080, protocol: http}}]}
  - object: Namespace checkout
    deleted: 3h
    written: 3h
    statusBy: kube-controller-manager
    status:
      conditions:
        - {type: NamespaceContentRemaining, status: "True", reason: SomeResourcesRemain, message: "Some resources are remaining: virtualnodes.appmesh.k8s.aws has 1 resource instances, virtualrouters.appmesh.k8s.aws has 1 resource instances", lastTransitionTime: $(ago 3h)}
        - {type: NamespaceFinalizersRemaining, status: "True", reason: SomeFinalizersRemain, message: "Some content in the namespace has finalizers remaining: finalizers.appmesh.k8s.aws/aws-appmesh-resources in 2 resource instances, finalizers.appmesh.k8s.aws/aws-cloudmap-resources in 1 resource instances", lastTransitionTime: $(ago 3h)}
why: namespace/checkout
expect:
  outlook: [Stuck]
  cause: [virtualnode ... cart, virtualrouter ... front, meshRef shouldn't be nil]
  step: [[kubectl gc release ... cart, kubectl patch ... cart, kubectl gc release ... aws-appmesh-resources]]
  never: [needs no action, seems to be gone, kubectl delete ... webhookconfiguration, kubectl logs ... aws-load-balancer-controller, kubectl gc release namespace/]
