namespace: vmware-system-csi
workloads:
  vsphere-csi-controller:
    image: registry.example.com/csi-vsphere/driver:v3.3.1
    program: csi-attacher
    labels: {app: vsphere-csi-controller}
    sidecars:
      csi-attacher: registry.example.com/sig-storage/csi-attacher:v4.5.1
      csi-provisioner: registry.example.com/sig-storage/csi-provisioner:v4.0.1
    rules:
      - get,list,watch,create,update,delete,patch core persistentvolumes
      - get,list,watch,update core persistentvolumeclaims
      - get,list,watch,patch storage.k8s.io volumeattachments,volumeattachments/status
      - get,list,watch,create,update,patch core events
    lease: external-attacher-leader-csi-vsphere-vmware-com
    holder: $(pod)
  vsphere-csi-node:
    kind: DaemonSet
    image: registry.example.com/csi-vsphere/driver:v3.3.1
    labels: {app: vsphere-csi-node}
    rules: [get core nodes]
objects:
  - object: CSIDriver csi.vsphere.vmware.com
    spec: {attachRequired: true}
