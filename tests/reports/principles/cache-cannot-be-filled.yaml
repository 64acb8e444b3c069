cause: The operator may not list namespaces, so it never starts to work. No line of its log names the object.
operators:
  ledger:
    workloads:
      ledger:
        log:
          - 'E0101 10:00:00.000000 1 reflector.go:150] pkg/mod/k8s.io/client-go@v0.31.0/tools/cache/reflector.go:232: Failed to watch *v1.Namespace: failed to list *v1.Namespace: namespaces is forbidden: User "system:serviceaccount:ledger-system:ledger" cannot list resource "namespaces" in API group "" at the cluster scope'
objects:
  - object: Account shop/alice
    controller: manager
    finalizers: [ledger.example/close]
    deleted: 2h
why: accounts.ledger.example/alice -n shop
expect:
  outlook: [Stuck]
  cause: [namespaces is forbidden]
  step: ["kubectl create clusterrole ... --verb=get,list,watch --resource=namespaces", --serviceaccount=ledger-system:ledger]
  never: [rollout restart]
