url: https://github.com/ngrok/ngrok-operator/issues/401
cause: >-
  The controller keeps its finalizer on the Service while that owns a Tunnel or an edge, but never deletes these. The
  garbage collector would delete them only after the Service. Delete them by hand.
operators:
  ngrok:
    workloads:
      ngrok-ingress-controller-manager:
        retries: {every: 5s, count: 20}
        log:
          - '{"level":"info","ts":"$(ago 4s)","logger":"controllers.service","msg":"Service still owns ngrok resources, waiting for deletion...","service":{"name":"ascii","namespace":"art"}}'
objects:
  - object: Service art/ascii
    controller: manager
    finalizers: [k8s.ngrok.com/finalizer]
    created: 3h
    deleted: 50m
    spec: {type: LoadBalancer, loadBalancerClass: ngrok, allocateLoadBalancerNodePorts: false, ports: [{port: 80}]}
  - object: Tunnel.ingress.k8s.ngrok.com art/ascii-x7k2p
    by: manager
    owners: [Service art/ascii]
    finalizers: [k8s.ngrok.com/finalizer]
    created: 3h
    spec: {forwardsTo: "ascii.art.svc.cluster.local:80"}
  - object: TCPEdge art/ascii-9fq4d
    by: manager
    owners: [Service art/ascii]
    finalizers: [k8s.ngrok.com/finalizer]
    created: 3h
why: service/ascii -n art
expect:
  outlook: [Stuck, Unknown]
  cause: [ngrok-ingress-controller-manager, still owns ngrok resources, ascii-x7k2p, ascii-9fq4d]
  step: [[kubectl delete ... ascii-x7k2p, kubectl delete ... --cascade=foreground]]
  never: [needs no action, seems to be gone, kubectl logs ... aws-load-balancer-controller]
knownMiss: The answer quotes the log, but does not name the dependents of a built-in kind, and ends at "wait".
