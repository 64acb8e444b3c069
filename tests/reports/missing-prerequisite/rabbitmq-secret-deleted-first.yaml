url: https://github.com/rabbitmq/messaging-topology-operator/issues/786
cause: >-
  The deletion of the namespace removed the Secret with which the operator connects to RabbitMQ. Nothing can be created
  in the namespace any more, so remove the finalizer.
objects:
  - object: User.rabbitmq.com queues/admin
    controller: manager
    finalizers: [deletion.finalizers.users.rabbitmq.com]
    deleted: 5h
    written: 5h
    spec: {rabbitmqClusterReference: {name: quorum}}
    status:
      conditions:
        - type: Ready
          status: "False"
          reason: FailedCreateOrUpdate
          message: 'failed to retrieve cluster from reference: Secret "quorum-default-user" not found'
          lastTransitionTime: $(ago 5h)
  - object: Namespace queues
    deleted: 5h
    written: 5h
    statusBy: kube-controller-manager
    status:
      conditions:
        - {type: NamespaceContentRemaining, status: "True", reason: SomeResourcesRemain, message: "Some resources are remaining: users.rabbitmq.com has 1 resource instances", lastTransitionTime: $(ago 5h)}
        - {type: NamespaceFinalizersRemaining, status: "True", reason: SomeFinalizersRemain, message: "Some content in the namespace has finalizers remaining: deletion.finalizers.users.rabbitmq.com in 1 resource instances", lastTransitionTime: $(ago 5h)}
why: namespace/queues
expect:
  outlook: [Stuck]
  cause: [quorum-default-user ... not found]
  step: [[kubectl gc release ... admin, kubectl patch ... admin]]
  never: [create Secret ... again, needs no action, start it]
