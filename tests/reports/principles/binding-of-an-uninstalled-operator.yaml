cause: The operator was uninstalled. Only its binding says what it was, and where it ran.
operators:
  ledger: {uninstalled: 2d, leaves: [rbac]}
objects:
  - object: Account shop/alice
    controller: manager
    finalizers: [ledger.example/close]
    deleted: 1d
why: accounts.ledger.example/alice -n shop
expect:
  outlook: [Stuck]
  cause: [seems to be gone ... clusterrolebinding ... ledger-system/ledger]
  step: [install ... again, kubectl gc release]
