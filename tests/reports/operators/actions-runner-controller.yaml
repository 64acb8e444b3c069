# The older of the project's two controllers, for RunnerDeployments.
namespace: actions-runner-system
by: helm
labels: {app.kubernetes.io/instance: actions-runner-controller, app.kubernetes.io/managed-by: Helm}
definitions:
  - Runner runners.actions.summerwind.dev v1alpha1
workloads:
  actions-runner-controller:
    image: registry.example.com/summerwind/actions-runner-controller:v0.27.5
    container: manager
    args: [--enable-leader-election, --sync-period=1m]
    rules:
      - get,list,watch,create,update,patch,delete actions.summerwind.dev runners,runners/status,runners/finalizers
      - get,list,watch,create,update,patch,delete core pods,pods/finalizers
      - get,list,watch core secrets
      - create,patch core events
    lease: actions-runner-controller
