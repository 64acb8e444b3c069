{{- /*
`helm upgrade` with new values and without --reuse-values drops the earlier ones. That must not end a dry run or the
trash. dryRun and trash.enabled have no default in values.yaml, so a missing key shows that the user has not chosen.

Keeping only these two would lose the values that go with them, such as the trash's periods and its key's namespace.
Each state is read from two objects, because an upgrade is also the way to bring back one that was deleted.
*/}}
{{- if .Release.IsUpgrade }}
{{- $name := include "gc-daemon.name" . }}
{{- $namespace := .Release.Namespace }}

{{- if not (hasKey .Values "dryRun") }}
{{- $workload := or (lookup "apps/v1" "Deployment" $namespace $name) (lookup "apps/v1" "StatefulSet" $namespace $name) }}
{{- $isDryRun := false }}
{{- range dig "spec" "template" "spec" "containers" list $workload }}
{{- $isDryRun = or $isDryRun (has "--dry-run" .args) }}
{{- end }}
{{- range (lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" $name).rules }}
{{- $isDryRun = or $isDryRun (and (has "*" .resources) (not (has "delete" .verbs))) }}
{{- end }}
{{- if $isDryRun }}
{{- fail "dryRun is not set, and this release is a dry run; add --reuse-values to keep your earlier values, or set dryRun=false to begin to delete" }}
{{- end }}
{{- end }}

{{- if not (hasKey (.Values.trash | default dict) "enabled") }}
{{- $trash := print $name "-trash" }}
{{- if or (lookup "apps/v1" "StatefulSet" $namespace $trash) (lookup "v1" "ServiceAccount" $namespace $trash) }}
{{- fail "trash.enabled is not set, and this release has a trash; add --reuse-values to keep your earlier values, or set trash.enabled=false to remove the trash" }}
{{- end }}
{{- /* The collector itself runs a trash with these flags. */}}
{{- $config := dig "data" "config.yaml" "" (lookup "v1" "ConfigMap" $namespace $name) | fromYaml }}
{{- range list "keep-volumes-for" "trash-dir" }}
{{- if and (hasKey $config .) (not (hasKey $.Values.config .)) }}
{{- fail (printf "config.%s is not set, and this release has a trash with it; add --reuse-values to keep your earlier values, or set trash.enabled=false to remove the trash" .) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* A default in the place of an earlier setting could let objects or disks expire, or replace the key. */}}
{{- if (.Values.trash).enabled }}
{{- $trash := print $name "-trash" }}
{{- $settings := dict
  "--keep-volumes-for" (dict "value" "keepVolumesFor" "default" "24h")
  "--keep-volumes-classes" (dict "value" "keepVolumesClasses" "default" "")
  "--trash-max-age" (dict "value" "maxAge" "default" "168h")
  "--trash-max-size" (dict "value" "maxSize" "default" "1Gi")
  "--trash-key-secret" (dict "value" "keyNamespace" "default" (print "kube-system/" $trash)) }}
{{- $workload := or (lookup "apps/v1" "StatefulSet" $namespace $trash) (lookup "apps/v1" "Deployment" $namespace (print $trash "-volumes")) }}
{{- range dig "spec" "template" "spec" "containers" list $workload }}
{{- range .args }}
{{- $flag := splitn "=" 2 . }}
{{- with get $settings $flag._0 }}
{{- if and (ne $flag._1 .default) (not (hasKey $.Values.trash .value)) }}
{{- fail (printf "trash.%s is not set, and this release does not have its default; add --reuse-values to keep your earlier values, or set it" .value) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
