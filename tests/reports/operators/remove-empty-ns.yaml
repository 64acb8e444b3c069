namespace: remove-empty-ns
by: helm
workloads:
  remove-empty-ns-operator:
    image: registry.example.com/rgeraskin/remove-empty-ns-operator:0.3.0
    container: operator
    rules: ["get,list,watch,patch,delete core namespaces", "create core events"]
