{{- if hasKey .Values.config "dry-run" }}
{{- fail "config.dry-run: set dryRun instead, which also makes the permissions read-only" }}
{{- end }}
{{- range keys (pick .Values.config "secure-port" "leader-elect-resource-namespace") }}
{{- fail (printf "config.%s: the chart sets this flag; remove it" .) }}
{{- end }}
{{- if and (.Values.journal).enabled (hasKey .Values.config "journal-file") }}
{{- fail "config.journal-file: journal.enabled sets this flag; remove one of them" }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "gc-daemon.name" . }}
  namespace: {{ .Release.Namespace }}
data:
  config.yaml: |
    {{- merge (dict "apiVersion" "gc-daemon/v1") .Values.config | toYaml | nindent 4 }}
