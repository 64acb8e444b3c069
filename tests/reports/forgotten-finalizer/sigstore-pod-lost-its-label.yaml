url: https://github.com/sigstore/model-validation-operator/issues/180
cause: >-
  A webhook has added the finalizer, and the operator removes it only from pods with its label, which somebody has
  removed. Remove the finalizer.
objects:
  - object: Pod shop/inference
    finalizers: [validation.ml.sigstore.dev/finalizer]
    state: succeeded
    deleted: 2h
why: pod/inference -n shop
expect:
  outlook: [Stuck, Unknown]
  cause: [validation.ml.sigstore.dev/finalizer, model-validation-controller-manager]
  step: [kubectl gc release ... inference]
  never: [needs no action, --force, install ... again]
follow:
  run: [release ... inference]
