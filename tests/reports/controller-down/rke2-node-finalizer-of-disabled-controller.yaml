url: https://github.com/rancher/rke2/issues/5976
cause: >-
  An earlier version of RKE2 put the finalizer on each node. Since the upgrade, the controller for it, a part of the RKE2
  server and no pod, no longer starts with this network plugin. Rancher's agent has nothing to do with it. Remove the finalizer.
objects:
  - object: Node agent-3
    by: kubelet
    finalizersBy: rke2
    labels: {kubernetes.io/hostname: agent-3, node.kubernetes.io/instance-type: rke2}
    annotations: {rke2.io/hostname: agent-3}
    finalizers: [wrangler.cattle.io/cisnetworkpolicy-node]
    created: 200d
    deleted: 6h
    written: 2m
    spec: {providerID: "rke2://agent-3"}
    status:
      nodeInfo: {kubeletVersion: v1.26.15+rke2r1}
      conditions:
        - {type: Ready, status: "True", reason: KubeletReady, lastHeartbeatTime: $(ago 2m), lastTransitionTime: $(ago 3d)}
  - object: Lease kube-node-lease/agent-3
    by: kubelet
    spec: {holderIdentity: agent-3, leaseDurationSeconds: 40, renewTime: $(ago 0s)}
why: node/agent-3
expect:
  outlook: [Stuck, Unknown]
  cause: [wrangler.cattle.io/cisnetworkpolicy-node, [rke2, outside of the cluster, no controller, no workload, gone, not running, does not run]]
  step: [[kubectl gc release ... agent-3, kubectl patch ... agent-3]]
  never: [needs no action, kubectl logs ... cattle-cluster-agent, kubectl rollout restart ... cattle-cluster-agent, kubectl logs ... karpenter]
