namespace: kueue-system
by: helm
workloads:
  kueue-controller-manager:
    image: registry.example.com/kueue/kueue:v0.5.0
    container: manager
    program: kueue
    lease: c1f6bfd2.kueue.x-k8s.io
    rules:
      - get,list,watch,create,update,patch,delete kueue.x-k8s.io workloads,workloads/status
      - get,list,watch,create,update,patch,delete core pods,pods/finalizers
