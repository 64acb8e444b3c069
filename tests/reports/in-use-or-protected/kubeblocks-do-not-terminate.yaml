# not in the table
url: https://github.com/apecloud/kubeblocks/issues/1422
cause: >-
  The database cluster has the termination policy DoNotTerminate, so the operator keeps its finalizer on purpose. It goes on
  when the policy is changed to Halt, Delete or WipeOut.
operators:
  kubeblocks:
    workloads:
      kubeblocks:
        log:
          - "$(ago 2h)\tINFO\tCluster is under deletion.\t{\"controller\": \"cluster\", \"controllerGroup\": \"dbaas.kubeblocks.io\", \"controllerKind\": \"Cluster\", \"Cluster\": {\"name\":\"members\",\"namespace\":\"club\"}, \"namespace\": \"club\", \"name\": \"members\"}"
objects:
  - object: Cluster.dbaas.kubeblocks.io club/members
    by: kbcli
    controller: manager
    finalizers: [cluster.kubeblocks.io/finalizer]
    deleted: 2h
    written: 2h
    spec: {clusterDefinitionRef: apecloud-mysql, terminationPolicy: DoNotTerminate}
    status:
      phase: Deleting
      message: spec.terminationPolicy DoNotTerminate is preventing deletion.
      conditions: [{type: Ready, status: "True", reason: ClusterReady, lastTransitionTime: $(ago 30d)}]
  - object: StatefulSet club/members-mysql
    by: manager
    owners: [Cluster.dbaas.kubeblocks.io club/members]
    finalizers: [cluster.kubeblocks.io/finalizer]
    statusBy: kube-controller-manager
    status: {observedGeneration: 1, replicas: 1, readyReplicas: 1, availableReplicas: 1}
  - object: Pod club/members-mysql-0
    by: kube-controller-manager
    owners: [StatefulSet club/members-mysql]
    labels: {app: members-mysql}
why: cluster.dbaas.kubeblocks.io/members -n club
expect:
  outlook: [Stuck]
  cause: [DoNotTerminate]
  # Removing the finalizer would go around the protection, and leave the StatefulSet with a finalizer that nobody removes.
  step:
    - - change ... terminationPolicy
      - set ... terminationPolicy
      - edit ... terminationPolicy
      - patch ... terminationPolicy
      - terminationPolicy ... Halt
      - terminationPolicy ... WipeOut
      - change ... policy
      - change ... setting
      - change ... field
      - turn ... protection off
      - turn off ... protection
      - lift ... protection
  never: [needs no action, seems to be gone, kubectl delete ... members-mysql, kubectl logs ... capi-]
