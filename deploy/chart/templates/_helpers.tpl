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
{{ required $help .Values.image.repository }}:{{ $tag | default .Chart.AppVersion }}{{ with .Values.image.digest }}@{{ . }}{{ end }}
{{- end }}

{{- /*
Instances cannot share a journal file, and only a StatefulSet gives each pod its own volume.
After `helm upgrade --reuse-values` from an older chart, optional values such as `journal` can be missing.
*/}}
{{- define "gc-daemon.kind" -}}
{{ if (.Values.journal).enabled }}StatefulSet{{ else }}Deployment{{ end }}
{{- end }}

{{- /* The user's labels cannot replace those of the selector. */}}
{{- define "gc-daemon.podLabels" -}}
{{ merge (fromYaml .own) (.Values.podLabels | default dict) | toYaml }}
{{- end }}

{{- /* Prefers another node than that of the pods with these labels, which are YAML. */}}
{{- define "gc-daemon.antiAffinity" -}}
podAntiAffinity:
  preferredDuringSchedulingIgnoredDuringExecution:
  - weight: 100
    podAffinityTerm:
      topologyKey: kubernetes.io/hostname
      labelSelector:
        matchLabels: {{- . | nindent 10 }}
{{- end }}

{{- define "gc-daemon.affinity" -}}
{{- $affinity := include "gc-daemon.antiAffinity" (include "gc-daemon.labels" .) | fromYaml }}
{{- $affinity = mergeOverwrite $affinity (.Values.affinity | default dict | deepCopy) }}
{{- if .Values.controlPlaneOnly }}
{{- /* A node needs to match only one term, so each of them gets the requirement. */}}
{{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $terms := dig "nodeAffinity" $required "nodeSelectorTerms" list $affinity | default (list dict) }}
{{- $controlPlane := dict "key" "node-role.kubernetes.io/control-plane" "operator" "Exists" }}
{{- range $terms }}
{{- $_ := set . "matchExpressions" (append (.matchExpressions | default list) $controlPlane) }}
{{- end }}
{{- $affinity = mergeOverwrite $affinity (dict "nodeAffinity" (dict $required (dict "nodeSelectorTerms" $terms))) }}
{{- end }}
{{- toYaml $affinity }}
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
