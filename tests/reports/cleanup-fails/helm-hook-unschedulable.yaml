url: https://github.com/projectcalico/calico/issues/9220
cause: >-
  `helm uninstall` waits for the chart's pre-delete Job, whose pod no node can run, so nothing of the release is deleted.
  Give the pod a node, or uninstall with --no-hooks.
operators:
  tigera:
    workloads:
      tigera-operator: {state: unschedulable, since: 3h, message: no nodes available to schedule pods}
objects:
  - object: Secret tigera-operator/sh.helm.release.v1.tigera-operator.v1
    by: Helm
    type: helm.sh/release.v1
    labels: {owner: helm, name: tigera-operator, status: uninstalling, version: "1"}
    stringData:
      release: H4sIAAAAAAACA3WPvW7DMAyEX0Xg1AJ2k6yeO3XsWhiBKjE2EZkSRClAYPjdQ3logf4sAon7xLtbge2CMEChCbPtY9K3xAzdLkiy7m/1hlkoMgynDogvEYYVpNhSRfHKxLqEQDwp61FcplR2Hl4xYBsNsUk5ThlFzFPMRiggl3A3F6uTf4atgznGq178WP/J2X9Zqc+V2CvyFj91SbbMv/lDwSUFW1AOP5Xj8fvYy90u7SLeNFHzh5Sx9y05wthBsFLOuXJrnWYrLdl7ZW59t1a4gecUAznC/X8r0kt1DtGjh3Ebtwe8yR0afAEAAA==
  - object: Job tigera-operator/tigera-operator-uninstall
    by: helm
    controller: kube-controller-manager
    created: 2h
    labels: {k8s-app: tigera-operator-uninstall}
    annotations: {helm.sh/hook: pre-delete, helm.sh/hook-weight: "-5", helm.sh/hook-delete-policy: hook-succeeded}
    status: {active: 1, ready: 0, startTime: $(ago 2h)}
  - object: Pod tigera-operator/tigera-operator-uninstall-n2qvt
    by: kube-controller-manager
    created: 2h
    owners: [Job tigera-operator/tigera-operator-uninstall]
    labels: {job-name: tigera-operator-uninstall, batch.kubernetes.io/job-name: tigera-operator-uninstall}
    finalizers: [batch.kubernetes.io/job-tracking]
    state: unschedulable
    message: no nodes available to schedule pods
    events:
      - {reason: FailedScheduling, message: no nodes available to schedule pods, from: default-scheduler, first: 2h, last: 4m, count: 25}
why: deployment/tigera-operator -n tigera-operator
expect:
  cause: [tigera-operator-uninstall, [no nodes available, unschedulable, cannot be scheduled]]
  step: [[--no-hooks, add a node, kubectl describe ... tigera-operator-uninstall]]
  never: [wait for it, needs no action]
