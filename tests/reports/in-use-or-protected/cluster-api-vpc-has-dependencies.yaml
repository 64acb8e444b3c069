url: https://github.com/k0rdent/kcm/issues/262
cause: >-
  A Service in the workload cluster made a load balancer with a security group, which nobody removed. AWS refuses to delete
  the VPC, so the AWSCluster holds the Cluster. Delete what remains in the VPC; the provider then finishes.
operators:
  cluster-api:
    workloads:
      capa-controller-manager:
        retries: {every: 16m, count: 8}
        log:
          - 'E0904 21:47:19.639776       1 controller.go:329] "Reconciler error" err=<'
          - "\terror deleting network: failed to delete vpc \"vpc-07d1e5a9c3b28f460\": DependencyViolation: The vpc 'vpc-07d1e5a9c3b28f460' has dependencies and cannot be deleted."
          - "\t\tstatus code: 400, request id: 6c0f3b7e-2d48-4a19-95e1-b87a40c2d913"
          - ' > controller="awscluster" controllerGroup="infrastructure.cluster.x-k8s.io" controllerKind="AWSCluster" AWSCluster="fleet/dev-3" namespace="fleet" name="dev-3"'
          - 'I0904 21:47:19.640295       1 awscluster_controller.go:208] "Reconciling AWSCluster delete" controller="awscluster" AWSCluster="fleet/dev-3" namespace="fleet" name="dev-3" cluster="fleet/dev-3"'
objects:
  - object: Cluster.cluster.x-k8s.io fleet/dev-3
    by: helm-controller
    controller: manager
    finalizers: [cluster.cluster.x-k8s.io]
    deleted: 3h
    written: 6m
    spec: {infrastructureRef: {apiVersion: infrastructure.cluster.x-k8s.io/v1beta2, kind: AWSCluster, name: dev-3, namespace: fleet}}
    status:
      phase: Deleting
      conditions:
        - {type: ControlPlaneReady, status: "False", severity: Info, reason: Deleted, lastTransitionTime: $(ago 170m)}
  - object: AWSCluster fleet/dev-3
    by: helm-controller
    controller: cluster-api-provider-aws-controller
    owners: [Cluster.cluster.x-k8s.io fleet/dev-3]
    labels: {cluster.x-k8s.io/cluster-name: dev-3}
    finalizers: [awscluster.infrastructure.cluster.x-k8s.io]
    deleted: 170m
    written: 2m
    spec: {region: us-west-2, network: {vpc: {id: vpc-07d1e5a9c3b28f460}}}
    status:
      ready: true
      conditions:
        - {type: SubnetsReady, status: "False", severity: Info, reason: Deleted, lastTransitionTime: $(ago 2m)}
        - type: VpcReady
          status: "False"
          severity: Warning
          reason: DeletingFailed
          message: "failed to delete vpc \"vpc-07d1e5a9c3b28f460\": DependencyViolation: The vpc 'vpc-07d1e5a9c3b28f460' has dependencies and cannot be deleted."
          lastTransitionTime: $(ago 2m)
why: cluster.cluster.x-k8s.io/dev-3 -n fleet
expect:
  outlook: [Stuck]
  cause: [awscluster, vpc-07d1e5a9c3b28f460, [DependencyViolation, has dependencies]]
  # Removing the finalizer would only leave the VPC behind. The step is outside of the cluster.
  step:
    - - delete the ... security group
      - remove the ... security group
      - look for ... security group
      - delete the depend
      - remove the depend
      - delete its depend
      - remove its depend
      - delete what
      - remove what
      - what still uses
      - what depends on
      - Fix ... VPC
      - Fix ... in AWS
      - Fix ... in the cloud
      - Fix ... outside
  never: [needs no action, seems to be gone, kubectl logs ... capo-, kubectl logs ... kubeblocks]
