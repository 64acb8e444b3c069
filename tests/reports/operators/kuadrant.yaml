namespace: kuadrant-system
definitions:
  - Kuadrant kuadrants.kuadrant.io v1beta1
workloads:
  kuadrant-operator-controller-manager:
    image: registry.example.com/kuadrant/kuadrant-operator:v0.2.1
    container: manager
    rules: ["get,list,watch,update,patch kuadrant.io kuadrants,kuadrants/status,kuadrants/finalizers"]
    lease: f139389e.kuadrant.io
