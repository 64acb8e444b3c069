# No Pod is ever ready, so the server refuses every Database that is created after this.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: databases}
webhooks:
- name: databases.restore.example
  admissionReviewVersions: [v1]
  sideEffects: None
  timeoutSeconds: 1
  clientConfig: {service: {namespace: shop, name: db}}
  rules: [{apiGroups: [restore.example], apiVersions: [v1], resources: [databases], operations: [CREATE]}]
