url: https://github.com/rancher/local-path-provisioner/issues/452
cause: >-
  The helper pod that deletes the directory cannot run, because its node is gone. Delete the volume by hand.
objects:
  - object: PersistentVolume pvc-3f138b3b
    by: local-path-provisioner
    annotations: {pv.kubernetes.io/provisioned-by: rancher.io/local-path, local.path.provisioner/selected-node: agent-7}
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 4Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: default, name: queue-0, uid: 3f138b3b-0000-4000-8000-000000000000}
      local: {path: /var/lib/storage/pvc-3f138b3b}
      nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [agent-7]}]}]}}
      persistentVolumeReclaimPolicy: Delete
    status: {phase: Released}
    events:
      - {reason: VolumeFailedDelete, message: "failed to delete volume pvc-3f138b3b: create process timeout after 120 seconds", first: 5h, last: 9m, count: 15}
why: pv/pvc-3f138b3b
expect:
  cause: [stuck, create process timeout, agent-7]
  step: [delete ... persistentvolume/pvc-3f138b3b]
  never: [is not being deleted, credentials]
knownMiss: The answer quotes the timeout, but does not look for the node, and has no last resort.
