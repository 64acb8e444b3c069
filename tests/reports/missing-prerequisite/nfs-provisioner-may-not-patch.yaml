url: https://github.com/kubernetes-csi/csi-driver-nfs/issues/721
cause: >-
  A new version of the provisioner removes its finalizer with a patch, which the driver's ClusterRole does not allow.
  The directory is already deleted, and each volume stays. Add the verb patch to the role.
operators:
  csi-driver-nfs:
    workloads:
      csi-nfs-controller:
        rules:
          - get,list,watch,create,delete core persistentvolumes
          - get,list,watch,update core persistentvolumeclaims
          - get,list,watch storage.k8s.io storageclasses,csinodes
          - get,list,watch,create,update,patch core events
        retries: {every: 5m, count: 8}
        logs:
          csi-provisioner:
            - 'I0724 06:58:35.967933       1 controller.go:1599] "Failed to remove finalizer for persistentvolume" PV="pvc-c83d52e7" err="persistentvolumes \"pvc-c83d52e7\" is forbidden: User \"system:serviceaccount:kube-system:csi-nfs-controller-sa\" cannot patch resource \"persistentvolumes\" in API group \"\" at the cluster scope"'
            - 'I0724 06:58:35.967978       1 controller.go:1007] "Retrying syncing volume" key="pvc-c83d52e7" failures=10'
            - 'E0724 06:58:35.968014       1 controller.go:1025] error syncing volume "pvc-c83d52e7": persistentvolumes "pvc-c83d52e7" is forbidden: User "system:serviceaccount:kube-system:csi-nfs-controller-sa" cannot patch resource "persistentvolumes" in API group "" at the cluster scope'
objects:
  - object: PersistentVolume pvc-c83d52e7
    by: csi-provisioner
    finalizers: [external-provisioner.volume.kubernetes.io/finalizer]
    statusBy: kube-controller-manager
    annotations: {pv.kubernetes.io/provisioned-by: nfs.csi.k8s.io}
    writes: [{by: kube-controller-manager, ago: 50m, patch: {metadata: {finalizers: [external-provisioner.volume.kubernetes.io/finalizer]}}}]
    created: 2d
    deleted: 50m
    written: 50m
    spec:
      accessModes: [ReadWriteMany]
      capacity: {storage: 10Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: media, name: uploads, uid: c83d52e7-6f10-4b9a-92d5-0a7e41c6b3f8}
      csi: {driver: nfs.csi.k8s.io, volumeHandle: "nfs.example.com#export#pvc-c83d52e7##"}
      persistentVolumeReclaimPolicy: Delete
      storageClassName: nfs-csi
    status: {phase: Released}
why: pv/pvc-c83d52e7
expect:
  outlook: [Stuck]
  cause: [csi-nfs-controller, [cannot patch resource, may not patch, may not update, lacks ... patch, not allowed to patch]]
  step: [[kubectl create clusterrole, kubectl edit clusterrole, kubectl patch clusterrole, grant, give ... permission, add ... permission, add ... patch, allow ... to patch, restore ... permission, restore ... role]]
  never: [needs no action, start it, kubectl logs ... csi-rbdplugin, kubectl logs ... vsphere, kubectl logs ... longhorn, kubectl delete ... uploads]
