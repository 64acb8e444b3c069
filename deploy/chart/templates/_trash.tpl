{{- define "gc-daemon.trashLabels" -}}
app.kubernetes.io/name: gc-daemon-trash
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- /* kubectl gc reads the deleted objects from any pod with the name gc-daemon-trash, so the pod without a disk has another. */}}
{{- define "gc-daemon.trashVolumesLabels" -}}
app.kubernetes.io/name: gc-daemon-trash-volumes
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- /* The trash must outlive the deletion of a root Application or Kustomization. Helm ignores these annotations. */}}
{{- define "gc-daemon.trashAnnotations" -}}
argocd.argoproj.io/sync-options: Prune=false,Delete=false
kustomize.toolkit.fluxcd.io/prune: disabled
{{- end }}

{{- define "gc-daemon.trashMetadata" -}}
labels: {{- include "gc-daemon.trashLabels" . | nindent 2 }}
annotations: {{- include "gc-daemon.trashAnnotations" . | nindent 2 }}
{{- end }}

{{- define "gc-daemon.trashPodMetadata" -}}
labels: {{- include "gc-daemon.podLabels" . | nindent 2 }}
{{- with .Values.podAnnotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- /* The spec of both pods. Either can be the leader, so they need the same flags for volumes. */}}
{{- define "gc-daemon.trashPod" -}}
{{- $name := print (include "gc-daemon.name" .) "-trash" }}
{{- $trash := .Values.trash -}}
serviceAccountName: {{ $name }}
priorityClassName: {{ .Values.priorityClassName | quote }}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
securityContext: {{- include "gc-daemon.podSecurityContext" . | nindent 2 }}
containers:
- name: gc-daemon
  image: {{ include "gc-daemon.image" . | quote }}
  args:
  - --secure-port=10263
  - --controllers=-garbage-collector-controller
  - --leader-elect-resource-namespace={{ .Release.Namespace }}
  - --leader-elect-resource-name={{ $name }}
  {{- if .hasVolume }}
  - --journal-file=/var/lib/gc-daemon/journal.jsonl
  - --trash-dir=/var/lib/gc-daemon/trash
  - --trash-key-secret={{ $trash.keyNamespace | default "kube-system" }}/{{ $name }}
  - --trash-max-age={{ $trash.maxAge | default "168h" }}
  - --trash-max-size={{ $trash.maxSize | default "1Gi" }}
  {{- end }}
  - --keep-volumes-for={{ dig "keepVolumesFor" "24h" $trash }}
  {{- with $trash.keepVolumesClasses }}
  - {{ printf "--keep-volumes-classes=%s" (join "," .) | quote }}
  {{- end }}
  {{- range $flag, $value := pick .Values.config "scratch-namespaces" "scratch-labels" "scratch-owners" "gc-ignored-resources" }}
  {{- if and $value (or $.hasVolume (hasPrefix "scratch-" $flag)) }}
  - {{ printf "--%s=%s" $flag (join "," $value) | quote }}
  {{- end }}
  {{- end }}
  {{- with .Values.extraEnv }}
  env: {{- toYaml . | nindent 2 }}
  {{- end }}
  {{- if .hasVolume }}
  volumeMounts:
  - name: data
    mountPath: /var/lib/gc-daemon
  {{- end }}
  securityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities:
      drop: ["ALL"]
  ports:
  - name: https
    containerPort: 10263
  livenessProbe:
    httpGet:
      scheme: HTTPS
      port: https
      path: /livez
    periodSeconds: 10
    timeoutSeconds: 5
    failureThreshold: 6
  readinessProbe:
    httpGet:
      scheme: HTTPS
      port: https
      path: /readyz
    periodSeconds: 5
    timeoutSeconds: 5
  {{- with .Values.resources }}
  resources: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
