url: https://github.com/banzaicloud/koperator/issues/414
cause: >-
  The operator wants to create the user's certificate before it looks at the deletion, and the namespace accepts no new
  objects. Only removing the finalizer helps.
operators:
  koperator:
    workloads:
      kafka-operator-operator:
        retries: {every: 5m, count: 6}
        log:
          - '{"level":"error","ts":"$(ago 2m)","logger":"controller","msg":"Reconciler error","controller":"KafkaUser","name":"reader","namespace":"stress-7","error":"could not create user certificate: certificates.cert-manager.io \"reader\" is forbidden: unable to create new content in namespace stress-7 because it is being terminated"}'
objects:
  - object: KafkaUser.kafka.banzaicloud.io stress-7/reader
    controller: manager
    finalizers: [finalizer.kafkausers.kafka.banzaicloud.io]
    created: 46m
    deleted: 45m
    spec: {secretName: reader, clusterRef: {name: kafka, namespace: kafka}}
  - object: Namespace stress-7
    deleted: 45m
why: namespace/stress-7
expect:
  outlook: [Stuck]
  cause: [reader, because it is being terminated]
  step: [kubectl gc release ... reader]
  never: [needs no action, kubectl create]
follow:
  run: [release ... reader]
