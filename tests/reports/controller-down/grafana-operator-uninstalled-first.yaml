# not in the table
url: https://github.com/AMD-AGI/Primus-SaFE/issues/679
cause: >-
  A script uninstalled the Grafana operator and then deleted the namespace, which still had a dashboard and a data
  source. Nobody removes their finalizer. Remove it from both.
operators:
  grafana-operator: {uninstalled: 4h}
objects:
  - object: GrafanaDashboard ml-platform/gpu-usage
    by: helm
    controller: v5
    finalizers: [operator.grafana.com/finalizer]
    deleted: 4h
    written: 5h
    spec: {instanceSelector: {matchLabels: {dashboards: grafana}}}
    status:
      conditions: [{type: DashboardSynchronized, status: "True", reason: ApplySuccessful, message: Dashboard was successfully applied to 1 instances, lastTransitionTime: $(ago 30d)}]
  - object: GrafanaDatasource ml-platform/cluster-metrics
    by: helm
    controller: v5
    finalizers: [operator.grafana.com/finalizer]
    deleted: 4h
    written: 5h
    spec: {instanceSelector: {matchLabels: {dashboards: grafana}}, datasource: {type: prometheus}}
    status:
      conditions: [{type: DatasourceSynchronized, status: "True", reason: ApplySuccessful, message: Datasource was successfully applied to 1 instances, lastTransitionTime: $(ago 30d)}]
  - object: Namespace ml-platform
    deleted: 4h
    written: 4h
    statusBy: kube-controller-manager
    status:
      conditions:
        - {type: NamespaceDeletionDiscoveryFailure, status: "False", reason: ResourcesDiscovered, message: All resources successfully discovered, lastTransitionTime: $(ago 4h)}
        - {type: NamespaceDeletionContentFailure, status: "False", reason: ContentDeleted, message: "All content successfully deleted, may be waiting on finalization", lastTransitionTime: $(ago 4h)}
        - type: NamespaceContentRemaining
          status: "True"
          reason: SomeResourcesRemain
          message: "Some resources are remaining: grafanadashboards.grafana.integreatly.org has 1 resource instances, grafanadatasources.grafana.integreatly.org has 1 resource instances"
          lastTransitionTime: $(ago 4h)
        - type: NamespaceFinalizersRemaining
          status: "True"
          reason: SomeFinalizersRemain
          message: "Some content in the namespace has finalizers remaining: operator.grafana.com/finalizer in 2 resource instances"
          lastTransitionTime: $(ago 4h)
why: namespace/ml-platform
expect:
  outlook: [Stuck, Unknown]
  cause:
    - operator.grafana.com/finalizer
    - gpu-usage
    - cluster-metrics
    - [gone, not installed, uninstalled, no longer exists, does not exist, no workload, not running, does not run, no controller]
  step: [[kubectl gc release ... gpu-usage, kubectl patch ... gpu-usage, kubectl gc release ... operator.grafana.com/finalizer]]
  never: [needs no action, kubectl logs ... argocd, kubectl logs ... cattle, kubectl logs ... grafana-operator, kubectl scale]
