namespace: tailscale
by: helm
labels: {app.kubernetes.io/managed-by: Helm}
definitions:
  - ProxyGroup proxygroups.tailscale.com v1alpha1 cluster
workloads:
  operator:
    image: registry.example.com/tailscale/k8s-operator:v1.98.3
    labels: {app: operator}
    env: {OPERATOR_NAMESPACE: tailscale, OPERATOR_LOGGING: info}
    rules:
      - get,list,watch,create,update,patch,delete core events,services,services/status
      - get,list,watch,create,update,patch,delete networking.k8s.io ingresses,ingresses/status
      - get,list,watch,update tailscale.com proxygroups,proxygroups/status
    localRules: ["* core secrets,serviceaccounts,configmaps", "* apps statefulsets,deployments"]
