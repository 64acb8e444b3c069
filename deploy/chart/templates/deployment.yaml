{{- /* deploy/deployment.yaml explains these objects. `cargo xtask deploy` compares both files. */}}
{{- $journal := .Values.journal | default dict }}
apiVersion: apps/v1
kind: {{ include "gc-daemon.kind" . }}
metadata:
  name: {{ include "gc-daemon.name" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "gc-daemon.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  {{- if $journal.enabled }}
  serviceName: {{ include "gc-daemon.name" . }}
  # An instance that cannot start must not keep the others from starting.
  podManagementPolicy: Parallel
  volumeClaimTemplates:
  # The API server adds apiVersion and kind. Without them, Argo CD with server-side apply always finds a difference.
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: gc-daemon-journal
    spec:
      accessModes: ["ReadWriteOnce"]
      {{- with $journal.storageClassName }}
      storageClassName: {{ . | quote }}
      {{- end }}
      resources:
        requests:
          storage: {{ $journal.size | default "1Gi" | quote }}
  {{- else }}
  strategy:
    rollingUpdate:
      maxSurge: 0
      maxUnavailable: 1
  {{- end }}
  selector:
    matchLabels:
      {{- include "gc-daemon.labels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "gc-daemon.podLabels" (dict "own" (include "gc-daemon.labels" .) "Values" .Values) | nindent 8 }}
      annotations:
        {{- with omit (.Values.podAnnotations | default dict) "checksum/config" }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        # Replaces the pods when a setting changes that gc-daemon cannot reload.
        checksum/config: {{ omit .Values.config "v" "cascade-limit" "orphan-wait-limit" "scratch-labels" "scratch-namespaces" "scratch-owners" | toJson | sha256sum | quote }}
    spec:
      serviceAccountName: {{ include "gc-daemon.serviceAccount" . }}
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
      affinity: {{- include "gc-daemon.affinity" . | nindent 8 }}
      securityContext: {{- include "gc-daemon.podSecurityContext" (dict "hasVolume" $journal.enabled "Values" .Values "Release" .Release "Capabilities" .Capabilities) | nindent 8 }}
      volumes:
      - name: config
        configMap:
          name: {{ include "gc-daemon.name" . }}
      {{- with .Values.extraVolumes }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      containers:
      - name: gc-daemon
        image: {{ include "gc-daemon.image" . | quote }}
        args:
        - --secure-port=10263
        - --config=/etc/gc-daemon/config.yaml
        {{- if .Values.dryRun }}
        - --dry-run
        {{- else }}
        - --leader-elect-resource-namespace={{ .Release.Namespace }}
        {{- end }}
        {{- if $journal.enabled }}
        - --journal-file=/var/lib/gc-daemon/journal.jsonl
        {{- end }}
        {{- with .Values.extraEnv }}
        env: {{- toYaml . | nindent 8 }}
        {{- end }}
        volumeMounts:
        # The whole directory, because the kubelet does not update a file that is mounted with subPath.
        - name: config
          mountPath: /etc/gc-daemon
          readOnly: true
        {{- if $journal.enabled }}
        - name: gc-daemon-journal
          mountPath: /var/lib/gc-daemon
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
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
        resources: {{- toYaml . | nindent 10 }}
        {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "gc-daemon.name" . }}
  namespace: {{ .Release.Namespace }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "gc-daemon.labels" . | nindent 6 }}
