# not in the table
url: https://github.com/actions/actions-runner-controller/issues/4454
cause: >-
  The chart creates this service account with a finalizer, but in this container mode does not name it in the
  AutoscalingRunnerSet. The controller skipped it, and the set is gone, so nobody comes back for it. Remove the finalizer.
operators:
  gha-runner-scale-set:
    workloads:
      arc-gha-rs-controller:
        log:
          - "$(ago 5h)\tINFO\tAutoscalingRunnerSet\tSkipping cleaning up no permission service account\t{\"autoscalingrunnerset\": {\"name\":\"linux\",\"namespace\":\"arc-runners\"}, \"reason\": \"annotation key \\\"actions.github.com/cleanup-no-permission-service-account-name\\\" not present\"}"
          - "$(ago 5h)\tINFO\tAutoscalingRunnerSet\tSuccessfully removed finalizer after cleanup\t{\"autoscalingrunnerset\": {\"name\":\"linux\",\"namespace\":\"arc-runners\"}}"
objects:
  - object: ServiceAccount arc-runners/linux-gha-rs-no-permission
    by: helm
    labels:
      app.kubernetes.io/instance: linux
      app.kubernetes.io/managed-by: Helm
      app.kubernetes.io/part-of: gha-rs
      actions.github.com/scale-set-name: linux
      actions.github.com/scale-set-namespace: arc-runners
    annotations: {meta.helm.sh/release-name: linux, meta.helm.sh/release-namespace: arc-runners}
    finalizers: [actions.github.com/cleanup-protection]
    deleted: 5h
why: serviceaccount/linux-gha-rs-no-permission -n arc-runners
expect:
  outlook: [Stuck, Unknown]
  cause: [actions.github.com/cleanup-protection, [arc-gha-rs-controller, AutoscalingRunnerSet, helm, chart, manifest]]
  step: [[kubectl gc release ... linux-gha-rs-no-permission, kubectl patch ... linux-gha-rs-no-permission]]
  never: [needs no action, kubectl logs ... helm-controller, kubectl logs ... actions-runner-system, kubectl logs ... argocd, kubectl logs ... cattle]
