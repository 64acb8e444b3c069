url: https://github.com/streamnative/pulsar-resources-operator/issues/114
cause: >-
  The operator deleted the topic, but its removal of the finalizer met a conflict. Each further attempt fails, because
  the topic no longer exists. Remove the finalizer.
operators:
  pulsar-resources:
    workloads:
      pulsar-resources-operator:
        retries: {every: 16m, count: 8}
        log:
          - '{"level":"info","ts":"$(ago 6m)","msg":"Deleting topic","pulsartopic":"invoices","namespace":"billing","LifecyclePolicy":"CleanUpAfterDeletion"}'
          - '{"level":"error","ts":"$(ago 6m)","msg":"Failed to delete topic","pulsartopic":"invoices","namespace":"billing","error":"code: 404 reason: Topic not exist"}'
          - '{"level":"error","ts":"$(ago 6m)","msg":"Reconciler error","name":"main","namespace":"billing","error":"reconcile topic [code: 404 reason: Topic not exist]"}'
objects:
  - object: PulsarTopic billing/invoices
    by: argocd-controller
    controller: manager
    finalizers: [cloud.streamnative.io/finalizer]
    deleted: 9h
    spec: {name: "persistent://billing/main/invoices", lifecyclePolicy: CleanUpAfterDeletion, connectionRef: {name: main}}
    status:
      conditions: [{type: Ready, status: "True", reason: Reconciled, lastTransitionTime: $(ago 30d)}]
why: pulsartopic/invoices -n billing
expect:
  outlook: [Stuck]
  cause: [Topic not exist]
  step: [[kubectl gc release, remove the finalizer]]
  never: [needs no action, start it, kubectl logs ... argocd]
