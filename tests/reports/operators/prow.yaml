namespace: prow
definitions:
  - ProwJob prowjobs.prow.k8s.io v1
workloads:
  crier:
    image: registry.example.com/k8s-prow/crier:v20220616-6f2b1c7d0e
    labels: {app: crier}
    args: [--blob-storage-workers=1, --kubernetes-blob-storage-workers=1, --config-path=/etc/config/config.yaml]
    rulesIn: [prow, test-pods]
    rules: ["get,watch,list,patch prow.k8s.io prowjobs", "get,list core pods,events", "patch core pods"]
  prow-controller-manager:
    image: registry.example.com/k8s-prow/prow-controller-manager:v20220616-6f2b1c7d0e
    labels: {app: prow-controller-manager}
    args: [--enable-controller=plank, --config-path=/etc/config/config.yaml]
    rulesIn: [prow, test-pods]
    rules: ["get,list,watch,update,patch prow.k8s.io prowjobs", "create,delete,get,list,watch,patch core pods"]
    lease: prow-controller-manager-leader-lock
  sinker:
    image: registry.example.com/k8s-prow/sinker:v20220616-6f2b1c7d0e
    labels: {app: sinker}
    args: [--config-path=/etc/config/config.yaml]
    rulesIn: [prow, test-pods]
    rules: ["delete,get,list,watch prow.k8s.io prowjobs", "delete,get,list,watch,patch core pods"]
    lease: prow-sinker-leaderlock
