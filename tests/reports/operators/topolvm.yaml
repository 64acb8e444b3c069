namespace: topolvm-system
workloads:
  controller:
    image: registry.example.com/topolvm/topolvm-with-sidecar:0.8.0
    container: topolvm-controller
    program: hypertopolvm
    sidecars:
      csi-provisioner: registry.example.com/topolvm/topolvm-with-sidecar:0.8.0
    rules:
      - get,list,watch,patch,update core nodes
      - get,list,watch,delete core pods
      - get,list,watch,update,delete core persistentvolumeclaims
      - get,list,watch,create,delete core persistentvolumes
    lease: topolvm
    service: controller
webhooks:
  - configuration: MutatingWebhookConfiguration topolvm-hook
    name: pvc-hook.topolvm.cybozu.com
    service: controller
    rules: [CREATE core persistentvolumeclaims]
objects:
  - object: CSIDriver topolvm.cybozu.com
    spec: {attachRequired: false}
