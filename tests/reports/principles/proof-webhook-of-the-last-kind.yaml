cause: A webhook without a Service refuses updates of one of seven kinds.
objects:
  - {object: Namespace many, deleted: 3h}
  - {object: ConfigMap many/a, finalizers: [a.example/hold], deleted: 3h}
  - {object: Secret many/a, finalizers: [a.example/hold], deleted: 3h}
  - {object: ServiceAccount many/a, finalizers: [a.example/hold], deleted: 3h}
  - {object: Deployment many/a, finalizers: [a.example/hold], deleted: 3h}
  - {object: Gateway.gateway.networking.k8s.io many/a, finalizers: [a.example/hold], deleted: 3h}
  - {object: Account.ledger.example many/a, finalizers: [a.example/hold], deleted: 3h}
  - {object: Server many/main, finalizers: [ledger.example/wipe], deleted: 3h}
  - object: ValidatingWebhookConfiguration server-check
    webhooks:
      - name: check.servers.example
        clientConfig: {service: {namespace: default, name: server-check}}
        rules: [{operations: [UPDATE], apiGroups: [ledger.example], apiVersions: ["*"], resources: [servers]}]
        sideEffects: None
        admissionReviewVersions: [v1]
symptom: {patch: Server many/main, error: failed calling webhook}
why: ns/many
expect:
  outlook: [Stuck]
  cause: [No finalizer can be removed from server.ledger.example/main]
  step: [kubectl delete validatingwebhookconfiguration ... server-check]
  never: [kubectl gc release server.ledger.example/main]
