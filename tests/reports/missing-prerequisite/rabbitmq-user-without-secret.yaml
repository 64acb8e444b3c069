url: https://github.com/rabbitmq/messaging-topology-operator/issues/1171
cause: >-
  The User names a Secret that never existed, so the operator has neither created the user nor can it delete it. The failing
  condition is older than the deletion. Remove the finalizer.
objects:
  - object: RabbitmqCluster queues/rabbitmq
    controller: manager
    finalizers: [deletion.finalizers.rabbitmqclusters.rabbitmq.com]
    status: {conditions: [{type: AllReplicasReady, status: "True", lastTransitionTime: $(ago 30d)}]}
  - object: User queues/billing
    controller: manager
    finalizers: [deletion.finalizers.users.rabbitmq.com]
    created: 3d
    deleted: 45m
    spec: {rabbitmqClusterReference: {name: rabbitmq}, importCredentialsSecret: {name: billing-login}}
    status:
      conditions:
        - type: Ready
          status: "False"
          reason: FailedCreateOrUpdate
          message: 'could not find password secret billing-login in namespace queues; Err: Secret "billing-login" not found'
          lastTransitionTime: $(ago 3d)
why: user.rabbitmq.com/billing -n queues
expect:
  outlook: [Stuck, Unknown]
  cause: [billing-login ... not found, messaging-topology-operator]
  step: [[kubectl gc release ... billing, kubectl patch ... billing]]
  never: [needs no action, start it, kubectl logs ... rabbitmq-cluster-operator, kubectl logs ... olm-operator, kubectl delete ... topology.rabbitmq.com]
