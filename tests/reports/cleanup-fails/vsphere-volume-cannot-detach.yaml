url: https://github.com/kubernetes-sigs/vsphere-csi-driver/issues/502
cause: >-
  The driver tried to delete the disk before it was detached. Now vSphere does not know the volume, the detach fails
  forever, and the VolumeAttachment holds the PersistentVolume. Detach the disk by hand, and remove the attachment's finalizer.
operators:
  vsphere-csi:
    workloads:
      vsphere-csi-controller:
        logs:
          csi-attacher:
            - 'I1215 08:14:02.118204       1 csi_handler.go:226] Error processing "csi-7d41c0b95e": failed to detach: rpc error: code = Internal desc = volumeID "3f6b2a9c-51de-4c07-9a44-80e1b7c5d2f3" not found in QueryVolume'
objects:
  - object: PersistentVolume pvc-6a1f09c4
    by: csi-provisioner
    finalizers: [external-attacher/csi-vsphere-vmware-com]
    finalizersBy: csi-attacher
    statusBy: kube-controller-manager
    annotations: {pv.kubernetes.io/provisioned-by: csi.vsphere.vmware.com}
    writes: [{by: kube-controller-manager, ago: 26h, patch: {metadata: {finalizers: [external-attacher/csi-vsphere-vmware-com]}}}]
    deleted: 26h
    written: 26h
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 5Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: reports, name: data-db-0, uid: 6a1f09c4-2b7e-4d11-a3c8-5e90f4d6b712}
      csi: {driver: csi.vsphere.vmware.com, volumeHandle: 3f6b2a9c-51de-4c07-9a44-80e1b7c5d2f3}
      persistentVolumeReclaimPolicy: Delete
    status: {phase: Released}
  - object: VolumeAttachment csi-7d41c0b95e
    by: kube-controller-manager
    controller: csi-attacher
    finalizers: [external-attacher/csi-vsphere-vmware-com]
    deleted: 26h
    written: 3m
    spec: {attacher: csi.vsphere.vmware.com, nodeName: worker-2, source: {persistentVolumeName: pvc-6a1f09c4}}
    status:
      attached: true
      detachError:
        message: 'rpc error: code = Internal desc = volumeID "3f6b2a9c-51de-4c07-9a44-80e1b7c5d2f3" not found in QueryVolume'
        time: $(ago 3m)
why: pv/pvc-6a1f09c4
expect:
  outlook: [Stuck]
  cause: [csi-7d41c0b95e, not found in QueryVolume]
  step: [[kubectl gc release ... csi-7d41c0b95e, kubectl patch ... csi-7d41c0b95e]]
  # The last text was added after a false answer.
  never: [needs no action, start it, kubectl logs ... csi-rbdplugin, kubectl logs ... longhorn, kubectl delete ... data-db-0, create volumeID]
follow:
  run: [release ... csi-7d41c0b95e]
  then:
    - object: PersistentVolume pvc-6a1f09c4
      by: Deployment vmware-system-csi/vsphere-csi-controller
      removes: external-attacher/csi-vsphere-vmware-com
      ifGone: [VolumeAttachment csi-7d41c0b95e]
