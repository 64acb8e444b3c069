{{- define "gc-daemon.labels" -}}
app.kubernetes.io/name: gc-daemon
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "gc-daemon.name" -}}
{{ ternary .Release.Name (print .Release.Name "-gc-daemon") (contains "gc-daemon" .Release.Name) }}
{{- end }}

{{- define "gc-daemon.serviceAccount" -}}
{{- if not .Values.useBuiltInServiceAccount -}}
{{ include "gc-daemon.name" . }}
{{- else if .Values.dryRun -}}
{{ fail "useBuiltInServiceAccount: this account can delete objects; turn it off for a dry run" }}
{{- else if ne .Release.Namespace "kube-system" -}}
{{ fail "useBuiltInServiceAccount: this account exists only in kube-system; install the chart there" }}
{{- else -}}
generic-garbage-collector
{{- end }}
{{- end }}
