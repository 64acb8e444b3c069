{{- /*
`helm upgrade` with new values and without --reuse-values drops the earlier ones. It fails here if that would drop a
value that decides what is deleted, held or kept. These values have no default in values.yaml, so a missing key shows
that the user has not chosen.

The chart does not keep such a value by itself, because it would lose those that go with it, such as extraVolumes.
*/}}
{{- if .Release.IsUpgrade }}
{{- $name := include "gc-daemon.name" . }}
{{- $trash := print $name "-trash" }}
{{- $namespace := .Release.Namespace }}
{{- /* Those of the values that the release has, by their path, unless they equal the default. */}}
{{- $installed := dict }}

{{- /* The dry run and the trash are read from two objects each, because an upgrade also brings back one that was deleted. */}}
{{- $statefulSet := lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- range dig "spec" "template" "spec" "containers" list (or (lookup "apps/v1" "Deployment" $namespace $name) $statefulSet) }}
{{- if has "--dry-run" .args }}{{ $_ := set $installed "dryRun" true }}{{ end }}
{{- end }}
{{- range (lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" $name).rules }}
{{- if and (has "*" .resources) (not (has "delete" .verbs)) }}{{ $_ := set $installed "dryRun" true }}{{ end }}
{{- end }}
{{- if $statefulSet }}{{ $_ := set $installed "journal.enabled" true }}{{ end }}
{{- $trashSet := lookup "apps/v1" "StatefulSet" $namespace $trash }}
{{- if or $trashSet (lookup "v1" "ServiceAccount" $namespace $trash) }}{{ $_ := set $installed "trash.enabled" true }}{{ end }}

{{- $config := dig "data" "config.yaml" "" (lookup "v1" "ConfigMap" $namespace $name) | fromYaml }}
{{- $keys := "^(cascade-limit|controllers|gc-ignored-resources|journal-file|namespaces|orphan-wait-limit|(keep-volumes|scratch|trash|ttl)-.*)$" }}
{{- $defaults := dict "orphan-wait-limit" `"30s"` "scratch-owners" "not empty" }}
{{- range $key, $value := $config }}
{{- $isDefault := eq (toJson $value | replace `""` "[]") (get $defaults $key | default "[]") }}
{{- if and (regexMatch $keys $key) (not $isDefault) }}{{ $_ := set $installed (print "config." $key) $value }}{{ end }}
{{- end }}

{{- /* The settings of a trash go with it if the user turns it off. */}}
{{- if dig "enabled" true (.Values.trash | default dict) }}
{{- $workload := or $trashSet (lookup "apps/v1" "Deployment" $namespace (print $trash "-volumes")) }}
{{- $flags := dict }}
{{- range dig "spec" "template" "spec" "containers" list $workload }}
{{- range .args }}{{ $flag := splitn "=" 2 . }}{{ $_ := set $flags $flag._0 $flag._1 }}{{ end }}
{{- end }}
{{- with without (splitList "," (get $flags "--keep-volumes-classes")) "" }}{{ $_ := set $installed "trash.keepVolumesClasses" . }}{{ end }}
{{- $settings := dict
  "keepVolumesFor" (dict "value" (get $flags "--keep-volumes-for") "default" "24h")
  "maxAge" (dict "value" (get $flags "--trash-max-age") "default" "168h")
  "maxSize" (dict "value" (get $flags "--trash-max-size") "default" "1Gi")
  "keyNamespace" (dict "value" (get $flags "--trash-key-secret" | splitList "/" | first) "default" "kube-system") }}
{{- range $key, $setting := $settings }}
{{- if and $setting.value (ne $setting.value $setting.default) }}{{ $_ := set $installed (print "trash." $key) $setting.value }}{{ end }}
{{- end }}
{{- end }}

{{- $dropped := list }}
{{- range $path, $value := $installed }}
{{- $keys := splitList "." $path }}
{{- $parent := $.Values }}
{{- range initial $keys }}{{ $parent = get $parent . | default dict }}{{ end }}
{{- if not (hasKey $parent (last $keys)) }}{{ $dropped = append $dropped (printf "%s=%s" $path (toJson $value)) }}{{ end }}
{{- end }}
{{- if $dropped }}
{{- fail (printf "this upgrade would drop values that decide what is deleted or kept; to keep them, use --reuse-values, and if that is not enough, add --set-json '%s'; to turn one off, see docs/helm.md#change-a-flag" (join "," $dropped)) }}
{{- end }}
{{- end }}
