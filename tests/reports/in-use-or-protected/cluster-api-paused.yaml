url: https://github.com/kubernetes-sigs/cluster-api-provider-aws/issues/4584
cause: The AWSCluster has the annotation cluster.x-k8s.io/paused, so its controller ignores the deletion. Remove the annotation.
objects:
  - object: Cluster.cluster.x-k8s.io default/foo
    controller: manager
    finalizers: [cluster.cluster.x-k8s.io]
    spec: {infrastructureRef: {apiVersion: infrastructure.cluster.x-k8s.io/v1beta2, kind: AWSCluster, name: foo, namespace: default}}
    status: {phase: Provisioned, infrastructureReady: true}
  - object: AWSCluster default/foo
    controller: cluster-api-provider-aws-controller
    owners: [Cluster.cluster.x-k8s.io default/foo]
    labels: {cluster.x-k8s.io/cluster-name: foo}
    finalizers: [awscluster.infrastructure.cluster.x-k8s.io]
    writes: [{by: kubectl-annotate, ago: 2h, patch: {metadata: {annotations: {cluster.x-k8s.io/paused: ""}}}}]
    deleted: 100m
    spec: {region: us-east-1}
    status: {ready: true, conditions: [{type: Ready, status: "True", lastTransitionTime: $(ago 30d)}]}
why: awscluster/foo -n default
expect:
  outlook: [Stuck]
  cause: [cluster.x-k8s.io/paused]
  step: [kubectl annotate ... cluster.x-k8s.io/paused-]
  never: [needs no action, start it, kubectl logs ... capo-]
follow:
  run: [annotate ... foo]
  then:
    - object: AWSCluster default/foo
      by: Deployment capa-system/capa-controller-manager
      removes: awscluster.infrastructure.cluster.x-k8s.io
      unlessAnnotated: cluster.x-k8s.io/paused
