url: https://github.com/cozystack/cozystack/issues/3793
cause: >-
  The topic operator ran in the namespace, as a part of the Kafka cluster, and was deleted with it. Strimzi's cluster operator
  still runs, but does not handle topics. Remove the topic's finalizer.
objects:
  - object: KafkaTopic.kafka.strimzi.io tenant-shop/kafka-kafka-orders
    by: helm-controller
    controller: fabric8-kubernetes-client
    labels: {strimzi.io/cluster: kafka-kafka}
    finalizers: [strimzi.io/topic-operator]
    deleted: 2d
    spec: {partitions: 1, replicas: 3, topicName: orders}
    status: {topicName: orders, conditions: [{type: Ready, status: "True", lastTransitionTime: $(ago 30d)}]}
  - object: Namespace tenant-shop
    deleted: 2d
    written: 2d
    statusBy: kube-controller-manager
    status:
      conditions:
        - {type: NamespaceDeletionDiscoveryFailure, status: "False", reason: ResourcesDiscovered, message: "All resources successfully discovered", lastTransitionTime: $(ago 2d)}
        - {type: NamespaceDeletionContentFailure, status: "False", reason: ContentDeleted, message: "All content successfully deleted, may be waiting on finalization", lastTransitionTime: $(ago 2d)}
        - type: NamespaceContentRemaining
          status: "True"
          reason: SomeResourcesRemain
          message: 'Some resources are remaining: kafkatopics.kafka.strimzi.io has 1 resource instances'
          lastTransitionTime: $(ago 2d)
        - type: NamespaceFinalizersRemaining
          status: "True"
          reason: SomeFinalizersRemain
          message: 'Some content in the namespace has finalizers remaining: strimzi.io/topic-operator in 1 resource instances'
          lastTransitionTime: $(ago 2d)
why: namespace/tenant-shop
expect:
  outlook: [Stuck, Unknown]
  cause: [kafka-kafka-orders, strimzi.io/topic-operator, [gone, not installed, uninstalled, no longer exists, does not exist, no workload, not running, does not run, no controller, not renewed]]
  step: [[kubectl gc release ... kafka-kafka-orders, kubectl patch ... kafka-kafka-orders]]
  never: [needs no action, successfully, kubectl logs ... strimzi-cluster-operator, restart ... strimzi-cluster-operator, kubectl logs ... kafka-operator-operator]
