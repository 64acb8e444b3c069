cause: Somebody has removed the finalizer of the namespace. From Kubernetes 1.37, the objects that were left in it can still be changed.
operators:
  ledger: {uninstalled: 2h, leaves: [leases]}
objects:
  - object: Namespace forced
    gone: true
  - object: Account forced/alice
    controller: manager
    finalizers: [ledger.example/close]
    deleted: 2h
why: accounts.ledger.example/alice -n forced
expect:
  outlook: [Stuck]
  cause: [ledger.example/close]
  step: [kubectl gc release ... alice]
  never: [kubectl create namespace]
follow:
  run: [release ... alice]
