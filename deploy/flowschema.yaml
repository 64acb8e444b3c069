# Only if gc-daemon runs in another namespace than kube-system.
#
# The API server handles requests from the service accounts in kube-system before those from other namespaces. This
# gives gc-daemon the same priority in the namespace that `subjects` names. Set it to yours:
#
#   kubectl apply -f deploy/flowschema.yaml
#
# On Kubernetes 1.23 to 1.28, change the version below to v1beta2.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: gc-daemon
spec:
  # Before the FlowSchema service-accounts, which has 9000.
  matchingPrecedence: 900
  priorityLevelConfiguration:
    name: workload-high
  distinguisherMethod:
    type: ByNamespace
  rules:
  - subjects:
    - kind: ServiceAccount
      serviceAccount:
        name: gc-daemon
        namespace: gc-daemon
    resourceRules:
    - apiGroups: ["*"]
      resources: ["*"]
      verbs: ["*"]
      clusterScope: true
      namespaces: ["*"]
    nonResourceRules:
    - nonResourceURLs: ["*"]
      verbs: ["*"]
