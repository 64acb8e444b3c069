url: https://github.com/banzaicloud/koperator/issues/369
cause: >-
  The brokers have delete.topic.enable=false, so the operator fails to delete the topic. Only its log says so. Remove the
  finalizer to keep the topic, or let the brokers delete topics.
operators:
  koperator:
    workloads:
      kafka-operator-operator:
        log:
          - '{"level":"info","ts":1589208630.157,"logger":"controllers.KafkaTopic","msg":"Reconciling KafkaTopic","kafkatopic":"audit-log","Request.Name":"audit-log"}'
          - '{"level":"info","ts":1589208630.227,"logger":"controllers.KafkaTopic","msg":"Kafka topic is marked for deletion","kafkatopic":"audit-log","Request.Name":"audit-log"}'
          - '{"level":"info","ts":1589208630.301,"logger":"controllers.KafkaTopic","msg":"failed to finalize kafkatopic","kafkatopic":"audit-log","Request.Name":"audit-log"}'
          - '{"level":"error","ts":1589208630.302,"logger":"controller-runtime.controller","msg":"Reconciler error","controller":"kafkatopic","request":"kafka/audit-log","error":"kafka server: Topic deletion is disabled."}'
          - '{"level":"info","ts":1589208631.410,"logger":"controllers.KafkaTopic","msg":"Reconciling KafkaTopic","kafkatopic":"audit-log","Request.Name":"audit-log"}'
objects:
  - object: KafkaCluster kafka/kafka
    controller: manager
    finalizers: [finalizer.kafkaclusters.kafka.banzaicloud.io]
    spec: {readOnlyConfig: delete.topic.enable=false}
    status: {state: ClusterRunning}
  - object: KafkaTopic.kafka.banzaicloud.io kafka/audit-log
    controller: manager
    finalizers: [finalizer.kafkatopics.kafka.banzaicloud.io]
    deleted: 50m
    spec: {name: audit-log, partitions: 3, clusterRef: {name: kafka, namespace: kafka}}
    status: {state: created}
why: kafkatopic.kafka.banzaicloud.io/audit-log -n kafka
expect:
  outlook: [Stuck, Unknown]
  cause: [kafka-operator-operator, Topic deletion is disabled]
  step: [[kubectl gc release ... audit-log, kubectl patch ... audit-log]]
  never: [needs no action, start it, kubectl logs ... strimzi, kubectl logs ... olm-operator, kubectl logs ... kube-rbac-proxy]
