{{- /* deploy/flowschema.yaml explains these objects. `cargo xtask deploy` compares both files. */}}
{{- if and (ne .Release.Namespace "kube-system") (not .Values.dryRun) }}
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: {{ include "gc-daemon.name" . }}
spec:
  matchingPrecedence: 900
  priorityLevelConfiguration:
    name: workload-high
  distinguisherMethod:
    type: ByNamespace
  rules:
  - subjects:
    - kind: ServiceAccount
      serviceAccount:
        name: {{ include "gc-daemon.serviceAccount" . }}
        namespace: {{ .Release.Namespace }}
    resourceRules:
    - apiGroups: ["*"]
      resources: ["*"]
      verbs: ["*"]
      clusterScope: true
      namespaces: ["*"]
    nonResourceRules:
    - nonResourceURLs: ["*"]
      verbs: ["*"]
{{- end }}
