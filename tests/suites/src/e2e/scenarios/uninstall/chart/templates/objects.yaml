apiVersion: v1
kind: ConfigMap
metadata: {name: web, labels: {app: web}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: web-lock, namespace: kube-system, labels: {app: web}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: web, labels: {app: web}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: web-hook-has-run
  labels: {app: web}
  annotations: {helm.sh/hook: pre-delete}
{{- if .Values.backup }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: backup
  annotations: {helm.sh/hook: pre-delete}
spec:
  template:
    spec: {restartPolicy: Never, containers: [{name: backup, image: backup}]}
{{- end }}
{{- if .Values.operator }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: manager}
spec:
  replicas: 0
  selector: {matchLabels: {app: manager}}
  template:
    metadata: {labels: {app: manager}}
    spec: {containers: [{name: manager, image: manager}]}
{{- end }}
