namespace: kube-system
workloads:
  openstack-cloud-controller-manager:
    kind: DaemonSet
    image: registry.example.com/provider-os/openstack-cloud-controller-manager:v1.25.3
    serviceAccount: cloud-controller-manager
    labels: {k8s-app: openstack-cloud-controller-manager}
    rules:
      - "* core nodes,persistentvolumes"
      - list,patch,update,watch core services,services/status
      - create,patch,update core events
    # The pod uses the host's network, so the holder is named after the node.
    lease: cloud-controller-manager
    holder: worker-1_5b0e7c1a-93d4-4f62-8a17-c2e6d9f04b38
