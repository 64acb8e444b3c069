namespace: netbird
by: helm
labels: {app.kubernetes.io/instance: netbird-operator, app.kubernetes.io/managed-by: Helm}
definitions:
  - NBResource nbresources.netbird.io v1
workloads:
  netbird-operator-kubernetes-operator:
    image: registry.example.com/netbirdio/kubernetes-operator:0.2.2
    container: kubernetes-operator
    program: manager
    labels: {app.kubernetes.io/name: kubernetes-operator}
    rules:
      - get,patch,update,list,watch,create,delete netbird.io nbgroups,nbresources,nbroutingpeers,nbpolicies
      - get,patch,update netbird.io nbresources/status
      - update netbird.io nbresources/finalizers
      - get,list,watch,update,patch core services
      - get,list,watch core namespaces,pods
      - get,patch,update,list,watch,create,delete apps deployments
      - get,patch,update,list,watch,create,delete core secrets
    lease: operator.netbird.io
