{{- $name := include "gc-daemon.name" . }}
{{- if (.Values.podMonitor).enabled }}
{{- /* A PodMonitor cannot send the token of Prometheus' own service account, only one from a Secret. */}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-scraper
  namespace: {{ .Release.Namespace }}
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-scraper
  namespace: {{ .Release.Namespace }}
  annotations:
    kubernetes.io/service-account.name: {{ $name }}-scraper
type: kubernetes.io/service-account-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  {{- /* docs/operating.md creates a binding with the name gc-daemon-scraper. */}}
  name: {{ $name }}-pod-monitor
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}-metrics-reader
subjects:
- kind: ServiceAccount
  name: {{ $name }}-scraper
  namespace: {{ .Release.Namespace }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- merge (dict) (.Values.podMonitor.labels | default dict) (include "gc-daemon.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  # The alert rules need the job gc-daemon.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
    {{- if (.Values.trash).enabled }}
      app.kubernetes.io/instance: {{ .Release.Name | quote }}
    matchExpressions:
    - key: app.kubernetes.io/name
      operator: In
      values: [gc-daemon, gc-daemon-trash, gc-daemon-trash-volumes]
    {{- else }}
      {{- include "gc-daemon.labels" . | nindent 6 }}
    {{- end }}
  podMetricsEndpoints:
  - port: https
    scheme: https
    authorization:
      credentials:
        name: {{ $name }}-scraper
        key: token
    # gc-daemon makes a self-signed certificate at each start.
    tlsConfig:
      insecureSkipVerify: true
{{- end }}
{{- if (.Values.prometheusRule).enabled }}
---
{{- /* alerts.yaml is a copy of deploy/monitoring/alerts.yaml. `cargo xtask deploy` compares both files. */}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- merge (dict) (.Values.prometheusRule.labels | default dict) (include "gc-daemon.labels" . | fromYaml) | toYaml | nindent 4 }}
{{- /* Only the chart of a release knows where its manual is. */}}
{{- $manual := "docs/alerts.md" }}
{{- with .Chart.Home }}{{ $manual = printf "%s/blob/v%s/%s" . $.Chart.Version $manual }}{{ end }}
{{- $runbookUrl := printf "runbook_url: %s#" (.Values.prometheusRule.runbookUrl | default $manual) }}
{{- $spec := .Files.Get "alerts.yaml" | replace "runbook_url: docs/alerts.md#" $runbookUrl | fromYaml }}
{{- /* An AlertmanagerConfig routes only the alerts that have its own namespace as a label. */}}
{{- range (first $spec.groups).rules }}{{ $_ := set .labels "namespace" $.Release.Namespace }}{{ end }}
spec: {{- toYaml $spec | nindent 2 }}
{{- end }}
