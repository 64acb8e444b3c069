namespace: redpanda-system
by: helm
definitions:
  - Console consoles.redpanda.vectorized.io v1alpha1
workloads:
  redpanda-operator:
    image: registry.example.com/vectorized/redpanda-operator:v22.3.13
    container: manager
    rules: ["get,list,watch,update,patch redpanda.vectorized.io consoles,consoles/status,consoles/finalizers"]
    lease: aa9fc693.vectorized.io
    service: redpanda-webhook-service
webhooks:
  - configuration: ValidatingWebhookConfiguration redpanda-validating-webhook-configuration
    name: vconsole.kb.io
    service: redpanda-webhook-service
    rules: ["CREATE,UPDATE redpanda.vectorized.io consoles"]
