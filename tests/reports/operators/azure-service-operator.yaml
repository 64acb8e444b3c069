namespace: azureoperator-system
by: helm
definitions:
  - MySQLUser mysqlusers.azure.microsoft.com v1alpha1
workloads:
  azureoperator-controller-manager:
    image: registry.example.com/k8s/azureserviceoperator:0.1
    container: manager
    rules:
      - get,list,watch,create,update,patch,delete azure.microsoft.com mysqlusers,mysqlusers/status
