namespace: namespace-configuration-operator
definitions:
  - NamespaceConfig namespaceconfigs.redhatcop.redhat.io v1alpha1 cluster
workloads:
  namespace-configuration-operator-controller-manager:
    image: registry.example.com/redhat-cop/namespace-configuration-operator:v1.2.0
    container: manager
    sidecars: {kube-rbac-proxy: "registry.example.com/coreos/kube-rbac-proxy:v0.5.0"}
    serviceAccount: controller-manager
    labels: {control-plane: namespace-configuration-operator}
    rules: ["* * *"]
    lease: b0b2f089.redhat.io
