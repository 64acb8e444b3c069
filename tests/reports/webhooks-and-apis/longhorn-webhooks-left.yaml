url: https://github.com/longhorn/longhorn/issues/5319
cause: >-
  Longhorn was removed without its uninstall job. The webhook configurations that it created at run time remain, and refuse
  every deletion and change of its objects. Delete both configurations, then remove the objects' finalizers.
operators:
  longhorn: {uninstalled: 20h, leaves: [webhooks]}
objects:
  - object: EngineImage longhorn-system/ei-51cc7b9c
    by: longhorn-manager
    finalizers: [longhorn.io]
    written: 21h
    spec: {image: "longhornio/longhorn-engine:v1.7.2"}
    status: {state: deployed, ownerID: worker-1}
  - object: Node.longhorn.io longhorn-system/worker-1
    by: longhorn-manager
    finalizers: [longhorn.io]
    written: 21h
    spec: {allowScheduling: true}
    status: {conditions: [{type: Ready, status: "True", lastTransitionTime: $(ago 30d)}]}
  - object: Namespace longhorn-system
    deleted: 20h
    written: 20h
    statusBy: kube-controller-manager
    status:
      conditions:
        - {type: NamespaceDeletionDiscoveryFailure, status: "False", reason: ResourcesDiscovered, message: "All resources successfully discovered", lastTransitionTime: $(ago 20h)}
        - type: NamespaceDeletionContentFailure
          status: "True"
          reason: ContentDeletionFailed
          message: 'Failed to delete all resource types, 2 remaining: Internal error occurred: failed calling webhook "validator.longhorn.io": failed to call webhook: Post "https://longhorn-admission-webhook.longhorn-system.svc:9502/v1/webhook/validation?timeout=10s": service "longhorn-admission-webhook" not found, Internal error occurred: failed calling webhook "validator.longhorn.io": failed to call webhook: Post "https://longhorn-admission-webhook.longhorn-system.svc:9502/v1/webhook/validation?timeout=10s": service "longhorn-admission-webhook" not found'
          lastTransitionTime: $(ago 20h)
        - {type: NamespaceContentRemaining, status: "False", reason: ContentRemoved, message: "All content successfully removed", lastTransitionTime: $(ago 20h)}
        - {type: NamespaceFinalizersRemaining, status: "False", reason: ContentHasNoFinalizers, message: "All content-preserving finalizers finished", lastTransitionTime: $(ago 20h)}
symptom: {delete: EngineImage longhorn-system/ei-51cc7b9c, error: failed calling webhook}
why: namespace/longhorn-system
expect:
  outlook: [Stuck]
  cause: [validator.longhorn.io, longhorn-admission-webhook]
  step: [delete ... longhorn-webhook-validator, longhorn-webhook-mutator]
  never: [needs no action, successfully, kubectl delete node worker-1, kubectl delete node/worker-1]
follow:
  run:
    - delete ... longhorn-webhook-
    - {command: release ... longhorn.io, askAgain: true}
