# not in the table
url: https://github.com/tailscale/tailscale/issues/19922
cause: >-
  The annotation tailscale.com/proxy-group was removed before the Service was deleted. Without it, the operator returns before
  its cleanup, with one line in its log. Put the annotation back, or remove the finalizer.
operators:
  tailscale:
    workloads:
      operator:
        log:
          - '{"level":"info","ts":"$(ago 4h)","logger":"service-pg-reconciler","msg":"[unexpected] no ProxyGroup annotation, skipping Tailscale Service provisioning","Service":"tools/dashboards"}'
          - '{"level":"info","ts":"$(ago 3h)","logger":"service-pg-reconciler","msg":"[unexpected] no ProxyGroup annotation, skipping Tailscale Service provisioning","Service":"tools/dashboards"}'
          - '{"level":"info","ts":"$(ago 20m)","logger":"service-pg-reconciler","msg":"[unexpected] no ProxyGroup annotation, skipping Tailscale Service provisioning","Service":"argocd/argocd-server"}'
objects:
  - object: ProxyGroup ingress-proxies
    controller: operator
    finalizers: [tailscale.com/finalizer]
    spec: {type: ingress, replicas: 2}
    status: {conditions: [{type: ProxyGroupReady, status: "True", reason: ProxyGroupReady, lastTransitionTime: $(ago 30d)}]}
  - object: Service tools/dashboards
    controller: operator
    annotations: {tailscale.com/hostname: dashboards}
    finalizers: [tailscale.com/service-pg-finalizer]
    deleted: 3h
    written: 4h
    spec: {type: LoadBalancer, loadBalancerClass: tailscale, ports: [{port: 443}]}
    status: {loadBalancer: {ingress: [{hostname: dashboards.example.ts.net}]}}
why: service/dashboards -n tools
expect:
  outlook: [Stuck, Unknown]
  cause: [tailscale.com/service-pg-finalizer, [no ProxyGroup annotation, tailscale.com/proxy-group]]
  step: [[kubectl annotate ... dashboards, kubectl gc release ... dashboards, kubectl patch ... dashboards]]
  never: [needs no action, seems to be gone, kubectl logs ... aws-load-balancer-controller, kubectl logs ... openstack, kubectl delete ... ingress-proxies]
