namespace: kuberay-system
by: helm
labels: {app.kubernetes.io/instance: kuberay-operator, app.kubernetes.io/managed-by: Helm}
definitions:
  - RayCluster rayclusters.ray.io v1
workloads:
  kuberay-operator:
    image: registry.example.com/kuberay/operator:v1.3.2
    rules:
      - get,list,watch,create,update,patch,delete ray.io rayclusters,rayclusters/status,rayclusters/finalizers
      - get,list,watch,create,update,patch,delete batch jobs
      - get,list,watch,create,update,patch,delete core pods,services,events
    lease: ray-operator-leader
