namespace: noobaa
definitions:
  - BackingStore backingstores.noobaa.io v1alpha1
workloads:
  noobaa-operator:
    image: noobaa/noobaa-operator:5.6.0
    serviceAccount: noobaa
    labels: {noobaa-operator: deployment}
    env: {WATCH_NAMESPACE: noobaa}
    localRules: ["* noobaa.io *", "* core pods,services,persistentvolumeclaims,configmaps,secrets"]
