url: https://github.com/kubevirt/hyperconverged-cluster-operator/issues/1408
cause: >-
  virt-operator was removed before its KubeVirt object, which holds the definition. The finalizer cannot be removed by hand
  either, because the operator's webhook has no endpoints. Delete the webhook configuration, then remove the finalizer.
operators:
  kubevirt: {uninstalled: 5h, leaves: [webhooks, services, leases]}
objects:
  - object: KubeVirt kubevirt/kubevirt-kubevirt-hyperconverged
    by: hyperconverged-cluster-operator
    controller: virt-operator
    finalizers: [foregroundDeleteKubeVirt]
    deleted: 5h
    written: 6h
    status:
      phase: Deployed
      conditions:
        - {type: Available, status: "True", reason: AllComponentsReady, message: All components are ready., lastTransitionTime: $(ago 30d)}
        - {type: Progressing, status: "False", reason: AllComponentsReady, message: All components are ready., lastTransitionTime: $(ago 30d)}
        - {type: Degraded, status: "False", reason: AllComponentsReady, message: All components are ready., lastTransitionTime: $(ago 30d)}
  - object: CustomResourceDefinition kubevirts.kubevirt.io
    deleted: 5h
symptom: {patch: KubeVirt kubevirt/kubevirt-kubevirt-hyperconverged, error: failed calling webhook}
why: crd/kubevirts.kubevirt.io
expect:
  outlook: [Stuck]
  cause: [kubevirt-kubevirt-hyperconverged, kubevirt-operator-webhook]
  step: [delete ... virt-operator-validator]
  never: [needs no action, All components are ready, kubectl logs ... olm-operator, kubectl gc release ... customresourcedefinition]
