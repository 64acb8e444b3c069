url: https://github.com/operator-framework/java-operator-sdk/issues/1876
cause: >-
  The operator's permissions for the namespace were in that namespace, and went first. The operator runs, but may not
  remove its finalizer. Grant the permission for the whole cluster, or remove the finalizer.
operators:
  flink:
    workloads:
      flink-kubernetes-operator:
        rules: []
        log:
          - "$(ago 80m) i.j.o.p.e.ReconciliationDispatcher [ERROR][flink/basic-example] Error during event processing ExecutionScope{ resource id: ResourceID{name='basic-example', namespace='flink'}, version: 1791281} failed."
          - 'io.fabric8.kubernetes.client.KubernetesClientException: Failure executing: PUT at: https://10.96.0.1:443/apis/flink.apache.org/v1beta1/namespaces/flink/flinkdeployments/basic-example. Message: flinkdeployments.flink.apache.org "basic-example" is forbidden: User "system:serviceaccount:default:flink-operator" cannot update resource "flinkdeployments" in API group "flink.apache.org" in the namespace "flink".'
          - "    at io.fabric8.kubernetes.client.KubernetesClientException.copyAsCause(KubernetesClientException.java:238)"
objects:
  - object: FlinkDeployment flink/basic-example
    controller: fabric8-kubernetes-client
    finalizers: [flinkdeployments.flink.apache.org/finalizer]
    deleted: 90m
    written: 2h
    spec: {flinkVersion: v1_16}
    status: {jobManagerDeploymentStatus: READY, lifecycleState: STABLE, jobStatus: {state: RUNNING}}
  - object: Namespace flink
    deleted: 90m
    written: 90m
    statusBy: kube-controller-manager
    status:
      conditions:
        - {type: NamespaceDeletionDiscoveryFailure, status: "False", reason: ResourcesDiscovered, message: "All resources successfully discovered", lastTransitionTime: $(ago 90m)}
        - {type: NamespaceDeletionGroupVersionParsingFailure, status: "False", reason: ParsedGroupVersions, message: "All legacy kube types successfully parsed", lastTransitionTime: $(ago 90m)}
        - {type: NamespaceDeletionContentFailure, status: "False", reason: ContentDeleted, message: "All content successfully deleted, may be waiting on finalization", lastTransitionTime: $(ago 90m)}
        - type: NamespaceContentRemaining
          status: "True"
          reason: SomeResourcesRemain
          message: 'Some resources are remaining: flinkdeployments.flink.apache.org has 1 resource instances'
          lastTransitionTime: $(ago 90m)
        - type: NamespaceFinalizersRemaining
          status: "True"
          reason: SomeFinalizersRemain
          message: 'Some content in the namespace has finalizers remaining: flinkdeployments.flink.apache.org/finalizer in 1 resource instances'
          lastTransitionTime: $(ago 90m)
why: namespace/flink
expect:
  outlook: [Stuck]
  cause: [basic-example, [cannot update, may not update, lacks the permission, forbidden]]
  step: [[clusterrolebinding, kubectl gc release, remove the finalizer]]
  never: [needs no action, start it, kubectl create rolebinding, kubectl logs ... argocd]
follow:
  run: [release ... basic-example]
  then:
    - object: FlinkDeployment flink/basic-example
      by: Deployment default/flink-kubernetes-operator
      removes: flinkdeployments.flink.apache.org/finalizer
