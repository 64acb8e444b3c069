{{- define "gc-daemon.labels" -}}
app.kubernetes.io/name: gc-daemon
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "gc-daemon.name" -}}
{{ ternary .Release.Name (print .Release.Name "-gc-daemon") (contains "gc-daemon" .Release.Name) }}
{{- end }}

{{- define "gc-daemon.image" -}}
{{- $help := "image.repository is not set; install the chart of a release, or add --set image.repository=REGISTRY/gc-daemon" -}}
{{- /* `--set image.tag=20270102` is a number, which `--reuse-values` would print as 2.0270102e+07. */ -}}
{{- $tag := .Values.image.tag -}}
{{- if has (kindOf $tag) (list "int64" "float64") }}{{ $tag = int64 $tag | toString }}{{ end -}}
{{ required $help .Values.image.repository }}:{{ $tag | default .Chart.AppVersion }}
{{- end }}

{{- /*
Instances cannot share a journal file, and only a StatefulSet gives each pod its own volume.
After `helm upgrade --reuse-values` from an older chart, optional values such as `journal` can be missing.
*/}}
{{- define "gc-daemon.kind" -}}
{{ if (.Values.journal).enabled }}StatefulSet{{ else }}Deployment{{ end }}
{{- end }}

{{- /*
An upgrade keeps the limits of the installed release unless the values set them. Only the ConfigMap shows these limits,
because they can be the defaults of an older chart.
*/}}
{{- define "gc-daemon.config" -}}
{{- $config := merge (dict "apiVersion" "gc-daemon/v1") .Values.config }}
{{- $defaults := dict }}
{{- if .Release.IsUpgrade }}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (include "gc-daemon.name" .) }}
{{- $defaults = pick (dig "data" "config.yaml" "" $installed | fromYaml) "cascade-limit" "orphan-wait-limit" }}
{{- end }}
{{- range $key, $value := $defaults }}
{{- /* A wait limit of 0 differs from the default, so it is kept too. */}}
{{- if and (or $value (eq $key "orphan-wait-limit")) (not (hasKey $config $key)) }}
{{- $_ := set $config $key $value }}
{{- end }}
{{- end }}
{{- toYaml $config }}
{{- end }}

{{- /*
fsGroup makes the volume of the journal or the trash writable. OpenShift assigns the user and this group, and refuses
others, except in its privileged namespaces, where security context constraints do not apply.
*/}}
{{- define "gc-daemon.podSecurityContext" -}}
{{- $context := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- $privileged := list "default" "kube-public" "kube-system" "openshift" "openshift-infra" "openshift-node" }}
{{- $isAssigned := and (.Capabilities.APIVersions.Has "security.openshift.io/v1") (not (has .Release.Namespace $privileged)) }}
{{- if and .hasVolume (not $isAssigned) }}
{{- $_ := set $context "fsGroup" 65532 }}
{{- end }}
{{- mergeOverwrite $context (.Values.podSecurityContext | default dict) | toYaml }}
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
