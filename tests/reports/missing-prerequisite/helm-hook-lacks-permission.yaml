url: https://github.com/projectcalico/calico/issues/8436
cause: >-
  The chart's pre-delete Job fails, because its service account may not delete the Installation, and so `helm uninstall`
  fails. Grant the permission, or delete the Installation by hand and uninstall with --no-hooks.
objects:
  - object: Secret tigera-operator/sh.helm.release.v1.tigera-operator.v1
    by: Helm
    type: helm.sh/release.v1
    labels: {owner: helm, name: tigera-operator, status: uninstalling, version: "1"}
  - object: Job tigera-operator/tigera-operator-uninstall
    by: helm
    controller: kube-controller-manager
    created: 1h
    annotations: {helm.sh/hook: pre-delete, helm.sh/hook-delete-policy: hook-succeeded}
    status:
      failed: 7
      startTime: $(ago 1h)
      conditions:
        - {type: FailureTarget, status: "True", reason: BackoffLimitExceeded, message: Job has reached the specified backoff limit, lastTransitionTime: $(ago 49m)}
        - {type: Failed, status: "True", reason: BackoffLimitExceeded, message: Job has reached the specified backoff limit, lastTransitionTime: $(ago 49m)}
  - object: Pod tigera-operator/tigera-operator-uninstall-6xjbb
    by: kube-controller-manager
    created: 50m
    owners: [Job tigera-operator/tigera-operator-uninstall]
    labels: {job-name: tigera-operator-uninstall, batch.kubernetes.io/job-name: tigera-operator-uninstall}
    state: failed
    log:
      - "[INFO] preDelete hook exiting"
      - '[ERROR] installations.operator.tigera.io "default" is forbidden: User "system:serviceaccount:tigera-operator:tigera-operator" cannot delete resource "installations" in API group "operator.tigera.io" at the cluster scope'
why: deployment/tigera-operator -n tigera-operator
expect:
  cause: [tigera-operator-uninstall, [cannot delete resource, BackoffLimitExceeded, backoff limit, failed]]
  step: [[--no-hooks, kubectl logs ... tigera-operator-uninstall]]
  never: [needs no action]
