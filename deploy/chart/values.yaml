# docs/guide.md describes how to install and remove this chart.

image:
  # An image that your nodes can pull. deploy/Dockerfile builds it.
  repository: gc-daemon
  # By default the appVersion of the chart.
  tag: ""
imagePullSecrets: []

# Log what would be deleted, but change nothing. gc-daemon then gets no permission to change objects.
dryRun: false

# Flags of gc-daemon, as in its --config file. gc-daemon reloads v, cascade-limit and orphan-wait-limit while it runs.
# If another key changes, `helm upgrade` replaces the pods.
config:
  v: 0

# Run as generic-garbage-collector, the service account of the built-in garbage collector. Only in kube-system.
useBuiltInServiceAccount: false

# The instances run on different nodes if possible.
replicas: 2
# Set this to false in managed clusters, where the nodes of the control plane are not visible.
controlPlaneOnly: true
priorityClassName: system-cluster-critical
nodeSelector: {}
tolerations:
- key: node-role.kubernetes.io/control-plane
  operator: Exists
  effect: NoSchedule

# docs/performance.md says how much memory gc-daemon needs for your number of objects and resources.
resources:
  requests:
    cpu: 100m
    memory: 64Mi

# For flags that name files, such as journal-file, ttl-config and tls-cert-file.
extraVolumes: []
extraVolumeMounts: []
