namespace: kube-system
by: helm
labels: {app.kubernetes.io/instance: karpenter, app.kubernetes.io/managed-by: Helm}
definitions:
  - NodePool nodepools.karpenter.sh v1 cluster
  - NodeClaim nodeclaims.karpenter.sh v1 cluster
  - EC2NodeClass ec2nodeclasses.karpenter.k8s.aws v1 cluster
workloads:
  karpenter:
    image: registry.example.com/karpenter/controller:1.0.6
    container: controller
    program: karpenter
    rules:
      - get,list,watch,create,delete,update,patch karpenter.sh nodeclaims,nodeclaims/status,nodepools,nodepools/status
      - get,list,watch,update,patch karpenter.k8s.aws ec2nodeclasses,ec2nodeclasses/status
      - get,list,watch,patch,delete,update core nodes
      - get,list,watch,delete core pods
      - create core pods/eviction
      - get,list,watch policy poddisruptionbudgets
    lease: karpenter-leader-election
