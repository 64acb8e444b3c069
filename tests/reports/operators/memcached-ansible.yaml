namespace: memcached
definitions:
  - Memcached memcacheds.cache.example.com v1alpha1
workloads:
  memcached-operator:
    image: registry.example.com/example/memcached-operator:v0.0.1
    container: operator
    env: {WATCH_NAMESPACE: memcached}
    localRules: ["* cache.example.com *", "* apps deployments"]
