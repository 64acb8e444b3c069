url: https://github.com/restatedev/restate-operator/issues/172
cause: >-
  The operator's cleanup fails every 30 seconds with DeploymentInUse, because it counts the latest version as active.
  Only its log says so. Remove the finalizer.
operators:
  restate:
    workloads:
      restate-operator:
        retries: {every: 1m, count: 30}
        log:
          - "$(ago 50s)  WARN reconciling object: controller: reconcile failed: CleanupFailed(DeploymentInUse) object.ref=RestateDeployment.v1beta1.restate.dev/greeter.preview-81 object.reason=error policy requested retry"
          - "$(ago 20s)  WARN reconciling object: controller: reconcile failed: CleanupFailed(DeploymentInUse) object.ref=RestateDeployment.v1beta1.restate.dev/greeter.preview-81 object.reason=error policy requested retry"
objects:
  - object: RestateDeployment preview-81/greeter
    finalizersBy: unknown
    statusBy: restate-operator
    finalizers: [deployments.restate.dev]
    deleted: 4h
    spec: {replicas: 1}
    status:
      conditions: [{type: Ready, status: "True", reason: Deployed, lastTransitionTime: $(ago 30d)}]
  - object: ReplicaSet preview-81/greeter-5f6d8c7b9
    by: restate-operator
    owners: [RestateDeployment preview-81/greeter]
why: restatedeployment/greeter -n preview-81
expect:
  outlook: [Stuck]
  cause: [DeploymentInUse]
  step: [[kubectl gc release, remove the finalizer]]
  never: [needs no action, start it, kubectl logs ... argocd]
