url: https://github.com/kubernetes-sigs/cluster-api-provider-openstack/issues/906
cause: >-
  The Cluster waits for its OpenStackCluster, whose provider cannot log in because clouds.yaml is wrong. Only the provider's
  log says so. Correct the credentials, or remove the finalizer of the OpenStackCluster.
operators:
  cluster-api:
    workloads:
      capi-controller-manager:
        log:
          - 'I0610 09:31:12.004518       1 cluster_controller.go:331] "Cluster still has descendants - need to requeue" controller="cluster" Cluster="tenants/edge-1" infrastructureRef="edge-1"'
      capo-controller-manager:
        log:
          - 'E0610 09:33:40.771302       1 controller.go:324] "Reconciler error" err="providerClient authentication err: Authentication failed" controller="openstackcluster" controllerGroup="infrastructure.cluster.x-k8s.io" controllerKind="OpenStackCluster" OpenStackCluster="tenants/edge-1" namespace="tenants" name="edge-1"'
objects:
  - object: Secret tenants/edge-1-cloud-config
    created: 5h
  - object: Cluster.cluster.x-k8s.io tenants/edge-1
    controller: manager
    finalizers: [cluster.cluster.x-k8s.io]
    created: 5h
    deleted: 4h
    written: 4h
    spec: {infrastructureRef: {apiVersion: infrastructure.cluster.x-k8s.io/v1beta1, kind: OpenStackCluster, name: edge-1, namespace: tenants}}
    status:
      phase: Deleting
      conditions:
        - {type: Ready, status: "False", severity: Info, reason: Deleting, lastTransitionTime: $(ago 4h)}
        - {type: InfrastructureReady, status: "False", severity: Info, reason: Deleting, lastTransitionTime: $(ago 4h)}
  - object: OpenStackCluster tenants/edge-1
    controller: manager
    owners: [Cluster.cluster.x-k8s.io tenants/edge-1]
    labels: {cluster.x-k8s.io/cluster-name: edge-1}
    finalizers: [openstackcluster.infrastructure.cluster.x-k8s.io]
    created: 5h
    deleted: 4h
    spec: {identityRef: {name: edge-1-cloud-config, cloudName: openstack}}
why: cluster.cluster.x-k8s.io/edge-1 -n tenants
expect:
  outlook: [Stuck, Unknown]
  cause: [openstackcluster, Authentication failed]
  step: [[credentials, kubectl gc release ... openstackcluster]]
  never: [needs no action, start it, kubectl logs ... capa-]
