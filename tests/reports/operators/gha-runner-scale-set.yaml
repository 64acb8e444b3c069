# The newer of the project's two controllers. The chart of each scale set grants it more in that set's namespace.
namespace: arc-systems
by: helm
labels: {app.kubernetes.io/instance: arc, app.kubernetes.io/managed-by: Helm, app.kubernetes.io/part-of: gha-rs-controller}
definitions:
  - AutoscalingRunnerSet autoscalingrunnersets.actions.github.com v1alpha1
workloads:
  arc-gha-rs-controller:
    image: registry.example.com/actions/gha-runner-scale-set-controller:0.13.1
    container: manager
    labels: {app.kubernetes.io/name: gha-rs-controller}
    args: [--auto-scaling-runner-set-only, --log-format=text]
    rules:
      - get,list,watch,create,update,patch,delete actions.github.com autoscalingrunnersets,autoscalingrunnersets/status
      - list,watch core pods,serviceaccounts
      - list,watch,patch rbac.authorization.k8s.io roles,rolebindings
