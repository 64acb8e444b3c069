namespace: ibm-spectrum-scale-csi-driver
labels: {product: ibm-spectrum-scale-csi}
definitions:
  - CSIScaleOperator csiscaleoperators.csi.ibm.com v1
workloads:
  ibm-spectrum-scale-csi-operator:
    image: registry.example.com/ibm-spectrum-scale/ibm-spectrum-scale-csi-operator:v2.5.0
    container: operator
    program: manager
    env: {WATCH_NAMESPACE: ibm-spectrum-scale-csi-driver}
    rules:
      - "* csi.ibm.com *"
      - get,list,watch,create,update,delete apps daemonsets,statefulsets
      - get,list,watch,create,update,delete storage.k8s.io csidrivers,storageclasses,volumeattachments
    lease: ibm-spectrum-scale-csi-operator
