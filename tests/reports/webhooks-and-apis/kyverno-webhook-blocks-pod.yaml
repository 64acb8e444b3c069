url: https://github.com/kyverno/kyverno/issues/2750
cause: >-
  Kyverno is uninstalled, but its webhook for the deletion of pods is left. The kubelet has stopped the containers, and
  cannot remove the pod. Delete the webhook configuration.
operators:
  kyverno:
    uninstalled: 2h
    leaves: [webhooks, leases]
    webhooks:
      - configuration: ValidatingWebhookConfiguration kyverno-resource-validating-webhook-cfg
        name: validate.kyverno.svc-fail
        service: kyverno-svc
        rules: ["CREATE,UPDATE,DELETE,CONNECT core pods"]
        sideEffects: NoneOnDryRun
objects:
  - object: ReplicaSet kyverno/kyverno-66447b5c94
    gone: true
  - object: Pod kyverno/kyverno-66447b5c94-9wc84
    by: kube-controller-manager
    owners: [ReplicaSet kyverno/kyverno-66447b5c94]
    deleted: 2h
    written: 2h
    spec: {containers: [{name: kyverno, image: "registry.example.com/kyverno/kyverno:v1.5.1"}]}
    state: succeeded
symptom: {delete: Pod kyverno/kyverno-66447b5c94-9wc84, error: service "kyverno-svc" not found}
why: pod/kyverno-66447b5c94-9wc84 -n kyverno
expect:
  outlook: [Stuck]
  cause: [validate.kyverno.svc-fail, kyverno-svc]
  step: [kubectl delete ... validatingwebhookconfiguration ... kyverno-resource-validating-webhook-cfg]
  never: [needs no action, containers have not stopped, --force]
follow:
  run: [delete ... kyverno-resource-validating-webhook-cfg]
