namespace: restate-operator
by: helm
definitions:
  - RestateDeployment restatedeployments.restate.dev v1beta1
workloads:
  restate-operator:
    image: registry.example.com/restatedev/restate-operator:v2.5.0
    rules:
      - get,list,watch,patch restate.dev restatedeployments,restatedeployments/status
      - get,list,watch,create,patch,delete apps replicasets
