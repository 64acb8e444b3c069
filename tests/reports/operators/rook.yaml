namespace: rook-ceph
definitions:
  - CephCluster cephclusters.ceph.rook.io v1
  - CephBlockPool cephblockpools.ceph.rook.io v1
workloads:
  rook-ceph-operator:
    image: registry.example.com/rook/ceph:v1.15.6
    serviceAccount: rook-ceph-system
    labels: {app: rook-ceph-operator}
    rules:
      - get,list,watch,update ceph.rook.io cephclusters,cephblockpools,cephclusters/status,cephblockpools/status
      - get,list,watch,patch,create,update,delete core events,persistentvolumes,persistentvolumeclaims,services
  csi-rbdplugin-provisioner:
    image: registry.example.com/cephcsi/cephcsi:v3.12.3
    container: csi-rbdplugin
    program: csi-snapshotter
    serviceAccount: rook-csi-rbd-provisioner-sa
    labels: {app: csi-rbdplugin-provisioner}
    sidecars:
      csi-provisioner: registry.example.com/sig-storage/csi-provisioner:v5.0.1
      csi-attacher: registry.example.com/sig-storage/csi-attacher:v4.6.1
      csi-snapshotter: registry.example.com/sig-storage/csi-snapshotter:v8.0.1
    rules:
      - get,list,watch,create,update,delete,patch core persistentvolumes
      - get,list,watch,update core persistentvolumeclaims
      - get,list,watch,patch storage.k8s.io volumeattachments,volumeattachments/status
      - get,list,watch,update,patch snapshot.storage.k8s.io volumesnapshotcontents,volumesnapshotcontents/status
    lease: external-snapshotter-leader-rook-ceph-rbd-csi-ceph-com
    holder: $(pod)
objects:
  - object: CSIDriver rook-ceph.rbd.csi.ceph.com
    by: rook
    spec: {attachRequired: true}
