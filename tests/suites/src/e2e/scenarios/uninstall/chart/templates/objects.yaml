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
