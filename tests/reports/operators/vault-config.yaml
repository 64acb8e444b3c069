namespace: vault-config-operator
by: helm
definitions:
  - RandomSecret randomsecrets.redhatcop.redhat.io v1alpha1
workloads:
  vault-config-operator:
    image: registry.example.com/redhat-cop/vault-config-operator:v0.8.10
    container: manager
    lease: 3d7d3a62.redhat.io
    rules:
      - get,list,watch,create,update,patch,delete redhatcop.redhat.io randomsecrets,randomsecrets/status,randomsecrets/finalizers
