{{- /* deploy/flowschema.yaml explains these objects. `cargo xtask deploy` compares both files. */}}
{{- if and (ne .Release.Namespace "kube-system") (not .Values.dryRun) }}
{{- /* The newest version that the cluster serves. v1 needs Kubernetes 1.29. */}}
{{- $version := "v1" }}
{{- range list "v1beta1" "v1beta2" "v1beta3" "v1" }}
{{- if $.Capabilities.APIVersions.Has (printf "flowcontrol.apiserver.k8s.io/%s/FlowSchema" .) }}
{{- $version = . }}
{{- end }}
{{- end }}
apiVersion: flowcontrol.apiserver.k8s.io/{{ $version }}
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
