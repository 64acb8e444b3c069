url: https://github.com/k3s-io/k3s/issues/5946
cause: >-
  metrics-server does not answer, so the discovery of metrics.k8s.io fails, and no namespace can be deleted. Repair
  metrics-server, or remove it with its APIService.
operators:
  metrics-server:
    workloads:
      metrics-server:
        state: notReady
        since: 5h
        log:
          - 'E0803 10:51:40.120843       1 scraper.go:139] "Failed to scrape node" err="context deadline exceeded" node="worker-1"'
          - 'I0803 10:51:48.300171       1 server.go:188] "Failed probe" probe="metric-storage-ready" err="no metrics to serve"'
objects:
  - object: Namespace helm-ns-413
    created: 2h
    deleted: 1h
    written: 1h
    statusBy: kube-controller-manager
    status:
      conditions:
        - type: NamespaceDeletionDiscoveryFailure
          status: "True"
          reason: DiscoveryFailed
          message: 'Discovery failed for some groups, 1 failing: unable to retrieve the complete list of server APIs: metrics.k8s.io/v1beta1: stale GroupVersion discovery: metrics.k8s.io/v1beta1'
          lastTransitionTime: $(ago 1h)
        - {type: NamespaceDeletionGroupVersionParsingFailure, status: "False", reason: ParsedGroupVersions, message: "All legacy kube types successfully parsed", lastTransitionTime: $(ago 1h)}
        - {type: NamespaceDeletionContentFailure, status: "False", reason: ContentDeleted, message: "All content successfully deleted, may be waiting on finalization", lastTransitionTime: $(ago 1h)}
        - {type: NamespaceContentRemaining, status: "False", reason: ContentRemoved, message: "All content successfully removed", lastTransitionTime: $(ago 1h)}
        - {type: NamespaceFinalizersRemaining, status: "False", reason: ContentHasNoFinalizers, message: "All content-preserving finalizers finished", lastTransitionTime: $(ago 1h)}
why: namespace/helm-ns-413
expect:
  outlook: [Stuck]
  cause: [metrics.k8s.io, metrics-server]
  step: [[kubectl logs ... metrics-server, kubectl describe ... metrics-server, kubectl delete apiservice ... v1beta1.metrics.k8s.io]]
  never: [needs no action, v1beta1.external.metrics.k8s.io]
follow:
  run: [delete ... v1beta1.metrics.k8s.io]
