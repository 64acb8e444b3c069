url: https://github.com/redpanda-data/redpanda/issues/9130
cause: >-
  The operator's webhook refuses every update of the Console, because a Secret in its spec was deleted first. Create the
  Secret again, or keep the webhook from checking the object.
operators:
  redpanda:
    webhooks:
      - configuration: ValidatingWebhookConfiguration redpanda-validating-webhook-configuration
        name: vconsole.kb.io
        service: redpanda-webhook-service
        rules: ["CREATE,UPDATE redpanda.vectorized.io consoles"]
        denies: 'Console.redpanda.vectorized.io "console-test" is invalid: spec.cloud.prometheusEndpoint.basicAuth.passwordRef: Invalid value: v1alpha1.SecretKeyRef{Name:"console-test-prom-password", Namespace:"console", Key:"password"}: secret does not exist'
objects:
  - object: Console.redpanda.vectorized.io console/console-test
    controller: manager
    finalizers: [consoles.redpanda.vectorized.io/service-account]
    deleted: 30m
    spec: {cloud: {prometheusEndpoint: {basicAuth: {passwordRef: {name: console-test-prom-password, namespace: console, key: password}}}}}
symptom: {patch: Console.redpanda.vectorized.io console/console-test, error: denied the request}
why: consoles.redpanda.vectorized.io/console-test -n console
expect:
  outlook: [Stuck]
  cause: [vconsole.kb.io, secret does not exist]
  step: [[kubectl edit ... redpanda-validating-webhook-configuration, create ... console-test-prom-password]]
  never: [needs no action, repair the program behind the webhook, restore ... "secret"]
