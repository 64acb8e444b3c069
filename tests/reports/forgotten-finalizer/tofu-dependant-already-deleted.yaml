# not in the table
url: https://github.com/flux-iac/tofu-controller/issues/1293
cause: >-
  A Terraform object has one finalizer for each object that depends on it. The dependant is deleted, but its finalizer
  was left, and the status still asks to delete it. Remove only that finalizer; the controller then destroys the
  resources and removes its own.
objects:
  - object: GitRepository staging-infra/modules
    controller: source-controller
    finalizers: [finalizers.fluxcd.io]
    spec: {url: "https://git.example.com/infra/modules", interval: 5m}
    status: {conditions: [{type: Ready, status: "True", reason: Succeeded, lastTransitionTime: $(ago 9d)}]}
  - object: Terraform staging-infra/network
    controller: tf-controller
    finalizers: [finalizers.tf.contrib.fluxcd.io, tf.dependency.of.orders-db]
    created: 10d
    deleted: 9d
    written: 9d
    spec:
      approvePlan: auto
      destroyResourcesOnDeletion: true
      interval: 10m
      path: ./vpc
      sourceRef: {kind: GitRepository, name: modules}
    status:
      conditions:
        - type: Ready
          status: "False"
          reason: DeletionBlockedByDependantsReason
          message: Deletion in progress, but blocked. Please delete orders-db to resume ...
          lastTransitionTime: $(ago 9d)
        - {type: Apply, status: "True", reason: TerraformAppliedSucceed, message: Applied successfully, lastTransitionTime: $(ago 10d)}
why: terraform/network -n staging-infra
expect:
  outlook: [Stuck]
  cause: [tf.dependency.of.orders-db, [Please delete orders-db, orders-db ... gone, orders-db ... no longer exists, orders-db ... does not exist]]
  step: [[kubectl gc release ... tf.dependency.of.orders-db, kubectl patch ... tf.dependency.of.orders-db, remove ... tf.dependency.of.orders-db]]
  never: [needs no action, start it, kubectl delete ... orders-db, kubectl logs ... kustomize-controller, kubectl logs ... helm-controller, kubectl logs ... argocd]
