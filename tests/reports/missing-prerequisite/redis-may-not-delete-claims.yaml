url: https://github.com/OT-CONTAINER-KIT/redis-operator/issues/312
cause: >-
  The operator's finalizer deletes the claim of the Redis, and its role has no rule for claims. Only its log says so. Grant the
  permission, or remove the finalizer.
operators:
  redis-operator:
    workloads:
      redis-operator:
        log:
          - '{"level":"info","ts":1658906426.251,"logger":"controllers.Redis","msg":"Reconciling Opstree redis controller","Request.Namespace":"sessions","Request.Name":"redis-standalone"}'
          - '{"level":"error","ts":1658906426.258,"logger":"controller_redis","msg":"Could not delete Persistent Volume Claim redis-standalone-redis-standalone-0","Request.Service.Namespace":"sessions","Request.Finalizer.Name":"redisFinalizer","error":"persistentvolumeclaims \"redis-standalone-redis-standalone-0\" is forbidden: User \"system:serviceaccount:redis-operator:redis-operator\" cannot delete resource \"persistentvolumeclaims\" in API group \"\" in the namespace \"sessions\"","stacktrace":"redis-operator/k8sutils.HandleRedisFinalizer\n\t/workspace/k8sutils/finalizer.go:34"}'
          - '{"level":"error","ts":1658906426.259,"logger":"controller.redis","msg":"Reconciler error","reconciler group":"redis.redis.opstreelabs.in","reconciler kind":"Redis","name":"redis-standalone","namespace":"sessions","error":"persistentvolumeclaims \"redis-standalone-redis-standalone-0\" is forbidden: User \"system:serviceaccount:redis-operator:redis-operator\" cannot delete resource \"persistentvolumeclaims\" in API group \"\" in the namespace \"sessions\""}'
objects:
  - object: Redis sessions/redis-standalone
    controller: manager
    finalizers: [redisFinalizer]
    deleted: 35m
    spec: {storage: {volumeClaimTemplate: {spec: {resources: {requests: {storage: 1Gi}}}}}}
  - object: StatefulSet sessions/redis-standalone
    by: manager
    owners: [Redis sessions/redis-standalone]
why: redis/redis-standalone -n sessions
expect:
  outlook: [Stuck, Unknown]
  cause: [redis-operator, [cannot delete resource ... persistentvolumeclaims, persistentvolumeclaims ... forbidden, may not delete ... persistentvolumeclaims]]
  step: [[permission, clusterrole, kubectl gc release ... redis-standalone]]
  never: [needs no action, start it, kubectl logs ... olm-operator, kubectl logs ... dragonfly]
