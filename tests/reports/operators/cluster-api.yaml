# Cluster API with two infrastructure providers.
namespace: capi-system
by: clusterctl
definitions:
  - Cluster clusters.cluster.x-k8s.io v1beta1
  - AWSCluster awsclusters.infrastructure.cluster.x-k8s.io v1beta2
  - OpenStackCluster openstackclusters.infrastructure.cluster.x-k8s.io v1beta1
workloads:
  capi-controller-manager:
    image: registry.example.com/cluster-api/cluster-api-controller:v1.5.2
    container: manager
    serviceAccount: capi-manager
    labels: {cluster.x-k8s.io/provider: cluster-api, control-plane: controller-manager}
    rules:
      - get,list,watch,create,update,patch,delete cluster.x-k8s.io clusters,clusters/status
      - get,list,watch,create,update,patch,delete infrastructure.cluster.x-k8s.io *
    lease: controller-leader-election-capi
  capa-controller-manager:
    namespace: capa-system
    image: registry.example.com/cluster-api-aws/cluster-api-aws-controller:v2.2.4
    container: manager
    program: cluster-api-provider-aws-controller
    labels: {cluster.x-k8s.io/provider: infrastructure-aws, control-plane: capa-controller-manager}
    rules:
      - get,list,watch cluster.x-k8s.io clusters,clusters/status
      - get,list,watch,update,patch,delete infrastructure.cluster.x-k8s.io awsclusters,awsclusters/status
    lease: controller-leader-elect-capa
  capo-controller-manager:
    namespace: capo-system
    image: registry.example.com/capi-openstack/capi-openstack-controller:v0.8.0
    container: manager
    serviceAccount: capo-manager
    labels: {cluster.x-k8s.io/provider: infrastructure-openstack, control-plane: capo-controller-manager}
    rules:
      - get,list,watch cluster.x-k8s.io clusters,clusters/status
      - get,list,watch,create,update,patch,delete infrastructure.cluster.x-k8s.io openstackclusters,openstackclusters/status
    lease: controller-leader-election-capo
