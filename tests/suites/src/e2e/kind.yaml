kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
nodes:
- role: control-plane
# One node needs no leader election. With it, the controllers and the scheduler exit when the machine is busy.
kubeadmConfigPatches:
- |
  apiVersion: kubeadm.k8s.io/v1beta3
  kind: ClusterConfiguration
  controllerManager:
    extraArgs:
      controllers: "CONTROLLERS"
      leader-elect: "false"
  scheduler:
    extraArgs:
      leader-elect: "false"
- |
  apiVersion: kubeadm.k8s.io/v1beta4
  kind: ClusterConfiguration
  controllerManager:
    extraArgs:
    - name: controllers
      value: "CONTROLLERS"
    - name: leader-elect
      value: "false"
  scheduler:
    extraArgs:
    - name: leader-elect
      value: "false"
