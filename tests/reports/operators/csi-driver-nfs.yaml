namespace: kube-system
by: helm
labels: {app.kubernetes.io/instance: csi-driver-nfs, app.kubernetes.io/managed-by: Helm}
workloads:
  csi-nfs-controller:
    image: registry.example.com/sig-storage/nfsplugin:v4.8.0
    container: nfs
    program: csi-provisioner
    serviceAccount: csi-nfs-controller-sa
    labels: {app: csi-nfs-controller}
    args: [--v=5, --drivername=nfs.csi.k8s.io]
    sidecars:
      csi-provisioner: registry.example.com/sig-storage/csi-provisioner:v5.0.1
      liveness-probe: registry.example.com/sig-storage/livenessprobe:v2.13.1
    rules:
      - get,list,watch,create,patch,delete core persistentvolumes
      - get,list,watch,update core persistentvolumeclaims
      - get,list,watch storage.k8s.io storageclasses,csinodes
      - get,list,watch,create,update,patch core events
    lease: nfs-csi-k8s-io
    holder: 1721803115482-4417-nfs-csi-k8s-io
objects:
  - object: CSIDriver nfs.csi.k8s.io
    by: helm
    spec: {attachRequired: false}
