cause: One old line is all that the operator has said. An Account names the Server, which may or may not matter.
operators:
  ledger:
    workloads:
      ledger:
        log: ['$(ago 3h)	INFO	Reconciling	{"controller": "server", "namespace": "shop", "name": "main"}']
objects:
  - object: Server shop/main
    controller: manager
    finalizers: [ledger.example/in-use]
    deleted: 4h
  - object: Account shop/alice
    spec: {server: main}
why: servers.ledger.example/main -n shop
expect:
  outlook: [Unknown]
  cause: [perhaps ... account.ledger.example/alice]
  step: [kubectl rollout restart ... ledger, kubectl gc release]
  never: [keeps failing, kubectl gc delete]
