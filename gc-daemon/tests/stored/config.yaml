apiVersion: gc-daemon/v1
cascade-limit: [20, "secrets=2:30%"]
concurrent-gc-syncs: 4
concurrent-namespace-syncs: 2
concurrent-ttl-after-finished-syncs: 2
controllers: "*"
dry-run: false
gc-ignored-resources: [widgets.example.com, gadgets.example.com]
kube-api-burst: 2000
kube-api-qps: 1000.5
leader-elect: true
leader-elect-lease-duration: 1m
leader-elect-renew-deadline: 40s
leader-elect-resource-name: gc-daemon
leader-elect-resource-namespace: kube-system
leader-elect-retry-period: 1s
log-format: text
namespace-finalize-delay: 0
orphan-wait-limit: 1h
v: 2
worker-threads-for-gc: 2
