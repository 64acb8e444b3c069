url: https://github.com/kedacore/keda/issues/4881
cause: >-
  The ScaledObject was deleted with its Deployment. KEDA's own webhook denies the removal of the finalizer, because the
  Deployment no longer exists. Create it again, or take the webhook away for a moment.
operators:
  keda:
    webhooks:
      - configuration: ValidatingWebhookConfiguration keda-admission
        name: vscaledobject.kb.io
        service: keda-admission-webhooks
        rules: ["CREATE,UPDATE keda.sh scaledobjects"]
        failurePolicy: Ignore
        denies: Deployment.apps "renderer" not found
    workloads:
      keda-operator:
        retries: {every: 16m, count: 8}
        log:
          - '$(ago 7m) ERROR Failed to update ScaledObject after removing a finalizer {"controller": "scaledobject", "namespace": "imaging", "name": "renderer", "finalizer": "finalizer.keda.sh", "error": "admission webhook \"vscaledobject.kb.io\" denied the request: Deployment.apps \"renderer\" not found"}'
objects:
  - object: Deployment imaging/renderer
    gone: true
  - object: ScaledObject imaging/renderer
    owners: [Deployment imaging/renderer]
    controller: keda
    finalizers: [finalizer.keda.sh]
    deleted: 21d
    spec: {scaleTargetRef: {name: renderer}}
symptom: {patch: ScaledObject imaging/renderer, error: denied the request}
why: scaledobject/renderer -n imaging
expect:
  outlook: [Stuck]
  cause: [vscaledobject.kb.io, renderer ... not found]
  step: [[keda-admission, create ... again, recreate]]
  never: [needs no action, start it]
follow:
  run:
    - command: edit ... keda-admission
      edit: 's/objectSelector: {}/objectSelector: {matchLabels: {validation: enabled}}/'
  then:
    - {object: ScaledObject imaging/renderer, by: Deployment keda/keda-operator, removes: finalizer.keda.sh}
