# Not in the table of finalizers. The role is that of the report: it has no rule for claims.
namespace: redis-operator
definitions:
  - Redis redis.redis.redis.opstreelabs.in v1beta1
workloads:
  redis-operator:
    image: registry.example.com/opstree/redis-operator:v0.11.0
    container: manager
    labels: {control-plane: redis-operator}
    rules:
      - create,delete,get,list,patch,update,watch redis.redis.opstreelabs.in redis,redis/status,redis/finalizers
      - create,delete,get,list,patch,update,watch core secrets,pods,services,configmaps
      - create,delete,get,list,patch,update,watch apps statefulsets
    lease: 6cab913b.redis.opstreelabs.in
