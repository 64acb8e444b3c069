namespace: model-validation-operator-system
definitions:
  - ModelValidation modelvalidations.ml.sigstore.dev v1alpha1
workloads:
  model-validation-controller-manager:
    image: registry.example.com/sigstore/model-validation-operator:v0.1.0
    container: manager
    rules:
      - get,list,watch,update,patch ml.sigstore.dev modelvalidations,modelvalidations/status
      - get,list,watch,update,patch core pods,pods/finalizers
