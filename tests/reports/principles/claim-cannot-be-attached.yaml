cause: The disk of a bound claim is gone from the storage system. Only its attachment and its pod show that.
objects:
  - object: PersistentVolume disk-7
    spec:
      accessModes: [ReadWriteOnce]
      capacity: {storage: 1Gi}
      claimRef: {kind: PersistentVolumeClaim, namespace: shop, name: data}
      csi: {driver: disks.example, volumeHandle: vol-7}
    status: {phase: Bound}
  - object: PersistentVolumeClaim shop/data
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, volumeName: disk-7}
    status: {phase: Bound}
  - object: VolumeAttachment csi-7
    spec: {attacher: disks.example, nodeName: worker-1, source: {persistentVolumeName: disk-7}}
    status: {attached: false, attachError: {message: "rpc error: code = NotFound desc = vol-7 does not exist"}}
  - object: VolumeAttachment csi-8
    spec: {attacher: disks.example, nodeName: worker-1, source: {persistentVolumeName: disk-8}}
    status: {attached: false, attachError: {message: "vol-8 is busy"}}
  - object: Pod shop/db
    state: imagePull
    spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}
    events:
      - {reason: FailedMount, message: "Unable to attach or mount volumes: timed out", first: 1h, last: 2m, count: 20}
      - {reason: DNSConfigForming, message: Nameserver limits were exceeded, last: 2m}
why: pvc/data -n shop
expect:
  cause: [csi-7 ... attachError ... NotFound, pod/db ... FailedMount]
  never: [vol-8, Nameserver]
