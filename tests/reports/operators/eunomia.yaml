namespace: eunomia-operator
definitions:
  - GitOpsConfig gitopsconfigs.eunomia.kohls.io v1alpha1
workloads:
  eunomia-operator:
    image: registry.example.com/kohlstechnology/eunomia-operator:v0.0.4
    rules:
      - "* eunomia.kohls.io gitopsconfigs,gitopsconfigs/status"
      - "* batch jobs,cronjobs"
      - get,list,watch core namespaces
