{{- if (.Values.trash).enabled }}
{{- $name := print (include "gc-daemon.name" .) "-trash" }}
{{- $keyNamespace := .Values.trash.keyNamespace | default "kube-system" }}
{{- $trash := .Values.trash }}
# gc-daemon creates the key. A key from this template would change whenever Argo CD renders it.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ $keyNamespace }}
  labels:
    gc-daemon/protected: "true"
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "gc-daemon.trashLabels" . | nindent 4 }}
spec:
  replicas: 1
  serviceName: {{ $name }}
  # A pod that is not ready must not block its own replacement.
  podManagementPolicy: Parallel
  volumeClaimTemplates:
  - metadata:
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
      labels:
        {{- include "gc-daemon.trashLabels" . | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      priorityClassName: {{ .Values.priorityClassName | quote }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext: {{- include "gc-daemon.podSecurityContext" (dict "hasVolume" true "Values" .Values "Capabilities" .Capabilities) | nindent 8 }}
      containers:
      - name: gc-daemon
        image: {{ include "gc-daemon.image" . | quote }}
        args:
        - --secure-port=10263
        - --controllers=-garbage-collector-controller
        - --leader-elect-resource-namespace={{ .Release.Namespace }}
        - --leader-elect-resource-name={{ $name }}
        - --journal-file=/var/lib/gc-daemon/journal.jsonl
        - --trash-dir=/var/lib/gc-daemon/trash
        - --trash-key-secret={{ $keyNamespace }}/{{ $name }}
        - --trash-max-age={{ $trash.maxAge | default "168h" }}
        - --trash-max-size={{ $trash.maxSize | default "1Gi" }}
        - --keep-volumes-for={{ dig "keepVolumesFor" "24h" $trash }}
        {{- with $trash.keepVolumesClasses }}
        - --keep-volumes-classes={{ join "," . }}
        {{- end }}
        {{- range $flag, $value := pick .Values.config "scratch-namespaces" "scratch-labels" "scratch-owners" "gc-ignored-resources" }}
        {{- with $value }}
        - {{ printf "--%s=%s" $flag (join "," .) | quote }}
        {{- end }}
        {{- end }}
        volumeMounts:
        - name: data
          mountPath: /var/lib/gc-daemon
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
        resources: {{- toYaml . | nindent 10 }}
        {{- end }}
{{- end }}
