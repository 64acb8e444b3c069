namespace: gatekeeper-system
definitions:
  - Config configs.config.gatekeeper.sh v1alpha1
workloads:
  gatekeeper-controller-manager:
    kind: StatefulSet
    image: registry.example.com/open-policy-agent/gatekeeper:v3.0.4-beta.1
    container: manager
    labels: {control-plane: controller-manager, controller-tools.k8s.io: "1.0"}
    args: [--auditInterval=30]
    # The report adds the permission to change the objects that it replicates.
    rules: ["get,list,watch * *", "* config.gatekeeper.sh configs,configs/status"]
