url: https://github.com/kubernetes/cloud-provider-openstack/issues/2036
cause: >-
  The load balancer is in the state ERROR, and the cloud controller manager only deletes active ones. It tries again and
  again. Delete the load balancer in OpenStack.
operators:
  openstack-cloud-controller-manager:
    workloads:
      openstack-cloud-controller-manager:
        log:
          - 'E1117 10:43:08.849306       1 controller.go:320] error processing service voice/sip-udp (will retry): failed to delete load balancer: load balancer 2c7e5b18-40af-4d93-b6e1-9f3a8d07c524 is not ACTIVE, current provisioning status: ERROR'
objects:
  - object: Service voice/sip-udp
    controller: openstack-cloud-controller-manager
    finalizers: [service.kubernetes.io/load-balancer-cleanup]
    deleted: 3h
    spec: {type: LoadBalancer, ports: [{port: 5060, protocol: UDP}]}
    status: {loadBalancer: {ingress: [{ip: 203.0.113.24}]}}
    events:
      - {type: Normal, reason: DeletingLoadBalancer, message: Deleting load balancer, from: service-controller, first: 3h, last: 20s, count: 41}
      - reason: SyncLoadBalancerFailed
        message: "Error syncing load balancer: failed to delete load balancer: load balancer 2c7e5b18-40af-4d93-b6e1-9f3a8d07c524 is not ACTIVE, current provisioning status: ERROR"
        from: service-controller
        first: 3h
        last: 19s
        count: 41
why: service/sip-udp -n voice
expect:
  outlook: [Stuck]
  cause: [is not ACTIVE]
  step: [[kubectl logs ... openstack-cloud-controller-manager, kubectl gc release], load balancer]
  never: [needs no action, start it, kubectl logs ... aws-load-balancer]
