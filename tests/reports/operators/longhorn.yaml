namespace: longhorn-system
by: argocd-controller
definitions:
  - EngineImage engineimages.longhorn.io v1beta2
  - Node nodes.longhorn.io v1beta2
workloads:
  longhorn-manager:
    kind: DaemonSet
    image: longhornio/longhorn-manager:v1.7.2
    serviceAccount: longhorn-service-account
    labels: {app: longhorn-manager}
    rules:
      - "* longhorn.io engineimages,engineimages/status,nodes,nodes/status"
      - "* core pods,events,persistentvolumes,persistentvolumeclaims,nodes,secrets,services"
      - "* storage.k8s.io volumeattachments,storageclasses"
    service: longhorn-admission-webhook
webhooks:
  - configuration: ValidatingWebhookConfiguration longhorn-webhook-validator
    name: validator.longhorn.io
    service: longhorn-admission-webhook
    rules: ["CREATE,UPDATE,DELETE longhorn.io nodes,engineimages"]
  - configuration: MutatingWebhookConfiguration longhorn-webhook-mutator
    name: mutator.longhorn.io
    service: longhorn-admission-webhook
    rules: ["CREATE,UPDATE longhorn.io nodes,engineimages"]
