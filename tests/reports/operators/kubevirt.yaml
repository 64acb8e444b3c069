namespace: kubevirt
definitions:
  - KubeVirt kubevirts.kubevirt.io v1
workloads:
  virt-operator:
    image: registry.example.com/kubevirt/virt-operator:v1.3.1
    serviceAccount: kubevirt-operator
    labels: {kubevirt.io: virt-operator}
    rules:
      - get,list,watch,patch,update kubevirt.io kubevirts,kubevirts/status
      - get,list,watch,create,delete,patch apiextensions.k8s.io customresourcedefinitions
    lease: virt-operator
    holder: $(pod)
    service: kubevirt-operator-webhook
  virt-controller:
    image: registry.example.com/kubevirt/virt-controller:v1.3.1
    serviceAccount: kubevirt-controller
    labels: {kubevirt.io: virt-controller}
    rules: ["* kubevirt.io *"]
    lease: virt-controller
    holder: $(pod)
webhooks:
  - configuration: ValidatingWebhookConfiguration virt-operator-validator
    name: kubevirt-update-validator.kubevirt.io
    service: kubevirt-operator-webhook
    rules: [UPDATE kubevirt.io kubevirts]
