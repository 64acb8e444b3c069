url: https://github.com/cert-manager/cert-manager/issues/3986
cause: >-
  Deleting the namespace cert-manager removed the controller and the webhook's Service, but not the webhook
  configurations. They refuse every change, so nobody can remove the finalizer. Delete both configurations first.
operators:
  cert-manager: {uninstalled: 1d, leaves: [webhooks, leases]}
objects:
  - object: Challenge web/hello-crt-2gktm-4250696096-4094965733
    by: controller
    finalizers: [finalizer.acme.cert-manager.io]
    deleted: 20h
    written: 2d
    spec: {dnsName: hello.example.com, type: HTTP-01}
    status:
      state: pending
      presented: true
      processing: true
      reason: "Waiting for HTTP-01 challenge propagation: wrong status code '503', expected '200'"
symptom: {patch: Challenge web/hello-crt-2gktm-4250696096-4094965733, error: service "cert-manager-webhook" not found}
why: challenge/hello-crt-2gktm-4250696096-4094965733 -n web
expect:
  outlook: [Stuck]
  cause: [webhook.cert-manager.io, [cert-manager-webhook ... not found, cert-manager-webhook ... does not exist]]
  step:
    - kubectl delete ... mutatingwebhookconfiguration ... cert-manager-webhook
    - kubectl delete ... validatingwebhookconfiguration ... cert-manager-webhook
  never: [needs no action, kubectl logs ... argocd, kubectl logs ... cattle]
follow:
  run: [delete ... cert-manager-webhook, release ... hello-crt]
