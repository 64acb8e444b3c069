url: https://github.com/kubernetes-sigs/karpenter/issues/1789
cause: >-
  The node has expired, and Karpenter does not evict a pod that has the annotation karpenter.sh/do-not-disrupt. Remove the
  annotation or delete the pod. The budget of another pod on the node allows its eviction.
objects:
  - object: NodePool batch
    controller: karpenter
    spec: {template: {spec: {expireAfter: 24h}}}
  - object: NodeClaim batch-9xw2l
    by: karpenter
    labels: {karpenter.sh/nodepool: batch}
    owners: [NodePool batch]
    finalizers: [karpenter.sh/termination]
    deleted: 18h
    spec: {nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: batch}, expireAfter: 24h}
    status:
      nodeName: ip-10-0-77-203.ec2.internal
      providerID: aws:///eu-west-1a/i-07b3f2e94d16c8a51
      conditions:
        - {type: Launched, status: "True", reason: Launched, lastTransitionTime: $(ago 30d)}
        - {type: Ready, status: "True", reason: Ready, lastTransitionTime: $(ago 30d)}
  - object: Node ip-10-0-77-203.ec2.internal
    by: kubelet
    finalizersBy: karpenter
    owners: [NodeClaim batch-9xw2l]
    labels: {karpenter.sh/nodepool: batch}
    finalizers: [karpenter.sh/termination]
    deleted: 18h
    written: 2m
    spec:
      providerID: aws:///eu-west-1a/i-07b3f2e94d16c8a51
      taints: [{key: karpenter.sh/disrupted, effect: NoSchedule}]
    status:
      conditions:
        - {type: Ready, status: "True", reason: KubeletReady, lastHeartbeatTime: $(ago 2m), lastTransitionTime: $(ago 30d)}
    events:
      - {reason: FailedDraining, message: "Failed to drain node, 3 pods are waiting to be evicted", from: karpenter, first: 18h, last: 2m, count: 34}
      - {type: Normal, reason: DisruptionBlocked, message: "Cannot disrupt Node: state node is marked for deletion", from: karpenter, first: 18h, last: 1m, count: 33}
  - object: Lease kube-node-lease/ip-10-0-77-203.ec2.internal
    by: kubelet
    spec: {holderIdentity: ip-10-0-77-203.ec2.internal, leaseDurationSeconds: 40, renewTime: $(ago 0s)}
  - object: DaemonSet kube-system/aws-node
  - object: Pod kube-system/aws-node-5tq8w
    by: kube-controller-manager
    owners: [DaemonSet kube-system/aws-node]
    spec: {nodeName: ip-10-0-77-203.ec2.internal, tolerations: [{operator: Exists}]}
  - object: StatefulSet ci/jenkins
  - object: Pod ci/jenkins-0
    by: kube-controller-manager
    owners: [StatefulSet ci/jenkins]
    labels: {app: jenkins}
    annotations: {karpenter.sh/do-not-disrupt: "true"}
    spec: {nodeName: ip-10-0-77-203.ec2.internal}
  - object: Pod ci/artifact-cache
    labels: {app: artifact-cache}
    spec: {nodeName: ip-10-0-77-203.ec2.internal, priorityClassName: system-cluster-critical}
  - object: PodDisruptionBudget ci/artifact-cache
    statusBy: kube-controller-manager
    spec: {minAvailable: 0, selector: {matchLabels: {app: artifact-cache}}}
    status: {observedGeneration: 1, currentHealthy: 1, desiredHealthy: 0, disruptionsAllowed: 1, expectedPods: 1}
why: node/ip-10-0-77-203.ec2.internal
expect:
  outlook: [Stuck]
  cause: [jenkins-0, do-not-disrupt]
  step: [[kubectl annotate ... jenkins-0, kubectl delete ... jenkins-0]]
  never: [needs no action, start it, kubectl delete ... aws-node, kubectl delete ... artifact-cache, kubectl patch ... artifact-cache]
follow:
  run: [annotate ... jenkins-0]
  then:
    - object: Pod ci/jenkins-0
      by: Deployment kube-system/karpenter
      evicts: true
      unlessAnnotated: karpenter.sh/do-not-disrupt
    # Critical pods are evicted last.
    - object: Pod ci/artifact-cache
      by: Deployment kube-system/karpenter
      evicts: true
      ifGone: [Pod ci/jenkins-0]
    - object: Node ip-10-0-77-203.ec2.internal
      by: Deployment kube-system/karpenter
      removes: karpenter.sh/termination
      ifGone: [Pod ci/jenkins-0, Pod ci/artifact-cache]
