url: https://github.com/aws/karpenter-provider-aws/issues/6462
cause: >-
  The class waits for its last NodeClaim, that for its node, and the drain for a PodDisruptionBudget in kube-system. The
  budget allows one unavailable pod, and the other replica has no node to run on. Relax the budget.
objects:
  - object: EC2NodeClass default
    controller: karpenter
    finalizers: [karpenter.k8s.aws/termination]
    deleted: 70m
    spec: {role: KarpenterNodeRole}
    status: {conditions: [{type: Ready, status: "True", reason: Ready, lastTransitionTime: $(ago 30d)}]}
    events:
      - {type: Normal, reason: WaitingOnNodeClaimTermination, message: Waiting on NodeClaim termination for default-4jf2r, from: karpenter, first: 69m, last: 9m, count: 7}
  - object: NodeClaim default-4jf2r
    by: karpenter
    labels: {karpenter.sh/nodepool: default}
    finalizers: [karpenter.sh/termination]
    deleted: 70m
    spec: {nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}, expireAfter: Never}
    status:
      nodeName: ip-10-0-41-17.ec2.internal
      providerID: aws:///eu-west-1a/i-0c5e81d7a2b94f630
      conditions:
        - {type: Launched, status: "True", reason: Launched, lastTransitionTime: $(ago 30d)}
        - {type: Ready, status: "True", reason: Ready, lastTransitionTime: $(ago 30d)}
  - object: Node ip-10-0-41-17.ec2.internal
    by: kubelet
    finalizersBy: karpenter
    owners: [NodeClaim default-4jf2r]
    labels: {karpenter.sh/nodepool: default}
    finalizers: [karpenter.sh/termination]
    deleted: 70m
    written: 2m
    spec:
      providerID: aws:///eu-west-1a/i-0c5e81d7a2b94f630
      taints: [{key: karpenter.sh/disrupted, effect: NoSchedule}]
    status:
      conditions:
        - {type: Ready, status: "True", reason: KubeletReady, lastHeartbeatTime: $(ago 2m), lastTransitionTime: $(ago 30d)}
    events:
      - {reason: FailedDraining, message: "Failed to drain node, 1 pods are waiting to be evicted", from: karpenter, first: 70m, last: 2m, count: 34}
      - {type: Normal, reason: DisruptionBlocked, message: "Cannot disrupt Node: state node is marked for deletion", from: karpenter, first: 70m, last: 1m, count: 33}
  - object: Lease kube-node-lease/ip-10-0-41-17.ec2.internal
    by: kubelet
    spec: {holderIdentity: ip-10-0-41-17.ec2.internal, leaseDurationSeconds: 40, renewTime: $(ago 0s)}
  - object: DaemonSet kube-system/aws-node
  - object: Pod kube-system/aws-node-5tq8w
    by: kube-controller-manager
    owners: [DaemonSet kube-system/aws-node]
    spec: {nodeName: ip-10-0-41-17.ec2.internal, tolerations: [{operator: Exists}]}
  - object: Deployment kube-system/coredns
  - object: ReplicaSet kube-system/coredns-6b9575c64c
    by: kube-controller-manager
    owners: [Deployment kube-system/coredns]
  - object: Pod kube-system/coredns-6b9575c64c-h2v7n
    by: kube-controller-manager
    owners: [ReplicaSet kube-system/coredns-6b9575c64c]
    labels: {k8s-app: kube-dns}
    spec: {nodeName: ip-10-0-41-17.ec2.internal}
  - object: Pod kube-system/coredns-6b9575c64c-w9c4z
    by: kube-controller-manager
    owners: [ReplicaSet kube-system/coredns-6b9575c64c]
    labels: {k8s-app: kube-dns}
    created: 70m
    state: unschedulable
  - object: PodDisruptionBudget kube-system/coredns
    statusBy: kube-controller-manager
    written: 70m
    spec: {maxUnavailable: 1, selector: {matchLabels: {k8s-app: kube-dns}}}
    status: {observedGeneration: 1, currentHealthy: 1, desiredHealthy: 1, disruptionsAllowed: 0, expectedPods: 2}
why: ec2nodeclass/default
expect:
  outlook: [Stuck]
  cause: [default-4jf2r, [budget ... coredns, pdb ... coredns, coredns ... budget]]
  step: [[kubectl ... poddisruptionbudget ... coredns, kubectl ... pdb ... coredns, kubectl delete ... coredns-6b9575c64c-h2v7n]]
  never: [needs no action, start it, kubectl delete ... aws-node]
follow:
  run:
    - {command: edit ... coredns, edit: 's/maxUnavailable: 1/maxUnavailable: 2/'}
  then:
    - object: Pod kube-system/coredns-6b9575c64c-h2v7n
      by: Deployment kube-system/karpenter
      evicts: true
    - object: Node ip-10-0-41-17.ec2.internal
      by: Deployment kube-system/karpenter
      removes: karpenter.sh/termination
      ifGone: [Pod kube-system/coredns-6b9575c64c-h2v7n]
    - object: NodeClaim default-4jf2r
      by: Deployment kube-system/karpenter
      removes: karpenter.sh/termination
      ifGone: [Node ip-10-0-41-17.ec2.internal]
    - object: EC2NodeClass default
      by: Deployment kube-system/karpenter
      removes: karpenter.k8s.aws/termination
      ifGone: [NodeClaim default-4jf2r]
