namespace: kube-system
by: helm
workloads:
  local-path-provisioner:
    image: registry.example.com/rancher/local-path-provisioner:v0.0.28
    rules:
      - get,list,watch,create,update,patch,delete core persistentvolumes,pods
