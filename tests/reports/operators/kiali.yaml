namespace: kiali-operator
definitions:
  - Kiali kialis.kiali.io v1alpha1
workloads:
  kiali-operator:
    image: registry.example.com/kiali/kiali-operator:v1.18.1
    container: operator
    rules:
      - "* kiali.io kialis,kialis/status"
      - "* apps deployments"
      - "* core configmaps,services,serviceaccounts"
