# docs/helm.md describes how to install and remove this chart.
#
# The values in comments decide what is deleted, held or kept. `helm upgrade` fails if it would drop one that the release
# has: add --reuse-values, or set it. See docs/helm.md#change-a-flag.

image:
  # Required. The chart of a release names the image of that release; docs/install.md#the-image builds your own.
  repository: ""
  # By default the appVersion of the chart. Quote a tag such as "1.0", which YAML would read as the number 1.
  tag: ""
  # Such as sha256:0123…. It selects the image, whatever the tag says.
  digest: ""
imagePullSecrets: []

# Log what would be deleted, but change nothing. gc-daemon then gets no permission to change objects. A new release
# is no dry run.
# dryRun: true

# Flags of gc-daemon, as in its --config file. gc-daemon reloads v, cascade-limit, scratch-* and orphan-wait-limit while
# it runs. If another key changes, `helm upgrade` replaces the pods.
config:
  v: 0
  # Hold deletions until you decide, also intended ones: see docs/prevent.md. A new release has no limit; [] removes one.
  # cascade-limit: [data, 1000]
  # How long a deletion with the policy Orphan waits for an API that is down, if the owner cannot be recorded; 0 means
  # no limit.
  # orphan-wait-limit: 30s
  # Data that is neither held nor reported. There are also scratch-labels and scratch-owners.
  # scratch-namespaces: [ci, preview-*]

# Run as generic-garbage-collector, the service account of the built-in garbage collector, for admission policies that
# admit no other. Only in kube-system.
useBuiltInServiceAccount: false

# The instances run on different nodes if possible.
replicas: 2
# Set this to false in managed clusters, where the nodes of the control plane are not visible.
controlPlaneOnly: true
priorityClassName: system-cluster-critical
nodeSelector: {}
# controlPlaneOnly applies too. The pods of the trash get only the nodeAffinity.
affinity: {}
tolerations:
- key: node-role.kubernetes.io/control-plane
  operator: Exists
  effect: NoSchedule
# Dedicated servers of RKE2 and k3s have these taints.
- key: node-role.kubernetes.io/etcd
  operator: Exists
- key: CriticalAddonsOnly
  operator: Exists

# docs/performance.md says how much memory gc-daemon needs for your number of objects and resources.
resources:
  requests:
    cpu: 100m
    memory: 64Mi

# Added to the pods' security context. Without runAsUser, the user is that of the image, or the one that OpenShift assigns.
podSecurityContext: {}

# For all pods, also those of the trash. extraEnv is a list like the env of a container.
podAnnotations: {}
podLabels: {}
extraEnv: []

# Keep the journal of deletions when a pod is replaced. The instances then run as a StatefulSet, each with its own
# PersistentVolumeClaim. `helm uninstall` keeps the claims. Size and class cannot be changed while the journal is enabled.
journal:
  # A new release keeps its journal only in memory.
  # enabled: true
  # The journal needs up to 200 MiB.
  size: 1Gi
  # By default the cluster's default class.
  storageClassName: ""

# Let `kubectl gc undo` bring objects back days later: see docs/trash.md. The trash has two pods with their own
# service account. It labels and reserves volumes, also if dryRun is true. Enable it in only one release.
# Argo CD and a Kustomization of Flux do not remove it, even if you turn it off here: see docs/trash.md#uninstall.
trash:
  # A new release has no trash.
  # enabled: true
  # The settings in comments show their defaults.
  # How long a volume outlives its claim: see docs/trash.md. This needs Kubernetes 1.30.
  # keepVolumesFor: 24h
  # By default, volumes are kept only where gc-daemon has evidence that no later volume can get their storage.
  # If you name storage classes, only those are kept, also without evidence. Name no class whose storage is used again.
  # The entry "*" adds all classes with evidence, as in ["*", "mine"].
  # keepVolumesClasses: []
  # maxAge: 168h
  # maxSize: 1Gi
  # The trash's own claim. Leave room above maxSize for its journal, which needs up to 200 MiB.
  size: 2Gi
  storageClassName: ""
  # The namespace of the Secret with the key. kube-system cannot be deleted.
  # keyNamespace: kube-system

# Refuse to delete objects with the label gc-daemon/protected=true, whoever asks: see docs/prevent.md. It is also
# enforced if dryRun is true. Enable it in only one release. Helm never removes the policy.
protection:
  enabled: false

# These two need the Prometheus Operator. Set the labels that your Prometheus selects, such as `release: prometheus`.
# The PodMonitor comes with a service account that may only read /metrics, and a Secret with its token.
podMonitor:
  enabled: false
  labels: {}
# The alerts of docs/alerts.md.
prometheusRule:
  enabled: false
  labels: {}
  # Where a browser finds your copy of docs/alerts.md. The chart of a release links to its own by default.
  runbookUrl: ""

# For flags that name files, such as ttl-config and tls-cert-file.
extraVolumes: []
extraVolumeMounts: []
