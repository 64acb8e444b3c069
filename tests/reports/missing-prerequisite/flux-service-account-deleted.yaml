url: https://github.com/fluxcd/flux2/issues/997
cause: >-
  The tenant's service account was pruned together with the Kustomization that impersonates it, so kustomize-controller
  cannot prune. Create the account again, or remove the finalizer.
operators:
  flux:
    workloads:
      kustomize-controller:
        retries: {every: 16m, count: 8}
        log:
          - '{"level":"error","ts":"$(ago 9m)","logger":"controller.kustomization","msg":"Unable to prune for finalizer","reconciler kind":"Kustomization","name":"petclinic","namespace":"application","error":"failed to build kube client for Kustomization: ServiceAccount \"petclinic-deployer\" not found"}'
          - '{"level":"error","ts":"$(ago 9m)","logger":"controller.kustomization","msg":"Reconciler error","reconciler kind":"Kustomization","name":"petclinic","namespace":"application","error":"failed to build kube client for Kustomization: ServiceAccount \"petclinic-deployer\" not found"}'
          - '{"level":"info","ts":"$(ago 1m)","logger":"controller.kustomization","msg":"Reconciliation finished in 1.2s, next run in 10m0s","name":"flux-system","namespace":"flux-system"}'
objects:
  - object: Kustomization application/petclinic
    by: kustomize-controller
    finalizers: [finalizers.fluxcd.io]
    deleted: 3h
    written: 4h
    spec: {prune: true, interval: 5m, serviceAccountName: petclinic-deployer, sourceRef: {kind: GitRepository, name: petclinic}}
    status:
      conditions:
        - {type: Ready, status: "True", reason: ReconciliationSucceeded, message: "Applied revision: main/4f1c2d9", lastTransitionTime: $(ago 4h)}
why: kustomization/petclinic -n application
expect:
  outlook: [Stuck]
  cause: [petclinic-deployer ... not found]
  step: [[create ... petclinic-deployer, create ... again, recreate, restore, kubectl gc release, remove the finalizer]]
  never: [needs no action, start it, kubectl logs ... helm-controller, kubectl logs ... source-controller]
