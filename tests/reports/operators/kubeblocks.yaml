namespace: kb-system
by: helm
labels: {app.kubernetes.io/instance: kubeblocks, app.kubernetes.io/managed-by: Helm}
definitions:
  - Cluster clusters.dbaas.kubeblocks.io v1alpha1
workloads:
  kubeblocks:
    image: registry.example.com/apecloud/kubeblocks:0.3.8
    container: manager
    rules:
      - get,list,watch,create,update,patch,delete dbaas.kubeblocks.io clusters,clusters/status,clusters/finalizers
      - get,list,watch,create,update,patch,delete apps statefulsets,deployments
      - get,list,watch,create,update,patch,delete core persistentvolumeclaims,services,secrets,configmaps
    lease: 001c317f.kubeblocks.io
