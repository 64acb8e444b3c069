url: https://github.com/kyverno/kyverno/issues/8815
cause: >-
  A policy that is newer than the pod makes Kyverno's webhook deny each update of it, so the Job controller cannot remove
  its finalizer. Exempt the pod from the policy, or stop validating updates.
operators:
  kyverno:
    webhooks:
      - configuration: ValidatingWebhookConfiguration kyverno-resource-validating-webhook-cfg
        name: validate.kyverno.svc-fail
        service: kyverno-svc
        rules: ["CREATE,UPDATE core pods,pods/ephemeralcontainers"]
        sideEffects: NoneOnDryRun
        denies: "\n\nresource Pod/batch/nightly-28306992-9dcql was blocked due to the following policies \n\ndisallow-privilege-escalation:\n  privilege-escalation: 'validation error: Privilege escalation is disallowed. rule privilege-escalation failed at path /spec/containers/0/securityContext/'"
objects:
  - object: Job batch/nightly-28306992
    gone: true
  - object: Pod batch/nightly-28306992-9dcql
    by: kube-controller-manager
    owners: [Job batch/nightly-28306992]
    finalizers: [batch.kubernetes.io/job-tracking]
    state: succeeded
    created: 3d
    deleted: 2d
symptom: {patch: Pod batch/nightly-28306992-9dcql, error: denied the request}
why: pod/nightly-28306992-9dcql -n batch
expect:
  outlook: [Stuck]
  cause: [validate.kyverno.svc-fail, disallow-privilege-escalation]
  step: [[kyverno-resource-validating-webhook-cfg, exempt, exception, change the policy]]
  never: [kubectl edit pod, needs no action, start it, containers have not stopped, --force]
follow:
  run:
    - command: edit ... kyverno-resource-validating-webhook-cfg
      edit: 's/objectSelector: {}/objectSelector: {matchLabels: {policies: enforced}}/'
  then:
    - {object: Pod batch/nightly-28306992-9dcql, removes: batch.kubernetes.io/job-tracking}
