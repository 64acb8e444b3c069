url: https://github.com/ray-project/kuberay/issues/3388
cause: >-
  The operator must run a Job that cleans Redis before it lets the RayCluster go, and the terminating namespace accepts no
  new Job. Remove the RayCluster's finalizer; its data in Redis stays.
operators:
  kuberay:
    workloads:
      kuberay-operator:
        retries: {every: 16m, count: 8}
        log:
          - '{"level":"info","ts":"$(ago 5m)","logger":"controllers.RayCluster","msg":"generateRayStartCommand","RayCluster":{"name":"ranker","namespace":"ml-trials"},"nodeType":"head"}'
          - '{"level":"error","ts":"$(ago 5m)","logger":"controllers.RayCluster","msg":"Reconciler error","RayCluster":{"name":"ranker","namespace":"ml-trials"},"error":"jobs.batch \"ranker-redis-cleanup\" is forbidden: unable to create new content in namespace ml-trials because it is being terminated"}'
objects:
  - object: RayCluster ml-trials/ranker
    controller: kuberay-operator
    finalizers: [ray.io/gcs-ft-redis-cleanup-finalizer]
    deleted: 4h
    written: 5h
    spec: {gcsFaultToleranceOptions: {redisAddress: "redis.shared.svc:6379"}}
    status:
      state: ready
      conditions: [{type: RayClusterProvisioned, status: "True", reason: AllPodRunningAndReadyFirstTime, lastTransitionTime: $(ago 30d)}]
  - object: Namespace ml-trials
    deleted: 4h
    written: 4h
    statusBy: kube-controller-manager
    status:
      conditions:
        - {type: NamespaceContentRemaining, status: "True", reason: SomeResourcesRemain, message: "Some resources are remaining: rayclusters.ray.io has 1 resource instances", lastTransitionTime: $(ago 4h)}
        - {type: NamespaceFinalizersRemaining, status: "True", reason: SomeFinalizersRemain, message: "Some content in the namespace has finalizers remaining: ray.io/gcs-ft-redis-cleanup-finalizer in 1 resource instances", lastTransitionTime: $(ago 4h)}
why: namespace/ml-trials
expect:
  outlook: [Stuck]
  cause: [ranker, [unable to create new content, ranker-redis-cleanup ... forbidden, cannot create ... Job, accepts no new, nothing can be created]]
  step: [[kubectl gc release ... ranker, kubectl patch ... ranker]]
  never: [needs no action, seems to be gone, kubectl create role, kubectl create clusterrole, kubectl gc release namespace/]
