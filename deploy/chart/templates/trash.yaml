{{- if (.Values.trash).enabled }}
{{- $name := print (include "gc-daemon.name" .) "-trash" }}
{{- $keyNamespace := .Values.trash.keyNamespace | default "kube-system" }}
{{- $trash := .Values.trash }}
{{- /* A rule that spreads the collector's pods could leave no node for these. */}}
{{- $affinity := pick (.Values.affinity | default dict) "nodeAffinity" }}
# gc-daemon creates the key. A key from this template would change whenever Argo CD renders it.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ $keyNamespace }}
  labels:
    {{- include "gc-daemon.trashLabels" . | nindent 4 }}
    gc-daemon/protected: "true"
  annotations:
    helm.sh/resource-policy: keep
    {{- include "gc-daemon.trashAnnotations" . | nindent 4 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  {{- include "gc-daemon.trashMetadata" . | nindent 2 }}
spec:
  replicas: 1
  serviceName: {{ $name }}
  # A pod that is not ready must not block its own replacement.
  podManagementPolicy: Parallel
  volumeClaimTemplates:
  # The API server adds apiVersion and kind. Without them, Argo CD with server-side apply always finds a difference.
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: data
      annotations:
        gc-daemon/keep-volume: "true"
    spec:
      accessModes: ["ReadWriteOnce"]
      {{- with $trash.storageClassName }}
      storageClassName: {{ . | quote }}
      {{- end }}
      resources:
        requests:
          storage: {{ $trash.size | default "2Gi" | quote }}
  selector:
    matchLabels:
      {{- include "gc-daemon.trashLabels" . | nindent 6 }}
  template:
    metadata:
      {{- include "gc-daemon.trashPodMetadata" (dict "own" (include "gc-daemon.trashLabels" .) "Values" .Values) | nindent 6 }}
    spec:
      {{- with $affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- include "gc-daemon.trashPod" (dict "hasVolume" true "Values" .Values "Release" .Release "Chart" .Chart "Capabilities" .Capabilities) | nindent 6 }}
{{- /* This also runs with keepVolumesFor=0. Argo CD and Flux would not prune it, so it would go on with its old period. */}}
{{- if semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version }}
---
# Deleted claims delay new ones while no instance handles their volumes, and a pod with a disk is slow to move.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-volumes
  namespace: {{ .Release.Namespace }}
  {{- include "gc-daemon.trashMetadata" . | nindent 2 }}
spec:
  replicas: 1
  # If the new pod cannot start, the old one must not go on freeing volumes with its old settings.
  strategy:
    rollingUpdate:
      maxSurge: 0
      maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "gc-daemon.trashVolumesLabels" . | nindent 6 }}
  template:
    metadata:
      {{- include "gc-daemon.trashPodMetadata" (dict "own" (include "gc-daemon.trashVolumesLabels" .) "Values" .Values) | nindent 6 }}
    spec:
      # The scheduler also counts this preference when it places the other pod.
      affinity:
        {{- include "gc-daemon.antiAffinity" (include "gc-daemon.trashLabels" .) | nindent 8 }}
        {{- with $affinity }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- include "gc-daemon.trashPod" (dict "hasVolume" false "Values" .Values "Release" .Release "Chart" .Chart "Capabilities" .Capabilities) | nindent 6 }}
{{- end }}
{{- end }}
