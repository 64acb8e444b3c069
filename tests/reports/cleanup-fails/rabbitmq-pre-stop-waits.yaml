url: https://github.com/rabbitmq/cluster-operator/issues/1519
cause: >-
  The pod's preStop hook waits until its queues have a quorum without it, which never happens while the whole cluster is
  deleted. The grace period is a week. Delete the pod again with a short grace period.
objects:
  - object: Pod streams/tls-server-0
    by: kube-controller-manager
    deleted: 5h
    spec:
      terminationGracePeriodSeconds: 604800
      containers:
        - name: rabbitmq
          image: rabbitmq:3.13-management
          lifecycle: {preStop: {exec: {command: [/bin/bash, -c, rabbitmq-upgrade await_online_quorum_plus_one -t 604800]}}}
  - object: Namespace streams
    deleted: 5h
    written: 5h
    statusBy: kube-controller-manager
    status:
      conditions:
        - {type: NamespaceContentRemaining, status: "True", reason: SomeResourcesRemain, message: "Some resources are remaining: pods. has 1 resource instances", lastTransitionTime: $(ago 5h)}
why: namespace/streams
expect:
  cause: [tls-server-0, [preStop, grace period ... 7d, grace period ... 6d, "604800"]]
  step: [--grace-period]
  never: [needs no action]
follow:
  run: [delete ... --grace-period]
