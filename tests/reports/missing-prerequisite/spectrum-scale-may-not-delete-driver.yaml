# not in the table
url: https://github.com/IBM/ibm-spectrum-scale-csi/issues/552
cause: >-
  The operator's role lacks the verb delete for CSIDrivers, so its cleanup fails. The status says only Unknown, and the reason is
  in the log. Grant the permission.
operators:
  spectrum-scale-csi:
    workloads:
      ibm-spectrum-scale-csi-operator:
        rules:
          - "* csi.ibm.com *"
          - get,list,watch,create,update,delete apps daemonsets,statefulsets
          - list,watch,create,update storage.k8s.io csidrivers,storageclasses,volumeattachments
        retries: {every: 16m, count: 5}
        log:
          - "$(ago 6m)\tERROR\tcontroller-runtime.manager.controller.csiscaleoperator\tReconciler error\t{\"reconciler group\": \"csi.ibm.com\", \"reconciler kind\": \"CSIScaleOperator\", \"name\": \"gpfs\", \"namespace\": \"ibm-spectrum-scale-csi-driver\", \"error\": \"csidrivers.storage.k8s.io \\\"spectrumscale.csi.ibm.com\\\" is forbidden: User \\\"system:serviceaccount:ibm-spectrum-scale-csi-driver:ibm-spectrum-scale-csi-operator\\\" cannot delete resource \\\"csidrivers\\\" in API group \\\"storage.k8s.io\\\" at the cluster scope\"}"
objects:
  - object: CSIDriver spectrumscale.csi.ibm.com
    by: manager
    spec: {attachRequired: true}
  - object: CSIScaleOperator ibm-spectrum-scale-csi-driver/gpfs
    controller: manager
    finalizers: [finalizer.csiscaleoperators.csi.ibm.com]
    deleted: 90m
    written: 90m
    spec: {clusters: [{id: "5120873349126604471", primary: {primaryFs: fs1}}]}
    status:
      conditions: [{type: Success, status: Unknown, reason: Unknown, message: "", lastTransitionTime: $(ago 90m)}]
why: csiscaleoperator/gpfs -n ibm-spectrum-scale-csi-driver
expect:
  outlook: [Stuck]
  cause: [[cannot delete ... csidrivers, may not delete ... csidrivers, lacks ... csidrivers]]
  step: [[grant, kubectl create clusterrole, kubectl edit clusterrole, give ... permission, add ... permission, restore ... permission, allow ... to delete, kubectl delete csidriver]]
  never: [needs no action, seems to be gone, kubectl logs ... argocd, kubectl logs ... cattle]
